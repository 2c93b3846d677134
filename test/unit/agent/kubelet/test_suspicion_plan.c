/* What a returning node does with a pod that was evicted or removed in its absence. */
#include "json_text.h"

#include "helpers/partition/eviction.h"
#include "codec/json.h"
#include "kubelet/partition/suspicion_plan.h"

static void test_only_what_still_runs_comes_back(void **state)
{
    (void)state;
    static const struct {
        struct suspicion_view view;
        enum suspicion_step step;
    } cases[] = {
        {{.running = true}, SUSPICION_REVOKE},
        {{.waiting = true}, SUSPICION_REVOKE},
        {{.succeeded = true}, SUSPICION_REVOKE},
        {{.unstarted = true}, SUSPICION_REVOKE},
        {{.unstarted = true, .absent = true}, SUSPICION_RESTORE},
        {{.unstarted = true, .stopping = true}, SUSPICION_STOP},
        {{0}, SUSPICION_STOP},
        {{.running = true, .stopping = true}, SUSPICION_STOP},
        {{.absent = true, .running = true}, SUSPICION_RESTORE},
        {{.absent = true, .waiting = true}, SUSPICION_STOP},
        {{.running = true, .verdict = REPLICA_UNDECIDED}, SUSPICION_HOLD},
        {{.running = true, .verdict = REPLICA_SET_ASIDE}, SUSPICION_STOP},
        {{.absent = true, .running = true, .verdict = REPLICA_UNDECIDED}, SUSPICION_HOLD},
        {{.absent = true, .running = true, .verdict = REPLICA_UNDECIDED, .held_us = EVICTION_HOLD_US},
         SUSPICION_STOP},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
        if (suspicion_decide(&cases[i].view) != cases[i].step)
            fail_msg("case %zu", i);
}

static json_t *pod_on(const char *node, const char *owner)
{
    return jq("{'metadata':{'ownerReferences':[{'uid':'%s','controller':true}]},'spec':{'nodeName':'%s'}}",
              owner, node);
}

static void test_a_bare_pod_that_never_ran_is_spared(void **state)
{
    (void)state;
    json_auto_t *waiting = jq("{'status':{'containerStatuses':[{'state':{'waiting':{}},'lastState':{}}]}}");
    json_auto_t *ran = jq("{'status':{'containerStatuses':[{},{'containerID':'containerd://1'}]}}");
    json_auto_t *began = jq("{'status':{'initContainerStatuses':[{'lastState':{'terminated':{}}}]}}");
    json_auto_t *owned = pod_on("a", "set");
    assert_true(suspicion_spares_unstarted(waiting));
    assert_false(suspicion_spares_unstarted(ran));
    assert_false(suspicion_spares_unstarted(began));
    assert_false(suspicion_spares_unstarted(owned));
}

static void test_a_twin_has_the_same_owner_and_another_node(void **state)
{
    (void)state;
    json_auto_t *pod = pod_on("a", "set"), *twin = pod_on("b", "set"), *stranger = pod_on("b", "other");
    assert_true(suspicion_is_twin(pod, twin));
    assert_false(suspicion_is_twin(pod, pod));
    assert_false(suspicion_is_twin(pod, stranger));
    assert_false(suspicion_is_twin(pod, NULL));
}

static void test_the_pod_of_a_job_that_arrives_late_waits(void **state)
{
    (void)state;
    static const char *const kinds[] = {"Job", "ReplicaSet"};
    for (size_t i = 0; i < 2; i++) {
        json_auto_t *pod =
            jq("{'metadata':{'ownerReferences':[{'kind':'%s','controller':true}]},'status':{"
               "'conditions':[{'type':'PodScheduled','lastTransitionTime':'1970-01-01T00:00:10Z'}]}}",
               kinds[i]);
        assert_int_equal(suspicion_start_us(pod, 11000000), 0);
        assert_int_equal(suspicion_start_us(pod, 20000000), i == 0 ? 25000000 : 0);
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_the_pod_of_a_job_that_arrives_late_waits),
    cmocka_unit_test(test_only_what_still_runs_comes_back),
    cmocka_unit_test(test_a_bare_pod_that_never_ran_is_spared),
    cmocka_unit_test(test_a_twin_has_the_same_owner_and_another_node),
};
UNIT_MAIN(tests)
