/* Reading a text in place. The fuzz target of JSON compares what comes with the parser's values. */
#include "unit.h"

#include "base/mem.h"
#include "codec/json_cursor.h"

static const char sample[] = " {\"n\": 1, \"l\": [{\"a\": [\"]\\\\\"]}, -9223372036854775808, 2.5, 2.5, 7], "
                             "\"\\u0061\": \"x\\\"\\u0000\xff\"} ";

static void check_text(struct json_text text, const char *wanted, size_t len)
{
    assert_int_equal(text.len, len);
    assert_memory_equal(text.bytes, wanted, len);
}

static void test_members_and_items(void **state)
{
    (void)state;
    static const char first[] = "{\"a\": [\"]\\\\\"]}";
    buf_auto struct buf scratch = BUF_INIT;
    struct json_cursor whole = json_cursor_of(sample, strlen(sample)), c = json_cursor_member(whole, "a");
    check_text(json_cursor_string(&c, &scratch), "x\"\0\xef\xbf\xbd", 6);
    c = json_cursor_member(whole, "b");
    check_text(json_cursor_pass(&c), "", 0);
    c = json_cursor_member(whole, "l");
    assert_true(json_cursor_enter(&c, '[') && json_cursor_more(&c));
    check_text(json_cursor_pass(&c), first, strlen(first));
    assert_true(json_cursor_integer(&c) == INT64_MIN);
    assert_int_equal(json_cursor_integer(&c), 0);
    assert_true(json_cursor_number(&c) == 2.5);
    assert_false(json_cursor_enter(&c, '{'));
    assert_false(json_cursor_more(&c));
    check_text(json_cursor_string(&c, &scratch), "a", 1);
}

static void read_all(struct json_cursor *c, struct buf *scratch)
{
    if (!json_cursor_is(c, '{') && !json_cursor_is(c, '['))
        json_cursor_string(c, scratch);
    else
        for (json_cursor_enter(c, *c->at); json_cursor_more(c);)
            read_all(c, scratch);
}

static void test_it_stays_in_a_text_that_is_cut(void **state)
{
    (void)state;
    buf_auto struct buf scratch = BUF_INIT;
    for (size_t len = 0; len < sizeof(sample); len++) {
        mem_auto char *cut = mem_dup(sample, len);
        struct json_cursor passed = json_cursor_of(cut, len), read = passed;
        json_cursor_pass(&passed);
        read_all(&read, &scratch);
        assert_ptr_equal(passed.at, cut + len);
        assert_ptr_equal(read.at, cut + len);
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_members_and_items),
    cmocka_unit_test(test_it_stays_in_a_text_that_is_cut),
};

UNIT_MAIN(tests)
