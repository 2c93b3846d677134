/* The ReplicaSet of a Deployment that scales to zero, while the Deployment's controller runs on a node before
 * 0.8.0. */
#include "controllers_fixture.h"

#include "controller/selection.h"

#define SPEC                                                                                    \
    "'spec':{'selector':{'matchLabels':{'a':'b'}},'template':{'metadata':{'labels':{'a':'b'}}," \
    "'spec':{'containers':[{'name':'c','image':'i'}]}}}"

static void set_sleep(const char *status, const char *reason)
{
    patch(&kube_deployments, "status", "default", "web",
          jq("{'status':{'observedGeneration':1,'replicas':1,'updatedReplicas':1,'readyReplicas':1,"
             "'availableReplicas':1,'conditions':[{'type':'Asleep','status':'%s','reason':'%s'}]}}",
             status, reason));
}

static void test_it_wakes_although_its_annotation_stays(void **state)
{
    json_auto_t *only = jq("{'replicaset':true}");
    const struct manager_options options = {.client = c.client, .ca_pem = "CA TEXT\n", .node_name = "node"};
    (void)state;
    manager_stop(c.manager);
    c.manager = manager_start_selected(&options, only);
    create(&kube_deployments, "default",
           jq("{'metadata':{'name':'web','annotations':{'katena.io/idle-after':'1m'}}," SPEC "}"));
    set_sleep("True", "Idle");
    json_auto_t *deployment = get(&kube_deployments, "default", "web");
    create(&kube_replicasets, "default",
           jq("{'metadata':{'name':'web-1','annotations':{'katena.io/asleep':'Restart'},'ownerReferences':[{"
              "'apiVersion':'apps/v1','kind':'Deployment','name':'web','uid':'%s','controller':true}]}," SPEC
              "}",
              kube_uid(deployment)));
    assert_true(manager_settle(c.manager, 20000));
    assert_int_equal(count(&kube_pods, "default"), 0);

    set_sleep("False", "Refused");
    eventually(count(&kube_pods, "default") == 1);
}

static const struct CMUnitTest tests[] = {CLUSTER_TEST(test_it_wakes_although_its_annotation_stays)};
UNIT_MAIN(tests)
