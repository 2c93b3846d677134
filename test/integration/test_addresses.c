/* What Services get over the real API, with the controllers: families, addresses, nodes as load balancers. */
#include "controllers_fixture.h"

#include "helpers/network.h"

static struct err refusal;

/* Of a Service in the namespace default; false, with the refusal noted. */
static bool make(const char *name, const char *spec)
{
    json_auto_t *service =
        jq("{'metadata':{'name':'%s'},'spec':{'ports':[{'port':80}],'selector':{'a':'b'}}}", name);
    json_object_update_new(json_at(service, "spec"), jq("{%s}", spec));
    return !client_create(c.client, &kube_services, "default", service, NULL, &refusal);
}

static bool change(const char *name, const char *spec)
{
    json_auto_t *body = jq("{'spec':{%s}}", spec);
    return !client_patch(c.client, &kube_services, NULL, "default", name, CLIENT_PATCH_MERGE, body, NULL,
                         &refusal);
}

#define assert_refused(call, text)           \
    do {                                     \
        assert_false(call);                  \
        if (!strstr(refusal.message, text))  \
            fail_msg("%s", refusal.message); \
    } while (0)

/* Whether the text of an object has a part, in which ' stands for ". */
static bool shows(const struct client_resource *resource, const char *name, const char *part)
{
    json_auto_t *object = get(resource, resource == &kube_services ? "default" : NULL, name);
    struct buf text buf_auto = BUF_INIT;
    json_dump_buf(&text, object ? object : json_null());
    for (char *at = text.data; (at = strchr(at, '"'));)
        *at = '\'';
    return strstr(buf_str(&text), part) != NULL;
}
#define has(name, part) shows(&kube_services, name, part)

static void test_one_family(void **state)
{
    (void)state;
    assert_refused(make("a", "'ipFamilies':['IPv6']"),
                   "spec.ipFamilies[0]: Invalid value: \"IPv6\": not configured");
    assert_refused(make("a", "'clusterIP':'fd00:43::5'"), "not configured on this cluster");
    assert_refused(make("a", "'ipFamilyPolicy':'RequireDualStack'"), "not configured for dual-stack");
    assert_true(make("a", "'ipFamilyPolicy':'PreferDualStack'") && has("a", "'ipFamilies':['IPv4']"));
}

static int open_with_both(void **state)
{
    api_service_cidr = "fd00:43::/112,10.43.0.0/29";
    int rc = cluster_open(state);
    api_service_cidr = API_SERVICE_CIDR;
    return rc;
}

static void test_both_families(void **state)
{
    (void)state;
    assert_true(has("kubernetes", "'clusterIPs':['fd00:43::1']"));
    assert_true(make("a", "'clusterIP':'FD00:43:0::5'") && has("a", "'clusterIPs':['fd00:43::5']"));
    assert_refused(change("a", "'ipFamilies':['IPv6','IPv4']"), "when multiple IP families are specified");
    assert_true(change("a", "'ipFamilyPolicy':'PreferDualStack','clusterIPs':['fd00:43::5','10.43.0.5']"));
    eventually(count(&kube_endpointslices, "default") == 3 &&
               shows(&kube_ipaddresses, "10.43.0.5", "'name':'a'"));
    assert_refused(make("b", "'clusterIP':'10.43.0.5'"), "already allocated");
    assert_refused(change("a", "'clusterIPs':['fd00:43::5','10.43.0.6']"), "may not change once set");
    assert_refused(change("a", "'clusterIPs':['fd00:43::5']"), "to release the secondary cluster IP");
    assert_refused(change("a", "'ipFamilies':['IPv4','IPv6']"), "expected an IPv4 value");
    assert_true(change("a", "'clusterIP':null,'clusterIPs':null,'ipFamilies':null") && has("a", "10.43.0.5"));
    assert_true(change("a", "'ipFamilyPolicy':'SingleStack'") && has("a", "'ipFamilies':['IPv6']"));
    eventually(count(&kube_endpointslices, "default") == 2 && !exists(&kube_ipaddresses, NULL, "10.43.0.5"));
    assert_true(make("b", "'clusterIP':'10.43.0.5','ipFamilyPolicy':'RequireDualStack'"));
    assert_true(has("b", "'clusterIPs':['10.43.0.5','fd00:43::") && has("b", "'ipFamilies':['IPv4','IPv6']"));
}

static void test_further_networks(void **state)
{
    (void)state;
    static const char four[] = "'ipFamilies':['IPv4']";
    create(&kube_ipaddresses, NULL,
           jq("{'metadata':{'name':'10.43.0.3'},'spec':{'parentRef':{'resource':'things','name':'x'}}}"));
    assert_refused(make("x", "'clusterIP':'10.43.0.3'"), "already allocated");
    assert_refused(make("x", "'clusterIP':'10.43.0.7'"), "not in the valid range");
    for (char name[] = "a"; *name <= 'e'; ++*name)
        assert_true(make(name, four));
    assert_refused(make("x", four), "range is full");
    create(&kube_servicecidrs, NULL, jq("{'metadata':{'name':'more'},'spec':{'cidrs':['10.44.0.0/24']}}"));
    assert_true(make("x", "'clusterIP':'10.44.0.9'") && make("y", four) && has("y", "'10.44.0."));
    eventually(shows(&kube_servicecidrs, "more", "'True'"));
    assert_int_equal(client_delete(c.client, &kube_servicecidrs, NULL, "more", NULL, &refusal), 0);
    eventually(shows(&kube_servicecidrs, "more", "Terminating"));
    assert_refused(make("z", four), "range is full");
    assert_int_equal(client_delete(c.client, &kube_services, "default", "x", NULL, &refusal), 0);
    assert_true(change("y", "'type':'ExternalName','externalName':'example.org'"));
    eventually(!exists(&kube_servicecidrs, NULL, "more") && count(&kube_ipaddresses, NULL) == 7);
}

#define BALANCED "'type':'LoadBalancer'"

static int open_with_patience(void **state)
{
    silent_node_lives_us = 100 * TIMEOUT_US;
    return cluster_open(state);
}

static void add_balancer(const char *name, const char *ip)
{
    create(
        &kube_nodes, NULL,
        jq("{'metadata':{'name':'%s','annotations':{'katena.io/load-balancer':'api=6443',"
           "'katena.io/ingress-ports':'443'}},'status':{'addresses':[{'type':'InternalIP','address':'%s'}],"
           "'allocatable':{'pods':'9'},'conditions':[{'type':'Ready','status':'True'}]}}",
           name, ip));
}

static void test_nodes_balance(void **state)
{
    (void)state;
    add_balancer("x", "192.0.2.1");
    add_balancer("y", "192.0.2.2");
    assert_true(make("classy", BALANCED
                     ",'loadBalancerClass':'example.org/other','allocateLoadBalancerNodePorts':false"));
    assert_true(make("a", BALANCED ",'ports':[{'port':6443}]") && make("b", BALANCED));
    eventually(has("b", "192.0.2.1") && has("b", "192.0.2.2") && has("a", "taken by katena itself (api)"));
    assert_true(change("a", "'ports':[{'port':443}]"));
    eventually(has("a", "taken by katena itself (ingress)"));
    assert_true(change("a", "'ports':[{'port':80}]")); /* though it is the older one */
    eventually(has_event("PortTaken", "port 80/TCP of node x is taken by the Service default/b"));
    assert_true(change("b", "'loadBalancerIP':'::FFFF:192.0.2.2'"));
    eventually(has("a", "'ip':'192.0.2.1'") && !has("b", "192.0.2.1"));
    assert_true(change("b", "'type':'ClusterIP'"));
    eventually(has("a", "192.0.2.2") && !has("b", "'ingress'"));
    patch(&kube_nodes, NULL, NULL, "y",
          jq("{'metadata':{'labels':{'svccontroller.k3s.cattle.io/enablelb':'true'}}}"));
    eventually(!has("a", "192.0.2.1"));
    assert_true(change("a", "'externalTrafficPolicy':'Local','healthCheckNodePort':32767,'ports':[{'port':80,"
                            "'nodePort':32766}]"));
    eventually(has("a", "NoEndpoints") && !has("a", "192.0.2.2"));
    create(&kube_endpointslices, "default",
           jq("{'metadata':{'name':'own','labels':{'kubernetes.io/service-name':'a'}},"
              "'addressType':'IPv4','endpoints':[{'addresses':['10.42.0.2'],'nodeName':'y'}]}"));
    eventually(has("a", "192.0.2.2"));
    assert_refused(make("d", BALANCED ",'externalTrafficPolicy':'Local','healthCheckNodePort':32767"),
                   "already allocated");
    create(&kube_pods, "default",
           jq("{'metadata':{'name':'p'},'spec':{'nodeName':'y',"
              "'containers':[{'name':'c','image':'i','ports':[{'containerPort':1,'hostPort':80}]}]}}"));
    eventually(has("a", "taken by the pod default/p"));
    patch(&kube_services, "status", "default", "a",
          jq("{'status':{'loadBalancer':{'ingress':[{'ip':'198.51.100.1'}]}}}"));
    eventually(!has("a", "'type':'" NETWORK_BALANCED));
    assert_true(has("a", "198.51.100.1"));
    assert_false(has("classy", "192.0.2") || has("classy", "'nodePort'"));
}

static const struct CMUnitTest tests[] = {
    CLUSTER_TEST(test_one_family),
    cmocka_unit_test_setup_teardown(test_both_families, open_with_both, cluster_close),
    cmocka_unit_test_setup_teardown(test_further_networks, open_with_both, cluster_close),
    cmocka_unit_test_setup_teardown(test_nodes_balance, open_with_patience, cluster_close),
};
UNIT_MAIN(tests)
