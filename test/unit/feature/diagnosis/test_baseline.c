/* What counts as a level, as usual, and as a steady rise. */
#include "unit.h"

#include "codec/json.h"
#include "diagnosis/core/baseline.h"

#include <math.h>

#define SERIES(step_s, ...)                                                                              \
    ((struct baseline_series){(float[]){__VA_ARGS__}, sizeof((float[]){__VA_ARGS__}) / sizeof(float), 0, \
                              step_s})
#define OF_HOUR(member, ...) summarized(member, SERIES(10, __VA_ARGS__), SERIES(300, NAN))

/* -1: absent. */
static int64_t summarized(const char *member, struct baseline_series hour, struct baseline_series day)
{
    json_auto_t *summary = baseline_summarize(hour, day);
    return json_int_or(-1, summary, member);
}

static void test_a_level_ignores_a_spike(void **state)
{
    (void)state;
    assert_int_equal(OF_HOUR("now", 5, 5, 5, 900, 900), 5);
    assert_int_equal(OF_HOUR("now", 900, 900), -1);
    assert_int_equal(OF_HOUR("since", 5, 5, 800, 900, 900, 900, 900, 900, NAN), 20000000);
    assert_int_equal(OF_HOUR("last", 5, 5, 5, 5, NAN, NAN, NAN, NAN), -1);
}

static void test_the_baseline_ignores_an_outlier(void **state)
{
    (void)state;
    assert_int_equal(summarized("usualMax", SERIES(10, 1), SERIES(3600, 90, 100, 110, 100, 9000)), 130);
    assert_int_equal(summarized("usualMax", SERIES(10, 1), SERIES(300, 90, 100, 110)), -1);
}

static void test_only_a_steady_rise_is_one(void **state)
{
    (void)state;
    assert_int_equal(OF_HOUR("risingSince", 10, 10, 10, 20, 30, 40, 50, 60, 70, 80), 20000000);
    assert_int_equal(OF_HOUR("risingSince", 10, 11, 12, 90, 91, 92, 93, 94), -1);             /* a jump */
    assert_int_equal(OF_HOUR("risingSince", 10, 50, 70, 80, 85, 87, 88, 89), -1);             /* a warm-up */
    assert_int_equal(OF_HOUR("risingSince", 10, 50, 90, 10, 20, 30, 40, 50, 60, 70, 80), -1); /* a cycle */
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_level_ignores_a_spike),
    cmocka_unit_test(test_the_baseline_ignores_an_outlier),
    cmocka_unit_test(test_only_a_steady_rise_is_one),
};
UNIT_MAIN(tests)
