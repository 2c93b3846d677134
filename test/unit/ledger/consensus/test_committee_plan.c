/* The draw of the committee, and the order of the steps towards it. */
#include "unit.h"

#include "consensus/committee_plan.h"

#include <stdio.h>
#include <string.h>

#define SERVERS 1000

static char names[SERVERS][8];
static struct candidate all[SERVERS];
static struct committee committee;
static size_t count;

static void begin(size_t servers, uint32_t size)
{
    count = servers;
    committee = (struct committee){.size = size, .absent_s = 60};
    for (size_t i = 0; i < count; i++) {
        snprintf(names[i], sizeof(names[i]), "n%zu", i % SERVERS);
        all[i] = (struct candidate){.name = names[i], .reachable = true, .votes = i < size};
    }
}

/* Carries out the plan. Returns its steps: + for a promotion, - for a demotion. */
static const char *settle(void)
{
    static char steps[SERVERS];
    size_t made = 0;
    for (const struct candidate *next; (next = committee_plan(all, count, &committee, false));) {
        assert_true(made < sizeof(steps) - 1);
        steps[made++] = next->votes ? '-' : '+';
        all[next - all].votes = !next->votes;
    }
    steps[made] = '\0';
    return steps;
}

static size_t seats_of(uint64_t zone)
{
    size_t seats = 0;
    for (size_t i = 0; i < count; i++)
        seats += all[i].votes && all[i].zone == zone;
    return seats;
}

static void test_up_to_the_size_all_vote(void **state)
{
    (void)state;
    begin(15, 15);
    all[1].reachable = false;
    all[2].metered = true;
    assert_string_equal(settle(), "");
    all[0].votes = false;
    assert_string_equal(settle(), "+");
}

static void test_a_cluster_of_voters_shrinks_to_the_size(void **state)
{
    (void)state;
    begin(256, 256);
    committee.size = 15;
    assert_int_equal(strlen(settle()), 256 - 15);
    assert_int_equal(seats_of(0), 15);
}

static void test_an_absent_voter_is_replaced_and_returns(void **state)
{
    (void)state;
    begin(SERVERS, 15);
    settle();
    const char *name = all[0].name;
    all[0].reachable = false;
    all[0].recent = true;
    assert_string_equal(settle(), "");
    all[0].recent = false;
    assert_string_equal(settle(), "-+");
    struct candidate *last = &all[count - 1];
    assert_string_equal(last->name, name);
    last->reachable = last->recent = true;
    assert_string_equal(settle(), "");
    last->recent = false;
    assert_string_equal(settle(), "+-");
    assert_string_equal(all[0].name, name);
}

static void test_nothing_changes_without_a_quorum_or_a_replacement(void **state)
{
    (void)state;
    begin(30, 15);
    for (size_t i = 0; i < 8; i++)
        all[i].reachable = false;
    assert_string_equal(settle(), "");
    begin(30, 15);
    for (size_t i = 0; i < 5; i++)
        all[i].reachable = false;
    assert_null(committee_plan(all, count, &committee, true));
    assert_non_null(committee_plan(all, count, &committee, false));
    begin(4, 3);
    all[0].reachable = all[3].reachable = false;
    assert_string_equal(settle(), "");
}

static void test_a_demotion_keeps_the_quorum(void **state)
{
    (void)state;
    begin(5, 5);
    committee.size = 3;
    committee_draw(all, count, &committee);
    all[0].reachable = all[1].reachable = false;
    all[0].recent = all[1].recent = true;
    assert_string_equal(settle(), "");
}

static void test_zones(void **state)
{
    (void)state;
    static const struct {
        size_t servers[3], seats[3];
    } cases[] = {{{100, 100, 100}, {5, 5, 5}},
                 {{120, 100, 80}, {6, 5, 4}},
                 {{280, 10, 10}, {7, 4, 4}},
                 {{298, 1, 1}, {13, 1, 1}},
                 {{200, 100, 0}, {10, 5, 0}}};
    for (size_t c = 0; c < sizeof(cases) / sizeof(*cases); c++) {
        begin(300, 15);
        for (size_t i = 0; i < count; i++)
            all[i].zone = (i >= cases[c].servers[0]) + (i >= cases[c].servers[0] + cases[c].servers[1]);
        settle();
        for (uint64_t zone = 0; zone < 3; zone++)
            assert_int_equal(seats_of(zone), cases[c].seats[zone]);
    }
}

static void test_metered_servers_come_last(void **state)
{
    (void)state;
    begin(100, 15);
    for (size_t i = 0; i < 90; i++)
        all[i].metered = true;
    settle();
    for (size_t i = 0; i < count; i++)
        assert_true(all[i].votes || all[i].metered);
    assert_int_equal(seats_of(0), 15);
}

/* The manual's probabilities assume a uniform sample: 12 of 30 servers have 8 of the 15 seats in 13.2% of all
 * draws. The range is four standard deviations. */
static void test_the_draw_is_uniform(void **state)
{
    (void)state;
    size_t majorities = 0;
    begin(30, 15);
    for (uint32_t seed = 0; seed < 10000; seed++) {
        size_t seats = 0;
        memcpy(committee.seed, &seed, sizeof(seed));
        for (size_t i = committee_draw(all, count, &committee); i-- > 0;)
            seats += all[i].name < names[12];
        majorities += seats >= 8;
    }
    assert_in_range(majorities, 1320 - 135, 1320 + 135);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_up_to_the_size_all_vote),
    cmocka_unit_test(test_a_cluster_of_voters_shrinks_to_the_size),
    cmocka_unit_test(test_an_absent_voter_is_replaced_and_returns),
    cmocka_unit_test(test_nothing_changes_without_a_quorum_or_a_replacement),
    cmocka_unit_test(test_a_demotion_keeps_the_quorum),
    cmocka_unit_test(test_zones),
    cmocka_unit_test(test_metered_servers_come_last),
    cmocka_unit_test(test_the_draw_is_uniform),
};

UNIT_MAIN(tests)
