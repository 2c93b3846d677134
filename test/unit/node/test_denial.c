/* node: when it believes another one who says that it is no member. */
#include "unit.h"

#include "node/node_peers_internal.h"

#define NO_MEMBER "it is no member of this cluster (any more)"

static bool holds(bool knows_other, bool admitted, const char *reason)
{
    return node_denial_holds(&(struct node_standing){30, knows_other, admitted}, reason);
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_is_further_is_right),
        cmocka_unit_test(who_is_as_far_has_seen_the_admission),
        cmocka_unit_test(the_first_release_is_believed_as_a_member),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
