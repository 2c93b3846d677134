/* Which Service gets which address of the pools. */
#include "json_text.h"

#include "client/kube.h"
#include "codec/json.h"
#include "controller/network/service_pool_plan.h"
#include "helpers/address_pool.h"
#include "helpers/network.h"

static json_t *services, *nodes, *api_slices, *addresses;

static void set_pools(const char *lines)
{
    json_decref(addresses);
    addresses = json_pack("{s{ss ss}}", "data", "a", "vip: 192.0.2.10\n", "b", lines);
}

static int begin(void **state)
{
    (void)state;
    services = json_array();
    nodes = jq(
        "[{'metadata':{'name':'n','annotations':{'%s':'api=6443'}},'status':{'conditions':[{'type':'Ready',"
        "'status':'True'}],'addresses':[{'type':'InternalIP','address':'192.0.2.11'}]}}]",
        NETWORK_BALANCER);
    api_slices = jq("[{'endpoints':[{'addresses':['192.0.2.12']}]}]");
    addresses = NULL;
    set_pools("load-balancer-pool: 192.0.2.10-192.0.2.15\nload-balancer-pool: six=2001:db8::/64\n");
    return 0;
}

static int end(void **state)
{
    (void)state;
    json_decref(services);
    json_decref(nodes);
    json_decref(api_slices);
    json_decref(addresses);
    return 0;
}

/* Younger than all before it. spec overrides the defaults. */
static json_t *add(const char *namespace, const char *annotations, const char *spec)
{
    size_t n = json_array_size(services);
    json_t *service =
        jq("{'metadata':{'namespace':'%s','name':'s%zu','creationTimestamp':'%04zu','annotations':{%s}},"
           "'status':{},'spec':{'type':'LoadBalancer','clusterIP':'10.43.0.9','clusterIPs':['10.43.0.9'],"
           "'ipFamilies':['IPv4'],'ports':[{'port':80,'protocol':'TCP'}]}}",
           namespace, n, n, annotations);
    json_object_update_new(json_at(service, "spec"), jq("{%s}", spec));
    json_array_append_new(services, service);
    return service;
}

/* Writes the statuses. A second plan changes nothing. */
static void plan(void)
{
    const struct service_lb_view view = {services, nodes, .addresses = addresses, .api_slices = api_slices};
    json_auto_t *changed = service_lb_plan(&view);
    json_t *planned, *service;
    size_t i, k;
    json_array_foreach(changed, i, planned) json_array_foreach(services, k, service)
    {
        if (!strcmp(kube_name(planned), kube_name(service)))
            json_object_set(service, "status", json_at(planned, "status"));
    }
    json_auto_t *again = service_lb_plan(&view);
    assert_int_equal(json_array_size(again), 0);
}

static const char *address(const json_t *service, size_t index)
{
    return json_str_or_empty(json_array_get(json_at(service, "status", "loadBalancer", "ingress"), index),
                             "ip");
}

static void assert_refused(const json_t *service, const char *part)
{
    const char *message = json_str_or_empty(kube_condition(service, ADDRESS_POOL_CONDITION), "message");
    assert_string_equal(address(service, 0), "");
    assert_string_equal(kube_condition_status(service, ADDRESS_POOL_CONDITION), "False");
    if (!strstr(message, part))
        fail_msg("\"%s\" lacks \"%s\"", message, part);
}

static void test_ranges(void **state)
{
    static const char *const invalid[] = {"",
                                          "192.0.2.9-192.0.2.8",
                                          "192.0.2.1-2001:db8::1",
                                          "192.0.2.1-9",
                                          "0.0.0.0/0",
                                          "127.0.0.0/24",
                                          "fe80::/64",
                                          "=192.0.2.1",
                                          "A=192.0.2.1",
                                          "a=",
                                          "192.0.2.0/24-192.0.3.1"};
    struct address_range range;
    char text[IP_TEXT_MAX];
    (void)state;
    for (size_t i = 0; i < sizeof(invalid) / sizeof(*invalid); i++)
        assert_false(address_range_parse(&range, invalid[i]));
    assert_true(address_range_parse(&range, "first-pool=192.0.2.240/29"));
    assert_string_equal(range.pool, "first-pool");
    assert_string_equal(ip_print(text, &range.last), "192.0.2.247");
    assert_true(address_range_parse(&range, "2001:db8::7"));
    assert_string_equal(range.pool, "default");
    assert_string_equal(ip_print(text, &range.last), "2001:db8::7");
}

static void test_requests_come_first_and_addresses_are_kept(void **state)
{
    (void)state;
    json_t *any = add("t", "", ""), *asks = add("t", "", "'loadBalancerIP':'192.0.2.13'");
    plan();
    assert_string_equal(address(asks, 0), "192.0.2.13");
    assert_string_equal(address(any, 0), "192.0.2.14");
    json_t *thief = add("u", "'metallb.universe.tf/loadBalancerIPs':'192.0.2.14'", "");
    json_set_str(json_at(thief, "metadata"), "creationTimestamp", "");
    json_set_int(json_array_get(json_at(any, "spec", "ports"), 0), "port", 81);
    json_t *last = add("t", "", ""), *none = add("t", "", "");
    plan();
    assert_string_equal(address(any, 0), "192.0.2.14");
    assert_refused(thief, "192.0.2.14 is in use in another namespace");
    assert_string_equal(address(last, 0), "192.0.2.15");
    assert_refused(none, "no IPv4 address of the pool is free");
    json_set_str(json_at(asks, "spec"), "type", "ClusterIP");
    plan();
    assert_string_equal(address(asks, 0), "");
    assert_null(kube_condition(asks, ADDRESS_POOL_CONDITION));
    assert_string_equal(address(none, 0), "192.0.2.13");
}

static void test_what_cannot_be_asked_for(void **state)
{
    static const struct {
        const char *annotations, *spec, *why;
    } cases[] = {
        {"", "'loadBalancerIP':'192.0.2.254'", "not in any pool"},
        {"", "'loadBalancerIP':'::ffff:192.0.2.10'", "virtual IP"},
        {"'metallb.io/loadBalancerIPs':'192.0.2.11'", "", "address of a node"},
        {"'metallb.io/loadBalancerIPs':' 192.0.2.12'", "", "address of a node"},
        {"'metallb.io/loadBalancerIPs':'192.0.2.13,192.0.2.14'", "", "one of each IP family"},
        {"'metallb.io/loadBalancerIPs':'many'", "", "one IP address"},
        {"'metallb.io/loadBalancerIPs':'2001:db8::5'", "", "does not have that IP family"},
        {"'metallb.io/loadBalancerIPs':'192.0.2.13'", "'loadBalancerIP':'192.0.2.13'", "remove one"},
        {"'metallb.io/address-pool':'other'", "", "names no pool"},
        {"'metallb.io/address-pool':'six'", "'loadBalancerIP':'192.0.2.13'", "not in the requested pool"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        json_t *service = add("t", cases[i].annotations, cases[i].spec);
        plan();
        assert_refused(service, cases[i].why);
    }
}

static void test_sharing(void **state)
{
    static const char key[] = "'metallb.io/allow-shared-ip':'dns'";
    (void)state;
    add("t", key, "'loadBalancerIP':'192.0.2.15'");
    json_t *udp = add("t", key, "'ports':[{'port':80,'protocol':'UDP'}]");
    json_t *same_port = add("t", key, "'loadBalancerIP':'192.0.2.15'");
    json_t *no_key = add("t", "", "'loadBalancerIP':'192.0.2.15','ports':[{'port':1}]");
    json_t *tenant = add("u", key, "'loadBalancerIP':'192.0.2.15','ports':[{'port':2}]");
    json_t *local = add("t", key,
                        "'loadBalancerIP':'192.0.2.15','ports':[{'port':3}],"
                        "'externalTrafficPolicy':'Local','selector':{'app':'other'}");
    plan();
    assert_string_equal(address(udp, 0), "192.0.2.15");
    assert_refused(same_port, "same ports");
    assert_refused(no_key, "allow-shared-ip");
    assert_refused(tenant, "another namespace");
    assert_refused(local, "another selector");
}

static void test_families_and_the_limit(void **state)
{
    static const char six[] = "'ipFamilies':['IPv6'],'clusterIPs':['fd00:43::9']";
    (void)state;
    json_t *both = add("t", "", "'ipFamilies':['IPv6','IPv4'],'clusterIPs':['fd00:43::9','10.43.0.9']"),
           *last = NULL;
    for (int i = 1; i < ADDRESS_POOL_ASSIGNED_MAX; i++)
        last = add("t", "", six);
    plan();
    assert_string_equal(address(both, 0), "2001:db8::1");
    assert_string_equal(address(both, 1), "192.0.2.13");
    assert_refused(last, "the limit");
}

static void test_after_a_heal_the_older_service_keeps_the_address(void **state)
{
    (void)state;
    json_t *older = add("t", "", "");
    plan();
    json_t *younger = add("u", "", "");
    json_object_set_new(younger, "status", json_deep_copy(json_at(older, "status")));
    plan();
    assert_string_equal(address(older, 0), "192.0.2.13");
    assert_string_equal(address(younger, 0), "192.0.2.14");
}

static void test_beside_the_nodes_and_other_load_balancers(void **state)
{
    (void)state;
    json_t *on_node = add("t", "", "'loadBalancerIP':'192.0.2.11'"),
           *classed = add("t", "", "'loadBalancerClass':'x/y'");
    json_t *foreign = add("t", "", ""), *plain = add("t", "", "'ports':[{'port':81}]");
    json_object_set_new(foreign, "status", jq("{'loadBalancer':{'ingress':[{'ip':'192.0.2.13'}]}}"));
    plan();
    assert_string_equal(kube_condition_status(on_node, NETWORK_BALANCED), "True");
    assert_string_equal(address(classed, 0), "");
    assert_string_equal(address(foreign, 0), "192.0.2.13");
    assert_null(kube_condition(foreign, ADDRESS_POOL_CONDITION));
    assert_string_equal(address(plain, 0), "192.0.2.14");
    set_pools("");
    plan();
    assert_string_equal(address(plain, 0), "192.0.2.11");
    assert_null(kube_condition(plain, ADDRESS_POOL_CONDITION));
    set_pools("load-balancer-pool: 192.0.2.255-192.0.3.1");
    plan();
    assert_string_equal(address(plain, 0), "192.0.3.1");
    assert_null(kube_condition(plain, NETWORK_BALANCED));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_ranges),
    cmocka_unit_test_setup_teardown(test_requests_come_first_and_addresses_are_kept, begin, end),
    cmocka_unit_test_setup_teardown(test_what_cannot_be_asked_for, begin, end),
    cmocka_unit_test_setup_teardown(test_sharing, begin, end),
    cmocka_unit_test_setup_teardown(test_families_and_the_limit, begin, end),
    cmocka_unit_test_setup_teardown(test_after_a_heal_the_older_service_keeps_the_address, begin, end),
    cmocka_unit_test_setup_teardown(test_beside_the_nodes_and_other_load_balancers, begin, end),
};
UNIT_MAIN(tests)
