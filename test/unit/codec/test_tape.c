/* Texts as tokens. The fuzz target of JSON compares them with the parser's values. */
#include "unit.h"

#include "codec/json_tape.h"

static const struct json_token *read_text(struct json_tape *tape, const char *text)
{
    return json_tape_read(tape, text, strlen(text));
}

static void check_string(struct json_tape *tape, const struct json_token *token, const char *wanted,
                         size_t len)
{
    size_t got;
    const char *text = json_token_string(tape, token, &got);
    assert_int_equal(got, len);
    assert_memory_equal(text, wanted, len);
}

static void test_members_and_items(void **state)
{
    (void)state;
    json_tape_auto struct json_tape tape = {0};
    const struct json_token *whole = read_text(
        &tape,
        " {\"a\": 1, \"l\": [{\"a\": []}, -9223372036854775808, 2.5], \"\\u0061\": \"x\\\"\\u0000\xff\"} ");
    check_string(&tape, json_token_member(&tape, whole, "a"), "x\"\0\xef\xbf\xbd", 6); /* the last one */
    assert_null(json_token_member(&tape, whole, "b"));
    const struct json_token *items[3] = {whole, whole, whole};
    size_t count = 0;
    json_token_foreach_item(json_token_member(&tape, whole, "l"), item) items[count++ % 3] = item;
    assert_int_equal(count, 3);
    assert_int_equal(items[0]->len, strlen("{\"a\": []}"));
    assert_true(json_token_integer(items[1]) == INT64_MIN);
    assert_int_equal(json_token_integer(items[2]), 0);
    assert_true(json_token_number(items[2]) == 2.5);
    check_string(&tape, items[2], "", 0);
}

static void test_what_has_no_structure(void **state)
{
    (void)state;
    static const char *const texts[] = {"",     " ",       "{",     "]",   "[[]",     "1 2",
                                        "{}{}", "{\"a\"}", "{1:2}", "\"a", "\"a\\\"", "\"\\"};
    json_tape_auto struct json_tape tape = {0};
    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++)
        assert_null(read_text(&tape, texts[i]));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_members_and_items),
    cmocka_unit_test(test_what_has_no_structure),
};

UNIT_MAIN(tests)
