/* clock_plan: which time servers choose. */
#include "unit.h"

#include "node/clock_plan.h"

#define HOUR (INT64_C(3600) * 1000000)
#define NOW (CLOCK_EARLIEST_US + 5 * CLOCK_YEAR_US)
#define EPOCH (-NOW + HOUR) /* as an offset from now */

/* Offsets are from the true time. */
struct server {
    int64_t off_us;
    bool running; /* with the true time; otherwise it has just started */
};

static const struct {
    const char *name;
    int64_t chain_us, chosen_us;
    size_t count;
    struct server servers[3];
} cases[] = {
    {"one of three jumps ahead", -HOUR, 0, 3, {{0, true}, {0, true}, {10 * CLOCK_YEAR_US, true}}},
    {"one of three jumps back", -9 * HOUR, 0, 3, {{0, true}, {0, true}, {-HOUR, true}}},
    {"one of two jumps ahead", -HOUR, 0, 2, {{0, true}, {HOUR, true}}},
    {"one of two returns behind", -9 * HOUR, 0, 2, {{0, true}, {-HOUR, false}}},
    {"two of three return with an old date",
     -HOUR,
     0,
     3,
     {{0, true}, {-9 * HOUR, false}, {-9 * HOUR, false}}},
    {"power cut, two in 1970", -9 * HOUR, 0, 3, {{0, false}, {EPOCH, false}, {EPOCH, false}}},
    {"power cut, two just before it",
     -9 * HOUR,
     0,
     3,
     {{0, false}, {-10 * HOUR, false}, {-10 * HOUR, false}}},
    {"power cut, one in 1970 and one far ahead",
     -9 * HOUR,
     0,
     3,
     {{0, false}, {EPOCH, false}, {10 * CLOCK_YEAR_US, false}}},
    {"power cut, one of two ahead", -9 * HOUR, 0, 2, {{0, false}, {HOUR, false}}},
    {"power cut, all in 1970", -9 * HOUR, -9 * HOUR, 3, {{EPOCH, false}, {EPOCH, false}, {EPOCH, false}}},
    {"off for two years", -2 * CLOCK_YEAR_US, 0, 2, {{0, false}, {0, false}}},
    {"all are set ahead", -HOUR, HOUR, 3, {{HOUR, true}, {HOUR, true}, {HOUR, true}}},
    {"all are set back", -HOUR, -3 * HOUR, 2, {{-3 * HOUR, true}, {-3 * HOUR, true}}},
    {"one jumps after all were set back", 3 * HOUR, 0, 3, {{0, true}, {0, true}, {4 * HOUR, true}}},
};

static void each_server_chooses_the_same(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        for (size_t first = 0; first < cases[i].count; first++) {
            struct clock_view views[3];
            for (size_t k = 0; k < cases[i].count; k++) {
                const struct server *s = &cases[i].servers[(first + k) % cases[i].count];
                views[k] = (struct clock_view){NOW + s->off_us, NOW + (s->running ? 0 : s->off_us),
                                               NOW + cases[i].chain_us, s->running};
            }
            const struct clock_choice choice = clock_choose(views, cases[i].count, 0);
            if (!choice.decided || choice.time_us != NOW + cases[i].chosen_us)
                fail_msg("%s: off by %lld h", cases[i].name, (long long)((choice.time_us - NOW) / HOUR));
        }
    }
}

static void reports_are_awaited_unless_they_cannot_matter(void **state)
{
    (void)state;
    const struct clock_view jumped = {NOW + HOUR, NOW, NOW, true}, views[] = {jumped, jumped};
    assert_true(clock_choose(views, 2, 1).decided);
    assert_false(clock_choose(views, 2, 2).decided);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(each_server_chooses_the_same),
    cmocka_unit_test(reports_are_awaited_unless_they_cannot_matter),
};

UNIT_MAIN(tests)
