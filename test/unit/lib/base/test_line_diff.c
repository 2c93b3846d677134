/* Unified diffs: their form, and that they lead from one text to the other. */
#include "unit.h"

#include "base/line_diff.h"

#include <stdlib.h>

/* Each letter is a line. */
static void diff_letters(struct buf *out, const char *before, const char *after)
{
    buf_auto struct buf old = BUF_INIT, now = BUF_INIT;
    for (; *before; before++)
        buf_printf(&old, "%c\n", *before);
    for (; *after; after++)
        buf_printf(&now, "%c\n", *after);
    line_diff(out, buf_str(&old), buf_str(&now));
}

static void expect(const char *before, const char *after, const char *wanted)
{
    buf_auto struct buf hunks = BUF_INIT;
    diff_letters(&hunks, before, after);
    assert_string_equal(buf_str(&hunks), wanted);
}

static void test_hunks(void **state)
{
    (void)state;
    expect("", "", "");
    expect("ab", "ab", "");
    expect("", "a", "@@ -0,0 +1,1 @@\n+a\n");
    expect("a", "", "@@ -1,1 +0,0 @@\n-a\n");
    expect("abcdefgh", "bcdefgX", "@@ -1,8 +1,7 @@\n-a\n b\n c\n d\n e\n f\n g\n-h\n+X\n");
    expect("abcdefgh", "bcdefghX", "@@ -1,4 +1,3 @@\n-a\n b\n c\n d\n@@ -6,3 +5,4 @@\n f\n g\n h\n+X\n");
}

static void apply(struct buf *out, const char *before, const char *hunks)
{
    long at = 0;
    for (const char *line = hunks; *line; line = strchr(line, '\n') + 1) {
        while (*line == '@' && at + 1 < strtol(line + strlen("@@ -"), NULL, 10))
            buf_putc(out, before[at++]);
        if (*line == ' ' || *line == '-')
            assert_int_equal(before[at++], line[1]);
        if (*line == ' ' || *line == '+')
            buf_putc(out, line[1]);
    }
    buf_puts(out, before + at);
}

static void test_random_texts(void **state)
{
    (void)state;
    unsigned seed = 1;
    for (int round = 0; round < 5000; round++) {
        buf_auto struct buf before = BUF_INIT, after = BUF_INIT, hunks = BUF_INIT, result = BUF_INIT;
        for (int i = round < 3 ? 10000 : round % 41; i > 0; i--) {
            char letter = (char)('a' + rand_r(&seed) % 4);
            int side = rand_r(&seed) % (2 + round % 12);
            buf_append(&before, &letter, side != 0);
            buf_append(&after, &letter, side != 1);
        }
        diff_letters(&hunks, buf_str(&before), buf_str(&after));
        apply(&result, buf_str(&before), buf_str(&hunks));
        assert_string_equal(buf_str(&result), buf_str(&after));
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_hunks),
    cmocka_unit_test(test_random_texts),
};

UNIT_MAIN(tests)
