/* node: when it believes another one who says that it is no member. */
#include "unit.h"

#include "node/denial_plan.h"

#define NO_MEMBER "it is no member of this cluster (any more)"

static bool holds(bool knows_other, bool admitted, const char *reason)
{
    return node_denial_judge(&(struct node_standing){30, knows_other, .admitted = admitted}, reason) ==
           DENIAL_SHOWS_REMOVAL;
}

static void who_is_further_is_right(void **state)
{
    (void)state;
    assert_true(holds(false, false, NO_MEMBER ", as of block 31"));
    assert_false(holds(true, true, NO_MEMBER ", as of block 29"));
}

/* A node without a vote is removed by one block, which need not be irreversible yet. */
static void who_is_as_far_has_seen_the_admission(void **state)
{
    (void)state;
    assert_true(holds(true, true, NO_MEMBER ", as of block 30"));
    assert_false(holds(true, false, NO_MEMBER ", as of block 30"));
    assert_false(holds(false, true, NO_MEMBER ", as of block 30"));
}

static void the_first_release_is_believed_as_a_member(void **state)
{
    (void)state;
    assert_true(holds(true, false, NO_MEMBER));
    assert_false(holds(false, true, NO_MEMBER));
    assert_false(holds(true, true, "this node is still joining and knows only some of the others"));
}

static enum denial_verdict judge(const struct node_standing *standing, uint64_t height, int64_t removal_us)
{
    char reason[128];
    node_denial_format(reason, sizeof(reason), height, removal_us);
    return node_denial_judge(standing, reason);
}

static void a_removal_comes_after_the_final_block(void **state)
{
    (void)state;
    struct node_standing standing = {30, true, true, .final_us = 1000, .other_dates_removals = true};
    assert_int_equal(judge(&standing, 31, 1001), DENIAL_SHOWS_REMOVAL);
    assert_int_equal(judge(&standing, 500, 999), DENIAL_IS_OUTDATED);
    assert_int_equal(judge(&standing, 5, 999), DENIAL_IS_OUTDATED);
    assert_int_equal(node_denial_judge(&standing, NO_MEMBER ", as of block 500"), DENIAL_IS_OUTDATED);
    assert_int_equal(judge(&standing, 500, 0), DENIAL_IS_OUTDATED);
    standing.other_dates_removals = false; /* it may have removed this node before its upgrade */
    assert_int_equal(judge(&standing, 500, 0), DENIAL_SHOWS_REMOVAL);
    standing.admitted = false;
    assert_int_equal(judge(&standing, 500, 999), DENIAL_SAYS_NOTHING);
}

static void two_halves_have_removed_each_other(void **state)
{
    (void)state;
    struct node_standing standing = {30, .admitted = true, .final_us = 1000};
    assert_int_equal(judge(&standing, 500, 999), DENIAL_IS_OF_OTHER_CLUSTER);
    assert_int_equal(judge(&standing, 30, 1001), DENIAL_IS_OF_OTHER_CLUSTER);
    assert_int_equal(judge(&standing, 31, 1001), DENIAL_SHOWS_REMOVAL);
    assert_int_equal(judge(&standing, 29, 0), DENIAL_SAYS_NOTHING); /* it may have just joined */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_is_further_is_right),
        cmocka_unit_test(who_is_as_far_has_seen_the_admission),
        cmocka_unit_test(a_removal_comes_after_the_final_block),
        cmocka_unit_test(two_halves_have_removed_each_other),
        cmocka_unit_test(the_first_release_is_believed_as_a_member),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
