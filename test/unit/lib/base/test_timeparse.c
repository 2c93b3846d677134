/* Times as people type them, in a zone with daylight saving time. */
#include "unit.h"

#include "base/timefmt.h"
#include "base/timeparse.h"

#include <stdlib.h>
#include <string.h>

#define NEW_YEAR "2027-01-01T09:00:00Z"

static int parse(const char *now, const char *text, int64_t *us, struct err *err)
{
    int64_t now_us;
    setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
    assert_true(timefmt_parse(now, &now_us));
    return timeparse(text, now_us, us, err);
}

static void expect(const char *now, const char *text, const char *wanted)
{
    int64_t got_us, wanted_us;
    struct err err;
    if (parse(now, text, &got_us, &err))
        fail_msg("%s", err.message);
    assert_true(timefmt_parse(wanted, &wanted_us));
    if (got_us != wanted_us)
        fail_msg("%s is %lld us off", text, (long long)(got_us - wanted_us));
}

static void expect_refusal(const char *text, const char *words)
{
    int64_t us;
    struct err err;
    if (parse(NEW_YEAR, text, &us, &err) != ERR_BAD_REQUEST || !strstr(err.message, words))
        fail_msg("\"%s\" is not refused with \"%s\"", text, words);
}

static void test_forms(void **state)
{
    (void)state;
    expect(NEW_YEAR, "now", NEW_YEAR);
    expect(NEW_YEAR, "1h30m", "2027-01-01T07:30:00Z");
    expect(NEW_YEAR, "2d ago", "2026-12-30T09:00:00Z");
    expect(NEW_YEAR, "9:30", "2027-01-01T08:30:00Z");
    expect(NEW_YEAR, "10:00", NEW_YEAR);
    expect(NEW_YEAR, "10:00:01", "2026-12-31T09:00:01Z");
    expect(NEW_YEAR, "today", "2026-12-31T23:00:00Z");
    expect(NEW_YEAR, "yesterday 9:00", "2026-12-31T08:00:00Z");
    expect(NEW_YEAR, "2026-12-26", "2026-12-25T23:00:00Z");
    expect(NEW_YEAR, "2026-12-26 23:20", "2026-12-26T22:20:00Z");
    expect(NEW_YEAR, "2026-12-26T23:20:05.25", "2026-12-26T22:20:05.25Z");
    expect(NEW_YEAR, "2026-12-26 23:20 UTC", "2026-12-26T23:20:00Z");
    expect(NEW_YEAR, "2026-12-26T23:20:00.123456789Z", "2026-12-26T23:20:00.123456Z");
    expect(NEW_YEAR, "2026-12-26T23:20-05:30", "2026-12-27T04:50:00Z");
}

static void test_daylight_saving_time(void **state)
{
    (void)state;
    expect(NEW_YEAR, "2026-07-01 12:00", "2026-07-01T10:00:00Z");
    expect("2026-10-25T09:00:00Z", "14:30", "2026-10-24T12:30:00Z");
    expect(NEW_YEAR, "2026-10-25T02:30+02:00", "2026-10-25T00:30:00Z");
    expect_refusal("2026-10-25 02:30", "repeats");
    expect_refusal("2026-03-29 02:30", "skips");
}

static void test_refusals(void **state)
{
    (void)state;
    static const char *const texts[] = {"",         "14",          "1h30",         "1x",     "1h later",
                                        "25:00",    "14:60",       "14:30pm",      "14:30Z", "2026-02-30",
                                        "26-12-26", "2026-12-26T", "999999999999d"};
    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++)
        expect_refusal(texts[i], "is not a time");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_forms),
    cmocka_unit_test(test_daylight_saving_time),
    cmocka_unit_test(test_refusals),
};

UNIT_MAIN(tests)
