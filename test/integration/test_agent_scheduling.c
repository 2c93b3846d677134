/* The scheduler and the node controller follow the connection of an agent. */
#include "controllers_fixture.h"

#include "client/agent_node.h"
#include "context/agent_identity.h"

/* server: JSON text. */
static void connect_to(const char *server)
{
    struct client *registrar = api_local_client(c.api.server, AGENT_REGISTRAR, api_masters, 1);
    json_auto_t *change = jq("{'metadata':{'labels':{'site':'barn'},'annotations':{'" AGENT_KEY
                             "':'00','" AGENT_SERVER "':%s}}}",
                             server);
    assert_int_equal(
        client_patch(registrar, &kube_nodes, NULL, NULL, "barn", CLIENT_PATCH_MERGE, change, NULL, NULL), 0);
    api_local_client_free(registrar);
}

/* It tolerates every taint, so only the connection decides. */
static void create_pod(const char *name, const char *volumes)
{
    create(&kube_pods, "default",
           jq("{'metadata':{'name':'%s'},'spec':{'nodeSelector':{'site':'barn'},'volumes':[%s],"
              "'tolerations':[{'operator':'Exists'}],'containers':[{'name':'c','image':'i'}]}}",
              name, volumes));
}

static bool has_condition(const struct client_resource *resource, const char *name, const char *type,
                          const char *status)
{
    json_auto_t *object = get(resource, resource == &kube_pods ? "default" : NULL, name);
    return !strcmp(kube_condition_status(object, type), status);
}

static void test_pods_go_only_to_a_connected_agent(void **state)
{
    (void)state;
    add_node("barn");
    connect_to("'node'");
    create_pod("first", "");
    eventually(has_condition(&kube_pods, "first", "PodScheduled", "True"));
    connect_to("null");
    eventually(has_condition(&kube_nodes, "barn", "Ready", "Unknown"));
    create_pod("second", "");
    eventually(has_condition(&kube_pods, "second", "PodScheduled", "False"));
    connect_to("'node'");
    eventually(has_condition(&kube_pods, "second", "PodScheduled", "True"));
}

static bool waits_because(const char *reason)
{
    json_auto_t *pod = get(&kube_pods, "default", "db");
    return strstr(json_str_or_empty(kube_condition(pod, "PodScheduled"), "message"), reason);
}

static void test_replicated_volumes_stay_away(void **state)
{
    (void)state;
    add_node("barn");
    connect_to("'node'");
    patch(&kube_nodes, "status", NULL, "barn",
          jq("{'status':{'declaredFeatures':['PersistentVolumes','VolumeCopies']}}"));
    create(&(struct client_resource){"", "v1", "persistentvolumeclaims"}, "default",
           jq("{'metadata':{'name':'data'},'spec':{'storageClassName':'kept','accessModes':['ReadWriteOnce'],"
              "'resources':{'requests':{'storage':'1Gi'}}}}"));
    create_pod("db", "{'name':'v','persistentVolumeClaim':{'claimName':'data'}}");
    eventually(waits_because("were agents"));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_pods_go_only_to_a_connected_agent, cluster_open, cluster_close),
    cmocka_unit_test_setup_teardown(test_replicated_volumes_stay_away, cluster_open, cluster_close),
};
UNIT_MAIN(tests)
