/* Where a pod may go for its volumes. */
#include "json_text.h"

#include "codec/json.h"
#include "scheduler/decide.h"

#define CLASSES                                                                                          \
    "[{'metadata':{'name':'wait'},'provisioner':'rancher.io/local-path','volumeBindingMode':"            \
    "'WaitForFirstConsumer'},{'metadata':{'name':'users'},'provisioner':'kubernetes.io/no-provisioner'," \
    "'volumeBindingMode':'WaitForFirstConsumer'},{'metadata':{'name':'now'},'provisioner':'example.com/x'}]"
#define VOLUME(name, node)                                                                                 \
    "{'metadata':{'name':'" name "'},'status':{'phase':'Available'},'spec':{'capacity':{'storage':'1Gi'}," \
    "'accessModes':['ReadWriteOnce'],'storageClassName':'users','nodeAffinity':{'required':{"              \
    "'nodeSelectorTerms':[{'matchExpressions':[{'key':'host','operator':'In','values':['" node "']}]}]}}}}"

static void add_node(struct sched_model *m, const char *name)
{
    json_auto_t *node =
        jq("{'metadata':{'name':'%s','labels':{'host':'%s'}},'status':{'allocatable':{'cpu':'4',"
           "'memory':'8Gi','pods':'110'}}}",
           name, name);
    sched_model_set_node(m, node);
}

/* claim: annotations and spec of the claim that the pod has; "": there is none. */
static void expect(const char *annotations, const char *spec, const char *volumes, const char *answer)
{
    struct sched_model m;
    struct sched_decision decision;
    sched_model_init(&m);
    add_node(&m, "n1");
    add_node(&m, "n2");
    json_auto_t *pod =
        jq("{'metadata':{'name':'p','namespace':'default','uid':'u'},'spec':{'volumes':[{'name':'v',"
           "'persistentVolumeClaim':{'claimName':'data'}}]}}");
    json_t *claims = json_array();
    if (*spec)
        json_array_append_new(
            claims,
            jq("{'metadata':{'name':'data','namespace':'default','annotations':{%s}},'spec':{'accessModes':["
               "'ReadWriteOnce'],'resources':{'requests':{'storage':'1Gi'}},%s}}",
               annotations, spec));
    struct sched_claims *c = sched_claims_new(pod, claims, jq("[%s]", volumes), jq(CLASSES));
    sched_decide(&decision, &m, pod, c);
    assert_string_equal(decision.node ? decision.node->name : decision.message, answer);
    free(decision.message);
    free(decision.victims);
    sched_claims_free(c);
    sched_model_free(&m);
}

#define NOWHERE(reason)                                                                                      \
    "0/2 nodes are available: 2 node(s) " reason ". no new claims to deallocate, preemption: 0/2 nodes are " \
    "available: 2 Preemption is not helpful for scheduling."
#define BOUND "'pv.kubernetes.io/bind-completed':'yes'"

/* A pod that could never start does not take room on a node. */
static void test_claims_that_no_node_helps(void **state)
{
    (void)state;
    expect("", "", "", "0/2 nodes are available: persistentvolumeclaim \"data\" not found. not found");
    expect("", "'storageClassName':'now'", "",
           "0/2 nodes are available: pod has unbound immediate PersistentVolumeClaims. not found");
    expect("", "'storageClassName':'wait','volumeName':'v'", "",
           "0/2 nodes are available: pod has unbound immediate PersistentVolumeClaims. not found");
}

static void test_volumes_that_are_on_a_node(void **state)
{
    (void)state;
    expect(BOUND, "'volumeName':'a'", VOLUME("a", "n1"), "n1");
    expect(BOUND, "'volumeName':'a'", VOLUME("a", "n2"), "n2");
    expect(BOUND, "'volumeName':'a'", VOLUME("a", "n3"),
           NOWHERE("didn't match PersistentVolume's node affinity"));
    expect(BOUND, "'volumeName':'a'", "",
           NOWHERE("unavailable due to one or more pvc(s) bound to non-existent pv(s)"));
}

static void test_claims_that_wait_for_the_pod(void **state)
{
    (void)state;
    expect("", "'storageClassName':'users'", VOLUME("a", "n2") "," VOLUME("b", "n3"), "n2");
    expect("", "'storageClassName':'users'", "", NOWHERE("didn't find available persistent volumes to bind"));
    expect("'volume.kubernetes.io/selected-node':'n1'", "'storageClassName':'wait'", "", "n1");
    expect("'volume.kubernetes.io/selected-node':'n2'", "'storageClassName':'wait'", "", "n2");
}

static void test_nodes_that_have_refused_a_claim(void **state)
{
    (void)state;
    expect("'katena.io/refused-by':'n1,n22'", "'storageClassName':'wait'", "", "n2");
    expect("'katena.io/refused-by':'n11,n2'", "'storageClassName':'wait'", "", "n1");
    expect("'katena.io/refused-by':'n1','volume.kubernetes.io/selected-node':'n1'",
           "'storageClassName':'wait'", "", "n2");
    expect("'katena.io/refused-by':'n2,n1'", "'storageClassName':'wait'", "",
           NOWHERE("could not provision a volume (see the Events of the claim)"));
}

#define OF_DRIVER(name)          \
    "{'metadata':{'name':'" name \
    "'},'spec':{'csi':{'driver':'a.io'},'claimRef':{'namespace':'default','name':'" name "'}}}"
#define USER(claim, node)                                           \
    "{'metadata':{'namespace':'default'},'spec':{'nodeName':'" node \
    "','volumes':[{'name':'v','persistentVolumeClaim':{'claimName':'" claim "'}}]}}"
#define TAKES_ONE(node) \
    "{'metadata':{'name':'" node "'},'spec':{'drivers':[{'name':'a.io','allocatable':{'count':1}}]}}"

/* Takes the claims over. */
static void expect_only_second(struct sched_claims *claims, const json_t *pod, const char *why)
{
    struct sched_model m;
    sched_model_init(&m);
    add_node(&m, "n1");
    add_node(&m, "n2");
    assert_string_equal(sched_claims_refuse(claims, &m, pod, m.nodes[0]), why);
    assert_null(sched_claims_refuse(claims, &m, pod, m.nodes[1]));
    sched_claims_free(claims);
    sched_model_free(&m);
}

/* A volume that is on the node already does not count again. */
static void test_volumes_that_a_node_takes(void **state)
{
    (void)state;
    json_auto_t *pod = jq(USER("data", "")), *nodes = jq("[" TAKES_ONE("n1") "," TAKES_ONE("n2") "]");
    json_auto_t *pods = jq("[" USER("other", "n1") "," USER("data", "n2") "]");
    struct sched_claims *claims = sched_claims_new(
        pod, jq("[{'metadata':{'name':'data','annotations':{" BOUND "}},'spec':{'volumeName':'data'}}]"),
        jq("[" OF_DRIVER("data") "," OF_DRIVER("other") "]"), NULL);
    sched_claims_note_limits(claims, nodes);
    sched_claims_note_mounted(claims, pods, claims->volumes);
    expect_only_second(claims, pod, "node(s) exceed max volume count");
}

static void test_a_driver_may_keep_pods_off_nodes_without_it(void **state)
{
    (void)state;
    json_auto_t *pod = jq(USER("data", "")), *nodes = jq("[" TAKES_ONE("n2") "]");
    struct sched_claims *claims = sched_claims_new(
        pod, jq("[{'metadata':{'name':'data','annotations':{" BOUND "}},'spec':{'volumeName':'data'}}]"),
        jq("[" OF_DRIVER("data") "]"), NULL);
    sched_claim_note_nodes(&claims->items[0], nodes);
    expect_only_second(claims, pod, "node(s) do not have the CSI driver of a volume");
}

static void test_room_that_a_driver_has(void **state)
{
    (void)state;
    json_auto_t *pod = jq(USER("data", ""));
    struct sched_claims *claims =
        sched_claims_new(pod,
                         jq("[{'metadata':{'name':'data'},'spec':{'storageClassName':'wait','resources':{'"
                            "requests':{'storage':'2Gi'}}}}]"),
                         jq("[]"), jq(CLASSES));
    claims->items[0].capacities =
        jq("[{'storageClassName':'now','capacity':'9Gi','nodeTopology':{}},"
           "{'storageClassName':'wait','capacity':'9Gi','maximumVolumeSize':'1Gi','nodeTopology':{}},"
           "{'storageClassName':'wait','capacity':'2Gi','nodeTopology':{'matchLabels':{'host':'n2'}}}]");
    expect_only_second(claims, pod, "node(s) did not have enough free storage");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_volumes_that_a_node_takes),
    cmocka_unit_test(test_a_driver_may_keep_pods_off_nodes_without_it),
    cmocka_unit_test(test_room_that_a_driver_has),
    cmocka_unit_test(test_claims_that_no_node_helps),
    cmocka_unit_test(test_volumes_that_are_on_a_node),
    cmocka_unit_test(test_claims_that_wait_for_the_pod),
    cmocka_unit_test(test_nodes_that_have_refused_a_claim),
};
UNIT_MAIN(tests)
