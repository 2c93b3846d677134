/* Quoted texts, as Go's %q shows them. */
#include "unit.h"

#include "object/quote.h"

#include <stdlib.h>

static void expect(const char *text, size_t len, const char *quoted)
{
    buf_auto struct buf out = BUF_INIT;
    quote_append_n(&out, text, len);
    assert_string_equal(buf_str(&out), quoted);
}
#define EXPECT(text, quoted) expect(text, sizeof(text) - 1, quoted)

static void test_quotes(void **state)
{
    (void)state;
    EXPECT("a \xc3\xa9 \xe4\xb8\xad \xf0\x9f\x98\x80", "\"a \xc3\xa9 \xe4\xb8\xad \xf0\x9f\x98\x80\"");
    EXPECT("\"\\\n\t\r\a\b\f\v", "\"\\\"\\\\\\n\\t\\r\\a\\b\\f\\v\"");
    EXPECT("a\0b\x1b[31m\x7f", "\"a\\x00b\\x1b[31m\\x7f\"");
    /* What a terminal obeys or hides: C1 controls, marks of direction, blanks that are none. */
    EXPECT("\xc2\x9b\xe2\x80\xae\xe2\x80\xa8\xef\xbb\xbf\xc2\xa0", "\"\\u009b\\u202e\\u2028\\ufeff\\u00a0\"");
    EXPECT("\xf3\xa0\x80\x81", "\"\\U000e0001\"");
    EXPECT("M\xfcller\xe2\x80", "\"M\\xfcller\\xe2\\x80\"");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_quotes),
};

UNIT_MAIN(tests)
