/* Which pods a node takes, and what CDI gives their containers. */
#include "json_text.h"

#include "kubelet/admit_plan.h"
#include "kubelet/device/cdi.h"

#define PORT(members) "'spec':{'containers':[{'ports':[{'containerPort':1},{" members "}]}]}"

static void expect(struct admit_view view, const char *members, const char *reason)
{
    json_auto_t *pod = jq("{%s}", members);
    assert_string_equal(admit_plan(pod, &view).reason ?: "", reason);
}

static void test_host_ports(void **state)
{
    (void)state;
    json_auto_t *others = jq("[{" PORT("'hostPort':80,'protocol':'TCP','hostIP':'10.0.0.1'") "}]");
    const struct admit_view view = {.others = others};
    expect(view, PORT("'hostPort':80,'protocol':'TCP'"), "NodePorts");
    expect(view, PORT("'hostPort':80,'protocol':'TCP','hostIP':'10.0.0.1'"), "NodePorts");
    expect(view, PORT("'hostPort':80,'protocol':'TCP','hostIP':'10.0.0.2'"), "");
    expect(view, PORT("'hostPort':80,'protocol':'UDP'"), "");
    expect(view, PORT("'hostPort':81,'protocol':'TCP'"), "");
    expect(
        view,
        "'spec':{'initContainers':[{'restartPolicy':'Always','ports':[{'hostPort':80,'protocol':'TCP'}]}]}",
        "NodePorts");
    expect(view, "'spec':{'initContainers':[{'ports':[{'hostPort':80,'protocol':'TCP'}]}]}", "");
}

static void test_ports_of_the_ingress(void **state)
{
    (void)state;
    json_auto_t *node = jq("{'metadata':{'annotations':{'katena.io/ingress-ports':'80,443',"
                           "'katena.io/gateway-ports':'30080','katena.io/ingress-yields-to':'a,edge'}}}");
    const struct admit_view view = {.node = node};
    expect(view, "'metadata':{'namespace':'edg'}," PORT("'hostPort':443,'protocol':'TCP'"), "NodePorts");
    expect(view, "'metadata':{'namespace':'edge'}," PORT("'hostPort':443,'protocol':'TCP'"), "");
    expect(view, PORT("'hostPort':30080,'protocol':'TCP'"), "NodePorts");
    expect(view, PORT("'hostPort':443,'protocol':'UDP'"), "");
    expect(view, PORT("'hostPort':44,'protocol':'TCP'"), "");
    expect(view, "'spec':{'initContainers':[{'restartPolicy':'Always','ports':[{'hostPort':80}]}]}",
           "NodePorts");
}

static void test_too_many_host_ports(void **state)
{
    (void)state;
    const struct admit_view view = {0};
    json_auto_t *ports = json_array(), *pod = json_pack("{s{s[{sO}]}}", "spec", "containers", "ports", ports);
    for (int i = 1; i <= 1000; i++)
        json_array_append_new(ports, jq("{'hostPort':%d}", i));
    assert_null(admit_plan(pod, &view).reason);
    json_array_append_new(ports, jq("{'hostPort':1001}"));
    assert_string_equal(admit_plan(pod, &view).reason, "TooManyHostPorts");
    json_object_set_new(json_object_get(pod, "spec"), "hostNetwork", json_true());
    assert_null(admit_plan(pod, &view).reason);
}

static void test_labels_and_taints(void **state)
{
    (void)state;
    json_auto_t *node =
        jq("{'metadata':{'labels':{'a':'b'}},'spec':{'taints':[{'key':'x','effect':'NoExecute'},"
           "{'key':'s','effect':'NoSchedule'}]}}");
    const struct admit_view view = {.node = node};
    expect(view, "'spec':{'nodeSelector':{'a':'c'}}", "NodeAffinity");
    expect(view, "'spec':{'nodeSelector':{'a':'b'}}", "TaintToleration");
    expect(view, "'spec':{'tolerations':[{'key':'x','operator':'Exists'}]}", "");
    expect(view, "'metadata':{'labels':{'kubernetes.io/os':'windows'}}",
           "PodOSSelectorNodeLabelDoesNotMatch");
    expect(view, "'spec':{'os':{'name':'windows'}}", "PodOSNotSupported");
}

static void test_pressure(void **state)
{
    (void)state;
    const struct admit_view disk = {.disk_pressure = true}, memory = {.memory_pressure = true};
    expect(disk, "", "Evicted");
    expect(disk, "'spec':{'priority':2000000000}", "");
    expect(memory, "'status':{'qosClass':'Burstable'}", "");
    expect(memory, "'status':{'qosClass':'BestEffort'}", "Evicted");
    expect(memory, "'status':{'qosClass':'BestEffort'},'spec':{'tolerations':[{'operator':'Exists'}]}", "");
}

static void test_cdi(void **state)
{
    (void)state;
    struct err err;
    json_auto_t *specs = jq(
        "[7,{'kind':'v/c','devices':[{'name':'a'},{'name':'b','containerEdits':{'hooks':[{'path':'/h'}]}}]},"
        "{'kind':'v/c','containerEdits':{'env':['A=1','B=1']},'devices':[{'name':'a','containerEdits':{"
        "'env':['B=2=3'],'hooks':[],'deviceNodes':[{'path':'/d'}],"
        "'mounts':[{'hostPath':'/h','containerPath':'/c','options':['bind','ro']}]}}]}]");
    json_auto_t *wanted = jq("{'envs':{'A':'1','B':'2=3'},"
                             "'devices':[{'container_path':'/d','host_path':'/d','permissions':'rwm'}],"
                             "'mounts':[{'container_path':'/c','host_path':'/h','read_only':true}]}");
    json_auto_t *allocation = json_object();
    assert_int_equal(cdi_resolve(allocation, specs, "v/c=a", &err), 0);
    assert_true(json_equal(allocation, wanted));
    assert_int_equal(cdi_resolve(allocation, specs, "v/c=b", &err), ERR_INVALID);
    assert_int_equal(cdi_resolve(allocation, specs, "v/d=a", &err), ERR_NOT_FOUND);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_host_ports),
    cmocka_unit_test(test_ports_of_the_ingress),
    cmocka_unit_test(test_too_many_host_ports),
    cmocka_unit_test(test_labels_and_taints),
    cmocka_unit_test(test_pressure),
    cmocka_unit_test(test_cdi),
};

UNIT_MAIN(tests)
