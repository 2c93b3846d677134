/* Sets of indexes and their texts. */
#include "unit.h"

#include "object/indexes.h"

#include <string.h>

static void expect_text(const struct indexes *set, const char *expected)
{
    struct buf text buf_auto = BUF_INIT;
    indexes_put(&text, set);
    assert_string_equal(buf_str(&text), expected);
}

static void test_ranges_grow_together(void **state)
{
    (void)state;
    struct indexes set indexes_auto = {0};
    expect_text(&set, "");
    static const int added[] = {5, 1, 3, 9, 4, 4, 10};
    for (size_t i = 0; i < sizeof(added) / sizeof(added[0]); i++)
        indexes_add(&set, added[i]);
    expect_text(&set, "1,3-5,9,10");
    assert_int_equal(indexes_size(&set), 6);
    assert_true(indexes_has(&set, 4) && !indexes_has(&set, 2) && !indexes_has(&set, 11));
    indexes_add(&set, 2);
    indexes_add(&set, 0);
    expect_text(&set, "0-5,9,10");
}

static void test_sets_are_compared_by_ranges(void **state)
{
    (void)state;
    static const struct {
        const char *a, *b, *without;
        int64_t common;
    } cases[] = {
        {"0-2147483646", "5,7-9", "0-4,6,10-2147483646", 4},
        {"1-3,5-7", "0-9", "", 6},
        {"1-3,5-7", "3-5", "1,2,6,7", 2},
        {"1,5", "2-4", "1,5", 0},
        {"", "1", "", 0},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct indexes a indexes_auto = {0}, b indexes_auto = {0};
        assert_int_equal(indexes_parse(&a, cases[i].a, INT32_MAX, NULL), 0);
        assert_int_equal(indexes_parse(&b, cases[i].b, INT32_MAX, NULL), 0);
        assert_int_equal(indexes_common(&a, &b), cases[i].common);
        assert_int_equal(indexes_common(&b, &a), cases[i].common);
        indexes_subtract(&a, &b);
        expect_text(&a, cases[i].without);
    }
}

static void test_texts_are_read(void **state)
{
    (void)state;
    static const char *const good[] = {"", "0", "1,3-5,7", "0,1"};
    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++) {
        struct indexes set indexes_auto = {0};
        assert_int_equal(indexes_parse(&set, good[i], 10, NULL), 0);
        expect_text(&set, good[i]);
    }
}

static void test_what_is_no_set_is_told(void **state)
{
    (void)state;
    static const char *const bad[][2] = {
        {"a", "cannot convert string to integer for index: \"a\""},
        {"1,", "cannot convert string to integer for index: \"\""},
        {"1-", "cannot convert string to integer for index: \"\""},
        {"-1", "cannot convert string to integer for index: \"\""},
        {"1-2-3", "cannot convert string to integer for index: \"2-3\""},
        {"10", "too large index: \"10\""},
        {"99999999999999999999", "cannot convert string to integer for index: \"99999999999999999999\""},
        {"3,2", "non-increasing order, previous: 3, current: 2"},
        {"3-3", "non-increasing order, previous: 3, current: 3"},
    };
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        struct indexes set indexes_auto = {0};
        struct err err = {0};
        assert_int_not_equal(indexes_parse(&set, bad[i][0], 10, &err), 0);
        assert_string_equal(err.message, bad[i][1]);
    }
}

static void test_sets_are_united(void **state)
{
    (void)state;
    indexes_auto struct indexes set = {0}, other = {0};
    buf_auto struct buf text = BUF_INIT;
    assert_int_equal(indexes_parse(&set, "1-5,9,14", 20, NULL), 0);
    assert_int_equal(indexes_parse(&other, "0,2-3,7-8,12", 20, NULL), 0);
    indexes_unite(&set, &other);
    indexes_put(&text, &set);
    assert_string_equal(buf_str(&text), "0-5,7-9,12,14");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_ranges_grow_together), cmocka_unit_test(test_sets_are_compared_by_ranges),
    cmocka_unit_test(test_texts_are_read),       cmocka_unit_test(test_what_is_no_set_is_told),
    cmocka_unit_test(test_sets_are_united),
};
UNIT_MAIN(tests)
