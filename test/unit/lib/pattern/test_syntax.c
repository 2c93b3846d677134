#include "unit.h"

#include "pattern/pattern.h"

static bool matches(const char *source, const char *text)
{
    struct pattern *pattern = pattern_compile(source, strlen(source), NULL);
    assert_non_null(pattern);
    bool found = pattern_matches(pattern, text, strlen(text));
    pattern_free(pattern);
    return found;
}

static void test_reads_as_go_does(void **state)
{
    (void)state;
    assert_true(matches("b+", "abbc"));
    assert_false(matches("^a$", "a\n"));
    assert_true(matches("^.$", "ä"));
    assert_true(matches("^(?<x>a)(?P<x>b)$", "ab"));
    assert_true(matches("^[][:digit:](?<x>]$", "x"));
    assert_true(matches("^\\Q\\C(?<x>\\E$", "\\C(?<x>"));
    assert_true(matches("^\\\\C$", "\\C"));
}

static void test_refuses_in_the_words_of_go(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"(?<x>a", "missing closing ): `(?<x>a`"},
        {"a)", "unexpected ): `a)`"},
        {"x[a", "missing closing ]: `[a`"},
        {"a\\C", "invalid escape sequence: `\\C`"},
        {"a**", "invalid nested repetition operator: `**`"},
        {"a{1001}", "invalid repeat count: `{1001}`"},
        {"(?!a)", "invalid or unsupported Perl syntax: `(?!`"},
        {"a\\", "trailing backslash at end of expression: ``"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct err err;
        assert_null(pattern_compile(cases[i][0], strlen(cases[i][0]), &err));
        assert_string_equal(err.message + strlen("error parsing regexp: "), cases[i][1]);
    }
}

static void test_finds_with_the_text_before_in_view(void **state)
{
    (void)state;
    struct pattern *pattern = pattern_compile("\\ba+", 4, NULL);
    size_t start, end;
    assert_true(pattern_find(pattern, &start, &end, "aa\0aaa", 6, 1));
    assert_int_equal(start, 3);
    assert_int_equal(end, 6);
    assert_false(pattern_find(pattern, &start, &end, "aa\0aaa", 6, 4));
    pattern_free(pattern);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_reads_as_go_does),
    cmocka_unit_test(test_refuses_in_the_words_of_go),
    cmocka_unit_test(test_finds_with_the_text_before_in_view),
};
UNIT_MAIN(tests)
