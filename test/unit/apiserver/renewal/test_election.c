/* Who may renew or take over a Lease in and after a partition. */
#include "unit.h"

#include "renewal/election.h"

#define S(seconds) ((seconds)*1000000LL)
#define NEVER INT64_MAX

static void test_verdicts(void **state)
{
    (void)state;
    static const struct {
        const char *what;
        struct election_case c; /* majority, local, deletes, pin, duration, age, informed */
        enum election_verdict verdict;
    } cases[] = {
        {"a renewal", {true, false, false, ELECTION_UNPINNED, S(15), S(2), NEVER}, ELECTION_CONFIRM},
        {"a take-over", {true, false, false, ELECTION_UNPINNED, S(15), S(15), NEVER}, ELECTION_CONFIRM},
        {"a minority", {false, false, false, ELECTION_UNPINNED, S(15), S(2), NEVER}, ELECTION_NO_MAJORITY},
        {"its deletion", {false, false, true, ELECTION_UNPINNED, S(15), S(2), NEVER}, ELECTION_NO_MAJORITY},
        {"its own Lease", {false, true, false, ELECTION_UNPINNED, S(15), S(99), NEVER}, ELECTION_EXEMPT},

        {"a short partition", {true, false, false, ELECTION_UNPINNED, S(15), S(6), 0}, ELECTION_CONFIRM},
        {"a long one", {true, false, false, ELECTION_UNPINNED, S(15), S(99), S(14)}, ELECTION_TOO_EARLY},
        {"a duration later", {true, false, false, ELECTION_UNPINNED, S(15), S(99), S(15)}, ELECTION_CONFIRM},
        {"a long Lease", {true, false, false, ELECTION_UNPINNED, S(900), S(999), S(60)}, ELECTION_CONFIRM},
        {"no duration", {true, false, false, ELECTION_UNPINNED, 0, S(99), 0}, ELECTION_CONFIRM},

        {"an autonomous node", {false, false, false, ELECTION_PIN_OURS, S(15), S(99), 0}, ELECTION_EXEMPT},
        {"a new pin", {false, false, false, ELECTION_PIN_NEW, S(15), S(2), NEVER}, ELECTION_NO_MAJORITY},
        {"its neighbor",
         {false, false, false, ELECTION_PIN_OTHER, S(15), S(99), NEVER},
         ELECTION_NO_MAJORITY},
        {"it is away", {true, false, false, ELECTION_PIN_AWAY, S(15), S(99), NEVER}, ELECTION_HOLDER_AWAY},
        {"a deletion then", {true, false, true, ELECTION_PIN_AWAY, S(15), S(99), NEVER}, ELECTION_CONFIRM},
        {"it may be silent",
         {true, false, false, ELECTION_PIN_OTHER, S(3), S(12), NEVER},
         ELECTION_TOO_EARLY},
        {"it is not", {true, false, false, ELECTION_PIN_OTHER, S(3), S(13), NEVER}, ELECTION_CONFIRM},
        {"its link is metered",
         {true, false, false, ELECTION_PIN_METERED, S(3), S(102), NEVER},
         ELECTION_TOO_EARLY},
        {"and still up", {true, false, false, ELECTION_PIN_METERED, S(3), S(103), NEVER}, ELECTION_CONFIRM},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
        if (election_decide(&cases[i].c) != cases[i].verdict)
            fail_msg("%s: %d", cases[i].what, election_decide(&cases[i].c));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_verdicts),
};

UNIT_MAIN(tests)
