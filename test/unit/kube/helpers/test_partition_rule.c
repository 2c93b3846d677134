/* Which side of a partition is the majority, and since when one is not. */
#include "unit.h"

#include "helpers/partition/partition_rule.h"

#define VOTERS_MAX 8

/* A letter for each voter: r reachable, u unreachable; R and U are tainted as out of service. */
static struct partition_facts facts_of(struct partition_voter voters[VOTERS_MAX], const char *side)
{
    uint32_t count = (uint32_t)strlen(side);
    for (uint32_t i = 0; i < count; i++)
        voters[i] = (struct partition_voter){strchr("rR", side[i]), strchr("RU", side[i]), 1};
    return (struct partition_facts){.voters = voters, .count = count, .quorum = count / 2 + 1};
}

static void test_who_is_the_majority(void **state)
{
    static const struct {
        const char *side;
        bool quorum, majority, with_witness;
    } cases[] = {
        {"r", true, true, true},      {"rr", true, true, true},      {"ru", false, false, true},
        {"rU", false, true, true},    {"rru", true, true, true},     {"ruu", false, false, false},
        {"rUu", false, false, true},  {"rUU", false, true, true},    {"rrru", true, true, true},
        {"rruu", false, false, true}, {"ruuu", false, false, false}, {"rruU", false, true, true},
        {"rRuu", false, false, true}, {"Ru", false, false, true},    {"rruuu", false, false, false},
        {"uU", false, false, false},  {"U", false, false, false}, /* a joining node is no voter */
    };
    struct partition_voter voters[VOTERS_MAX];
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
        for (int run = 0; run < 6; run++) {
            enum partition_policy policy = run / 2;
            struct partition_facts facts = facts_of(voters, cases[i].side);
            facts.witness = run % 2;
            bool majority =
                facts.witness && policy != PARTITION_STRICT ? cases[i].with_witness : cases[i].majority;
            struct partition_view view = partition_decide(&facts, policy, 0);
            if (view.majority != majority || view.quorum != cases[i].quorum ||
                view.by_witness != (majority && !cases[i].majority) || !view.minority_since_us != majority)
                fail_msg("%s under %s, witness %d", cases[i].side, partition_policy_name(policy),
                         facts.witness);
        }
}

static void test_with_a_committee_only_its_quorum_counts(void **state)
{
    static const struct {
        const char *side;
        uint32_t quorum, standby_reachable;
        bool majority;
    } cases[] = {{"rru", 2, 0, true},    {"ruu", 2, 100, false},  {"uuu", 2, 100, false},
                 {"rUU", 2, 100, false}, {"rruu", 3, 100, false}, {"rrruu", 4, 100, false},
                 {"rrrru", 4, 0, true}};
    struct partition_voter voters[VOTERS_MAX];
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct partition_facts facts = facts_of(voters, cases[i].side);
        facts.committee = facts.witness = true;
        facts.quorum = cases[i].quorum;
        facts.standby = 100;
        facts.standby_reachable = cases[i].standby_reachable;
        struct partition_view view = partition_decide(&facts, PARTITION_SAFE, 0);
        assert_int_equal(view.majority, cases[i].majority);
        assert_int_equal(view.quorum, cases[i].majority);
        assert_int_equal(view.members, facts.count + 100);
    }
}

static void test_a_larger_quorum_leaves_the_majority(void **state)
{
    struct partition_voter voters[VOTERS_MAX];
    struct partition_facts facts = facts_of(voters, "rrruu");
    (void)state;
    facts.quorum = 4;
    struct partition_view view = partition_decide(&facts, PARTITION_STRICT, 0);
    assert_true(view.majority);
    assert_false(view.quorum);
    assert_int_equal(view.members, 5);
    assert_int_equal(view.reachable, 3);
}

static void test_a_node_that_has_withdrawn_is_no_majority(void **state)
{
    struct partition_voter voters[VOTERS_MAX];
    (void)state;
    for (int i = 0; i < 2; i++) {
        struct partition_facts facts = facts_of(voters, i ? "rrr" : "ru");
        facts.withdrawn = facts.witness = true;
        assert_false(partition_decide(&facts, PARTITION_SAFE, 0).majority);
    }
}

static void test_a_minority_stays_one_until_it_has_caught_up(void **state)
{
    struct partition_voter voters[VOTERS_MAX];
    struct partition_facts facts = facts_of(voters, "rrr");
    (void)state;
    facts.catching_up = true;
    assert_int_equal(partition_decide(&facts, PARTITION_STRICT, 7).minority_since_us, 7);
    assert_true(partition_decide(&facts, PARTITION_SAFE, 0).majority); /* it was one by the witness */
}

static void test_the_minority_begins_with_the_last_contact(void **state)
{
    static const struct {
        const char *side;
        int64_t heard_us[VOTERS_MAX], witness_us, safe_us, strict_us;
    } cases[] = {
        {"ruu", {100, 60, 70}, 0, 70, 70},
        {"rruuu", {100, 99, 50, 70, 60}, 0, 70, 70},
        {"rruuu", {100, 65, 50, 70, 60}, 0, 65, 65}, /* one that is not missed yet is silent, too */
        {"ruuU", {100, 50, 60, 90}, 0, 60, 60},
        {"ru", {100, 20}, 90, 90, 20},
        {"ruuu", {100, 80, 20, 30}, 90, 80, 30}, /* the half has fallen apart */
        {"ruu", {100, 0, 0}, 0, -1, -1},
    };
    struct partition_voter voters[VOTERS_MAX];
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct partition_facts facts = facts_of(voters, cases[i].side);
        facts.witness_us = cases[i].witness_us;
        for (uint32_t k = 0; k < facts.count; k++)
            voters[k].heard_us = cases[i].heard_us[k];
        assert_int_equal(partition_decide(&facts, PARTITION_SAFE, 0).minority_since_us, cases[i].safe_us);
        assert_int_equal(partition_decide(&facts, PARTITION_STRICT, 0).minority_since_us, cases[i].strict_us);
        assert_int_equal(partition_decide(&facts, PARTITION_SAFE, 7).minority_since_us, 7);
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_who_is_the_majority),
    cmocka_unit_test(test_with_a_committee_only_its_quorum_counts),
    cmocka_unit_test(test_a_larger_quorum_leaves_the_majority),
    cmocka_unit_test(test_a_node_that_has_withdrawn_is_no_majority),
    cmocka_unit_test(test_a_minority_stays_one_until_it_has_caught_up),
    cmocka_unit_test(test_the_minority_begins_with_the_last_contact),
};
UNIT_MAIN(tests)
