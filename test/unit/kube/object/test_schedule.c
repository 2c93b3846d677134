/* Schedules of CronJobs, and the time zones in which they are meant. */
#include "unit.h"

#include "base/timefmt.h"
#include "object/schedule.h"

#include <string.h>

static int64_t seconds(const char *text)
{
    int64_t us = 0;
    assert_true(timefmt_parse(text, &us));
    return us / 1000000;
}

static void expect_next(const char *text, const char *zone_name, const char *after, const char *expected)
{
    struct schedule schedule;
    struct timezone_info *zone;
    assert_int_equal(schedule_parse(&schedule, text, NULL), 0);
    assert_int_equal(timezone_open(&zone, zone_name, NULL), 0);
    char found[TIMEFMT_MAX];
    timefmt_seconds(found, schedule_next(&schedule, zone, seconds(after)));
    if (strcmp(found, expected) != 0)
        fail_msg("%s in %s after %s: %s", text, zone_name, after, found);
    timezone_free(zone);
}

static void test_the_next_time(void **state)
{
    (void)state;
    static const char now[] = "2026-12-24T17:14:30Z"; /* a Thursday */
    static const char *const cases[][2] = {
        {"* * * * *", "2026-12-24T17:15:00Z"},        {"*/20 * * * *", "2026-12-24T17:20:00Z"},
        {"5/20 * * * *", "2026-12-24T17:25:00Z"},     {"0 9-17/4 * * *", "2026-12-25T09:00:00Z"},
        {"30 2 * * MON-fri", "2026-12-25T02:30:00Z"}, {"0 0 * jan,feb sun", "2027-01-03T00:00:00Z"},
        {"0 0 13 * fri", "2026-12-25T00:00:00Z"},     {"0 0 29 2 ?", "2028-02-29T00:00:00Z"},
        {"@hourly", "2026-12-24T18:00:00Z"},          {"@yearly", "2027-01-01T00:00:00Z"},
        {"@every 90m", "2026-12-24T18:44:30Z"},       {"0 0 30 2 *", "1970-01-01T00:00:00Z"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        expect_next(cases[i][0], "UTC", now, cases[i][1]);
}

static void test_clocks_change(void **state)
{
    (void)state;
    expect_next("0 9 * * *", "Europe/Berlin", "2026-01-10T12:00:00Z", "2026-01-11T08:00:00Z");
    expect_next("0 9 * * *", "Europe/Berlin", "2026-07-10T12:00:00Z", "2026-07-11T07:00:00Z");
    expect_next("0 9 * * *", "Europe/Berlin", "2060-07-10T12:00:00Z", "2060-07-11T07:00:00Z");
    expect_next("0 9 * * *", "Australia/Sydney", "2060-01-10T12:00:00Z", "2060-01-10T22:00:00Z");
    expect_next("30 2 * * *", "Europe/Berlin", "2026-03-28T12:00:00Z", "2026-03-30T00:30:00Z");
    expect_next("0 0 * * *", "Asia/Kolkata", "2026-03-28T12:00:00Z", "2026-03-28T18:30:00Z");
}

static void test_what_is_no_schedule_is_told(void **state)
{
    (void)state;
    static const char *const bad[][2] = {
        {"* * * *", "expected exactly 5 fields, found 4: [* * * *]"},
        {"60 * * * *", "end of range (60) above maximum (59): 60"},
        {"* * 0 * *", "beginning of range (0) below minimum (1): 0"},
        {"5-3 * * * *", "beginning of range (5) beyond end of range (3): 5-3"},
        {"*/0 * * * *", "step of range should be a positive number: */0"},
        {"x * * * *", "failed to parse int from x"},
        {"1-2-3 * * * *", "too many hyphens: 1-2-3"},
        {"@never", "unrecognized descriptor: @never"},
    };
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        struct schedule schedule;
        struct err err = {0};
        assert_int_not_equal(schedule_parse(&schedule, bad[i][0], &err), 0);
        assert_string_equal(err.message, bad[i][1]);
    }
}

static void test_the_last_of_those_missed(void **state)
{
    (void)state;
    struct schedule schedule;
    int missed;
    int64_t now = seconds("2026-12-24T17:14:30Z");
    assert_int_equal(schedule_parse(&schedule, "*/5 * * * *", NULL), 0);
    assert_int_equal(schedule_last(&schedule, NULL, seconds("2026-12-24T17:11:00Z"), now, 101, &missed), 0);
    assert_int_equal(schedule_last(&schedule, NULL, seconds("2026-12-24T17:01:00Z"), now, 101, &missed),
                     seconds("2026-12-24T17:10:00Z"));
    assert_int_equal(missed, 2);
    assert_int_equal(schedule_last(&schedule, NULL, seconds("2016-12-24T17:01:00Z"), now, 101, &missed),
                     seconds("2026-12-24T17:10:00Z"));
    assert_int_equal(missed, 101);
}

static void test_unknown_zones(void **state)
{
    (void)state;
    static const char *const names[] = {"Mars/Olympus", "../../../etc/passwd", "/etc/localtime", "",
                                        "Europe"};
    struct timezone_info *zone;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        assert_int_equal(timezone_open(&zone, names[i], NULL), ERR_NOT_FOUND);
    uint8_t cut[44] = "TZif2";
    cut[35] = 9; /* changes that are not there */
    assert_int_equal(timezone_parse(&zone, cut, sizeof(cut), NULL), ERR_CORRUPT);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_the_next_time),
    cmocka_unit_test(test_clocks_change),
    cmocka_unit_test(test_what_is_no_schedule_is_told),
    cmocka_unit_test(test_the_last_of_those_missed),
    cmocka_unit_test(test_unknown_zones),
};
UNIT_MAIN(tests)
