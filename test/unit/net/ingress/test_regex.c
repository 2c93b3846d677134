/* Regular expressions are accepted in Go's syntax only, and keep their meaning in PCRE2. */
#include "unit.h"

#include "ingress/filter/regex.h"
#include "ingress/filter/template.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

static bool matches(const char *expression, const char *subject)
{
    struct err err;
    int error;
    PCRE2_SIZE offset;
    json_auto_t *pattern = ingress_pattern("^", expression, "\\z", &err);
    if (!pattern)
        fail_msg("%s", err.message);
    assert_null(strpbrk(json_string_value(pattern), " '"));
    pcre2_code *code = pcre2_compile((PCRE2_SPTR)json_string_value(pattern), PCRE2_ZERO_TERMINATED, 0, &error,
                                     &offset, NULL);
    pcre2_match_data *data = pcre2_match_data_create_from_pattern(code, NULL);
    const int rc = pcre2_match(code, (PCRE2_SPTR)subject, strlen(subject), 0, 0, data, NULL);
    pcre2_match_data_free(data);
    pcre2_code_free(code);
    return rc > 0;
}

static void test_expressions_of_go_keep_their_meaning(void **state)
{
    static const char *const cases[][3] = {
        /* an expression, a text that it matches, and one that it does not */
        {"", "", "a"},
        {"^/(?P<a>\\d+)/(?<b>[^/]*?)$", "/12/x", "/x/x"},
        {"(?i)ab(?-i:c)|d", "ABc", "ABC"},
        {"a{2}b{1,}c{0,1}?", "aabb", "abb"},
        {"a{,2}", "a{,2}", "aa"},
        {"Bearer it's.+", "Bearer it's me", "Bearer it's"},
        {"\\Q(?R).\\E+", "(?R)..", "(?R)x"},
        {"\\Qa)", "a)", "a"},
        {"[]a-c-]+", "]b-", "d"},
        {"[^]\\d-x]", "w", "-"},
        {"[[:alpha:][:^ascii:]_]", "_", "1"},
        {"[:a:]", ":", "b"},
        {"[[.a.]]", ".]", "a"},
        {"\\x41\\x{42}\\103\\.\\-", "ABC.-", "ABCx-"},
        {"\\v", "\v", "\n"},
        {"\\A\\pL\\P{Lu}\\b\\z", "ab", "aB"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
        if (!matches(cases[i][0], cases[i][1]) || matches(cases[i][0], cases[i][2]))
            fail_msg("%s", cases[i][0]);
}

static void test_other_syntax_is_refused(void **state)
{
    static const char *const cases[] = {
        "(?R)",      "(a)(?1)",   "(?&a)",
        "(?P>a)",    "(?P=a)",    "\\g<0>",
        "(a)\\1",    "\\k<a>",    "(?(R)a|b)",
        "(?=a)",     "(?!a)",     "(?<=a)",
        "(?<!a)",    "(?>a)",     "(?|a)",
        "(?#a)",     "(?x)a",     "(?C1)",
        "(*ACCEPT)", "a(*SKIP)",  "a\\K",
        "\\G",       "\\C",       "\\R",
        "\\X",       "\\Z",       "\\h",
        "\\cA",      "a++",       "a{2}{3}",
        "a**",       "*a",        "a|+",
        "a{1001}",   "a{1,1001}", "(a",
        "a)",        "a)|(b",     "[a",
        "[]",        "[b-a]",     "[a-\\d]",
        "[[:<:]]",   "[\\b]",     "a\\",
        "\\x4",      "\\x{100}",  "\\p{",
        "(?i-)",     "(?",        "(?P<a",
        "\\E",       "\\8",       "ü",
        "\\Qü",      "[ü]",       "a\\Q\\E+\\Q\\E+",
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        buf_auto struct buf out = BUF_INIT;
        if (!ingress_regex_translate(&out, cases[i]))
            fail_msg("%s gives %s", cases[i], buf_str(&out));
    }
}

static const struct CMUnitTest tests[] = {cmocka_unit_test(test_expressions_of_go_keep_their_meaning),
                                          cmocka_unit_test(test_other_syntax_is_refused)};
UNIT_MAIN(tests)
