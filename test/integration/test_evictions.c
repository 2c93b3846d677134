/* Pods that have to leave a node, or have lost it. */
#include "controllers_fixture.h"

#include "helpers/partition/eviction.h"

static void test_a_toleration_of_a_taint_without_a_time_runs_out(void **state)
{
    (void)state;
    create(
        &kube_pods, "default",
        jq("{'metadata':{'name':'guest'},'spec':{'nodeName':'node','containers':[{'name':'c','image':'i'}],"
           "'tolerations':[{'key':'k','operator':'Exists','effect':'NoExecute','tolerationSeconds':1}]}}"));
    patch(&kube_nodes, NULL, NULL, "node", jq("{'spec':{'taints':[{'key':'k','effect':'NoExecute'}]}}"));
    eventually(has_event("TaintManagerEviction", "Marking for deletion Pod default/guest"));
    eventually(!exists(&kube_pods, "default", "guest"));
}

static bool is_being_deleted(const char *name)
{
    json_auto_t *pod = get(&kube_pods, "default", name);
    return kube_deleting(pod);
}

/* By that a Job's failure policy tells a lost node from a failure. */
static void test_a_pod_whose_node_is_gone_was_disrupted(void **state)
{
    (void)state;
    c.pods_stay_unready = true;
    create(&kube_pods, "default",
           jq("{'metadata':{'name':'held','finalizers':['example.com/count']},'spec':{'nodeName':'gone',"
              "'containers':[{'name':'c','image':'i'}]}}"));
    eventually(is_being_deleted("held"));
    json_auto_t *pod = get(&kube_pods, "default", "held");
    assert_string_equal(json_str_or_empty(pod, "status", "phase"), "Failed");
    assert_string_equal(json_str_or_empty(kube_condition(pod, "DisruptionTarget"), "reason"),
                        "DeletionByPodGC");
}

static void test_a_removed_pod_that_is_deleted_loses_its_record(void **state)
{
    (void)state;
    create(&kube_pods, "default",
           jq("{'metadata':{'name':'held','finalizers':['example.com/count']},'spec':{'nodeName':'node',"
              "'containers':[{'name':'c','image':'i'}]}}"));
    json_auto_t *pod = get(&kube_pods, "default", "held");
    assert_int_equal(eviction_remove(c.client, pod, NULL), 0);
    assert_int_equal(count(&eviction_records, EVICTION_RECORD_NAMESPACE), 1);
    delete (&kube_pods, "default", "held", NULL);
    eventually(count(&eviction_records, EVICTION_RECORD_NAMESPACE) == 0);
}

static const struct CMUnitTest tests[] = {
    CLUSTER_TEST(test_a_toleration_of_a_taint_without_a_time_runs_out),
    CLUSTER_TEST(test_a_pod_whose_node_is_gone_was_disrupted),
    CLUSTER_TEST(test_a_removed_pod_that_is_deleted_loses_its_record),
};
UNIT_MAIN(tests)
