/* An agent's part of an automatic upgrade. */
#include "json_text.h"

#include "agents/upgrade_plan.h"
#include "codec/json.h"

static void test_it_writes_nothing_that_servers_read(void **state)
{
    (void)state;
    json_auto_t *order = jq("{'data':{'failed':'on a, x','node.a':'trying','agent.b':'trying',"
                            "'agent.a':'went back','agentFailed':'on a, x'}}");
    json_auto_t *patch = upgrade_plan_report(order, "a");
    json_auto_t *wanted = jq("{'agent.a':'went back','agentFailed':'on a, x'}");
    assert_true(json_equal(json_at(patch, "data"), wanted));
}

static void test_it_is_sent_only_the_trials_of_other_agents(void **state)
{
    (void)state;
    json_auto_t *order =
        jq("{'metadata':{'namespace':'kube-system','name':'katena-update'},"
           "'data':{'node.s':'done','agent.a':'ready','agent.b':'trying','agent.c':'done'}}");
    json_auto_t *wanted = jq("{'node.s':'done','agent.a':'ready','agent.b':'trying'}");
    upgrade_plan_trim(order, "a");
    assert_true(json_equal(json_at(order, "data"), wanted));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_it_writes_nothing_that_servers_read),
    cmocka_unit_test(test_it_is_sent_only_the_trials_of_other_agents),
};
UNIT_MAIN(tests)
