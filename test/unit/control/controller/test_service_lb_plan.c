/* Which nodes are the load balancer of a Service: beside the ingress, and with very many ports. */
#include "json_text.h"

#include "client/agent_node.h"
#include "client/kube.h"
#include "helpers/network.h"
#include "codec/json.h"
#include "controller/network/service_lb_plan.h"

static json_t *make_nodes(int count)
{
    json_t *nodes = json_array();
    for (int i = 1; i <= count; i++)
        json_array_append_new(nodes, jq("{'metadata':{'name':'n%d','annotations':{'%s':'api=6443'}},"
                                        "'status':{'conditions':[{'type':'Ready','status':'True'}],"
                                        "'addresses':[{'type':'InternalIP','address':'192.0.2.%d'}]}}",
                                        i, NETWORK_BALANCER, i));
    return nodes;
}

static void start_ingress(json_t *nodes, size_t index)
{
    json_set_str(json_at(json_array_get(nodes, index), "metadata", "annotations"), NETWORK_INGRESS_PORTS,
                 "80");
}

/* With the ports from 80 on. */
static json_t *make_service(int ports)
{
    json_t *service =
        jq("{'metadata':{'namespace':'t','name':'lb'},'status':{},'spec':{'type':'LoadBalancer',"
           "'clusterIP':'10.43.0.9','clusterIPs':['10.43.0.9'],'ipFamilies':['IPv4'],'ports':[]}}");
    for (int i = 0; i < ports; i++)
        json_array_append_new(json_at(service, "spec", "ports"), jq("{'port':%d,'protocol':'TCP'}", 80 + i));
    return service;
}

/* Gives the Service its planned status; returns whether that is another. */
static bool plan(json_t *service, const json_t *nodes)
{
    json_auto_t *services = json_pack("[O]", service);
    json_auto_t *changed = service_lb_plan(&(struct service_lb_view){.services = services, .nodes = nodes});
    return json_object_set(service, "status", json_at(json_array_get(changed, 0), "status")) == 0;
}

static const json_t *entries_of(const json_t *service)
{
    return json_at(service, "status", "loadBalancer", "ingress");
}

static size_t ports_listed(const json_t *service, size_t entry)
{
    return json_array_size(json_at(json_array_get(entries_of(service), entry), "ports"));
}

static void test_a_port_on_one_node_does_not_displace_the_ingress_of_others(void **state)
{
    (void)state;
    json_auto_t *nodes = make_nodes(2), *service = make_service(1);
    start_ingress(nodes, 0);
    assert_true(plan(service, nodes));
    assert_int_equal(json_array_size(entries_of(service)), 1);
    assert_string_equal(json_str(json_array_get(entries_of(service), 0), "ip"), "192.0.2.2");
    assert_false(plan(service, nodes));
    start_ingress(nodes, 1); /* there the Service was first */
    assert_false(plan(service, nodes));
}

static void test_the_status_is_bounded(void **state)
{
    (void)state;
    json_auto_t *nodes = make_nodes(100), *small = make_service(10), *wide = make_service(11),
                *huge = make_service(501);
    assert_true(plan(small, nodes));
    assert_int_equal(ports_listed(small, 99), 10);

    assert_true(plan(wide, nodes));
    assert_int_equal(json_array_size(entries_of(wide)), 100);
    assert_int_equal(ports_listed(wide, 0), 11);
    assert_int_equal(ports_listed(wide, 1), 0);
    assert_false(plan(wide, nodes));

    assert_true(plan(huge, nodes));
    assert_int_equal(json_array_size(entries_of(huge)), 0);
    assert_string_equal(json_str(kube_condition(huge, NETWORK_BALANCED), "reason"), "TooManyRules");
    assert_false(plan(huge, nodes));
}

static void test_an_agent_has_to_be_allowed(void **state)
{
    (void)state;
    json_auto_t *nodes = make_nodes(2), *service = make_service(1);
    json_t *agent = json_at(json_array_get(nodes, 0), "metadata");
    json_set_str(json_at(agent, "annotations"), AGENT_KEY, "00");
    assert_true(plan(service, nodes));
    assert_int_equal(json_array_size(entries_of(service)), 1);
    json_set_str(json_object_ensure(agent, "labels"), AGENT_ALLOW_INGRESS, "true");
    assert_true(plan(service, nodes));
    assert_int_equal(json_array_size(entries_of(service)), 2);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_an_agent_has_to_be_allowed),
    cmocka_unit_test(test_a_port_on_one_node_does_not_displace_the_ingress_of_others),
    cmocka_unit_test(test_the_status_is_bounded),
};
UNIT_MAIN(tests)
