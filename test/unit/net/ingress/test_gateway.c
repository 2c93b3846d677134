/* The plan for Gateways and routes, and their statuses. long/gateway-conformance checks the API's own cases.
 */
#include "world.h"

#include "ingress/gateway/hostname.h"
#include "ingress/gateway/service.h"
#include "ingress/gateway/status.h"

#define HTTP "{'name':'http','port':80,'protocol':'HTTP'}"
#define HTTPS(hostname, secret)                                           \
    "{'name':'https','port':443,'protocol':'HTTPS','hostname':'" hostname \
    "','tls':{'certificateRefs':[" secret "]}}"
#define TO_WEB "'backendRefs':[{'name':'web','port':80}]"
#define NOW_US INT64_C(1800000000000000)

static void put_gateway(const char *namespace, const char *name, int year, const char *listeners,
                        const char *more)
{
    put(INGRESS_GATEWAY_CLASSES,
        jq("{'metadata':{'name':'katena'},'spec':{'controllerName':'katena.io/gateway'}}"));
    put(INGRESS_GATEWAYS, jq("{'metadata':{'namespace':'%s','name':'%s','uid':'%s','creationTimestamp':'%d'},"
                             "'spec':{'gatewayClassName':'katena','listeners':[%s]%s}}",
                             namespace, name, name, year, listeners, more));
}

static void put_route(const char *name, const char *hostnames, const char *rules)
{
    put(INGRESS_HTTP_ROUTES, jq("{'metadata':{'namespace':'n','name':'%s','generation':3},"
                                "'spec':{'parentRefs':[{'name':'g'}],'hostnames':[%s],'rules':[%s]}}",
                                name, hostnames, rules));
}

static void put_node(const char *name, const char *version, const char *annotations)
{
    put(INGRESS_NODES, jq("{'metadata':{'name':'%s','annotations':{%s}},'status':{'nodeInfo':{'"
                          "kubeletVersion':'v1.35.0+katena-%s'},"
                          "'addresses':[{'type':'InternalIP','address':'10.0.0.%c'}],'conditions':[{'type':'"
                          "Ready','status':'True'}]}}",
                          name, annotations, version, *name));
}

static const struct gateway_listener *listener(size_t gateway, size_t index)
{
    assert_true(gateway < plan.gateway.count && index < plan.gateway.gateways[gateway].listener_count);
    return &plan.gateway.gateways[gateway].listeners[index];
}

/* Its conditions as "Accepted/REASON", with "!" before those that do not hold. */
static void assert_conditions(const json_t *owner, const char *wanted)
{
    buf_auto struct buf text = BUF_INIT;
    const json_t *condition;
    size_t i;
    json_array_foreach(json_at(owner, "conditions"), i, condition)
        buf_printf(&text, "%s%s%s/%s", i ? " " : "", strcmp(json_str(condition, "status"), "True") ? "!" : "",
                   json_str(condition, "type"), json_str(condition, "reason"));
    assert_string_equal(buf_str(&text), wanted);
}

static const json_t *parent_of(const char *route)
{
    return json_array_get(json_object_get(plan.gateway.parents[0], route), 0);
}

static void test_hostnames_widen_label_by_label(void **state)
{
    char name[HOSTNAME_MAX + 1] = "a.b.c";
    buf_auto struct buf all = BUF_INIT;
    (void)state;
    while (hostname_widen(name))
        buf_printf(&all, "<%s>", name);
    assert_string_equal(all.data, "<*.b.c><*.c><>");
    assert_true(hostname_covers("*.c", "a.b.c") && hostname_covers("*.c", "*.b.c") &&
                hostname_covers("", "c"));
    assert_false(hostname_covers("*.c", "c") || hostname_covers("*.c", "abc") ||
                 hostname_covers("a.c", "*.c"));
    assert_false(hostname_is_valid("a b") || hostname_is_valid("*") || hostname_is_valid("a.*.c"));
}

static void test_paths_go_into_the_map_and_other_matches_are_ranked(void **state)
{
    (void)state;
    put_gateway("n", "g", 1, HTTP, "");
    put_route("any", "", "{" TO_WEB "}");
    put_route("shop", "'a.shop'",
              "{'matches':[{'path':{'value':'/a'}},{'path':{'value':'/"
              "a'},'method':'POST'},{'method':'GET'}]," TO_WEB "}");
    assert_json(plan.gateway.hosts, "{':80':'1:/1/','a.shop:80':'1:/2/1/'}");
    assert_string_equal(backend_of("gateway:1/"), "n_web_80_http");
    assert_int_equal(json_int_or(0, plan.routes, "gateway:2/a/", "rank"), 2);
    assert_int_equal(json_int_or(0, plan.routes, "gateway:1/", "rank"), 4);
    assert_int_equal(json_array_size(plan.conditions), 2);
    assert_int_equal(json_int_or(0, json_array_get(plan.conditions, 0), "rank"), 1);
    assert_int_equal(json_int_or(0, json_array_get(plan.conditions, 1), "rank"), 3);
    assert_int_equal(listener(0, 0)->attached_routes, 2);
    assert_false(plan.has_ingress_routes);
}

static void test_what_is_not_supported_blocks_its_rule(void **state)
{
    static const char *const members[] = {
        "'filters':[{'type':'ExtensionRef'}]," TO_WEB, "'retry':{}," TO_WEB,
        "'sessionPersistence':{}," TO_WEB,
        "'backendRefs':[{'name':'web','port':80,'filters':[{'type':'RequestMirror'}]}]",
        "'filters':[{'type':'RequestHeaderModifier','requestHeaderModifier':{'remove':['Content-Length']}}]"
        "," TO_WEB};
    (void)state;
    put_gateway("n", "g", 1, HTTP, "");
    for (size_t i = 0; i < sizeof(members) / sizeof(*members); i++) {
        mem_auto char *alone = mem_printf("{'matches':[{'path':{'value':'/a'}}],%s}", members[i]);
        mem_auto char *both = mem_printf("%s,{" TO_WEB "}", alone);
        put_route("r", "", both);
        assert_conditions(parent_of("n/r"),
                          "Accepted/Accepted ResolvedRefs/ResolvedRefs PartiallyInvalid/UnsupportedValue");
        put_route("r", "", alone);
        assert_conditions(parent_of("n/r"), "!Accepted/UnsupportedValue ResolvedRefs/ResolvedRefs");
        assert_string_equal(backend_of("gateway:1/a/"), ROUTING_INVALID);
        assert_true(json_bool_at(plan.routes, "gateway:1/a/", "guarded"));
    }
}

static void test_tls_settings_are_never_ignored(void **state)
{
    (void)state;
    put_secret("n", "s", 10, "'a.shop'");
    put_gateway("n", "g", 1, HTTP "," HTTPS("a.shop", "{'name':'s'}"),
                ",'tls':{'frontend':{'default':{'validation':{}}}}");
    assert_int_equal(listener(0, 0)->socket, 80);
    assert_int_equal(listener(0, 1)->socket, 0);
    assert_string_equal(listener(0, 1)->refused.reason, "UnsupportedValue");
    put_route("r", "", "{" TO_WEB "}");
    put(INGRESS_TLS_POLICIES, jq("{'metadata':{'namespace':'n','name':'p'},'spec':{'targetRefs':[{'kind':'"
                                 "Service','name':'web','sectionName':'http'}]}}"));
    assert_conditions(parent_of("n/r"), "Accepted/Accepted !ResolvedRefs/UnsupportedProtocol");
    assert_string_equal(backend_of("gateway:1/"), ROUTING_INVALID);
}

static void test_a_secret_of_another_namespace_is_read_only_with_a_grant(void **state)
{
    static const char grant[] =
        "{'metadata':{'namespace':'o','name':'g'},'spec':{'from':[{'group':'" GATEWAY_GROUP
        "','kind':'%s','namespace':'n'}],'to':[{'group':'','kind':'Secret'}]}}";
    (void)state;
    put_secret("o", "s", 10, "'a.shop'");
    put_gateway("n", "g", 1, HTTPS("a.shop", "{'name':'s','namespace':'o'}"), "");
    put(INGRESS_GRANTS, jq(grant, "HTTPRoute"));
    assert_string_equal(listener(0, 0)->unresolved.reason, "RefNotPermitted");
    assert_null(json_at(plan.used, "o/s"));
    put(INGRESS_GRANTS, jq(grant, "Gateway"));
    assert_certificates("0.pem a.shop\n");
}

static void test_a_gateway_takes_nothing_from_an_ingress(void **state)
{
    (void)state;
    put_secret("n", "own", 10, "'a.shop'");
    put_secret("o", "s", 20, "'a.shop','*.shop'");
    put_ingress("i", 2, "", "'tls':[{'secretName':'own'}]");
    put_gateway("o", "g", 1,
                HTTPS("*.shop", "{'name':'s'}") ",{'name':'t','port':443,'protocol':'TLS',"
                                                "'hostname':'a.shop','tls':{'mode':'Passthrough'}}",
                "");
    put(INGRESS_TLS_ROUTES,
        jq("{'metadata':{'namespace':'o','name':'t'},'spec':{'parentRefs':[{'name':'g'}],'rules':[{}]}}"));
    assert_certificates("0.pem a.shop\n1.pem *.shop !a.shop\n");
    assert_json(plan.server_names, "{'*.shop:443':'terminate','a.shop:443':'terminate'}");

    world.exclusive_hosts = true;
    put_gateway("o", "g", 1, HTTP, "");
    assert_string_equal(listener(0, 0)->refused.reason, "PortUnavailable");
    assert_json(plan.sockets, "{}");
}

static void test_with_a_pool_a_gateway_is_served_at_the_node_ports_of_its_service(void **state)
{
    (void)state;
    put(INGRESS_POOLS, jq("{'metadata':{'namespace':'kube-system','name':'katena-addresses'},"
                          "'data':{'a':'load-balancer-pool: 10.0.0.100-10.0.0.110\\n'}}"));
    put_gateway("n", "g", 1, HTTP, "");
    put_gateway("n", "h", 2, HTTP, "");
    json_auto_t *wanted = gateway_service(&plan.gateway.gateways[0]);
    assert_int_equal(listener(0, 0)->socket, 0);
    for (size_t i = 0; i < 2; i++) { /* the same node port, as after a partition */
        json_t *service = gateway_service(&plan.gateway.gateways[i]);
        json_set_int(json_array_get(json_at(service, "spec", "ports"), 0), "nodePort", 30001);
        json_object_set_new(json_at(service, "spec"), "ipFamilies", jq("['IPv4']"));
        put(INGRESS_SERVICES, service);
    }
    assert_true(gateway_service_is_current(plan.gateway.gateways[0].service, wanted));
    assert_int_equal(listener(0, 0)->socket, 30001);
    assert_int_equal(listener(1, 0)->socket, 0);

    put_node("1", "0.10.0", "'katena.io/gateway-ports':'80,30001'");
    put_node("2", "0.9.0", "'katena.io/gateway-ports':'3000'");
    put_node("3", "0.8.0", "'katena.io/gateway-ports':'30001'");
    put_node("4", "0.9.0", "'katena.io/gateway-ports':'30001','katena.io/agent-key':'00'");
    json_auto_t *slices = gateway_slices(&world, &plan.gateway.gateways[0]);
    assert_json(json_at(json_array_get(slices, 0), "endpoints"),
                "[{'addresses':['10.0.0.1'],'conditions':{'ready':true},'nodeName':'1'}]");

    put_gateway("n", "g", 1, HTTP, ",'addresses':[{'value':'10.0.0.1'}]");
    assert_int_equal(listener(0, 0)->socket, 80);
    assert_null(gateway_service(&plan.gateway.gateways[0]));
}

static void test_a_status_is_written_once(void **state)
{
    (void)state;
    put_gateway("n", "g", 1, HTTP, "");
    put_route("r", "", "{" TO_WEB "}");
    json_t *object = json_at(world.objects[INGRESS_GATEWAYS], "n/g"),
           *route = json_at(world.objects[INGRESS_HTTP_ROUTES], "n/r");
    json_object_set_new(object, "status", gateway_status(&world, plan.gateway.gateways, NULL, NOW_US));
    assert_conditions(json_at(object, "status"), "Accepted/Accepted !Programmed/Pending");
    assert_null(gateway_status(&world, plan.gateway.gateways, NULL, 2 * NOW_US));
    put_node("1", "0.9.0", "'katena.io/gateway-ports':'80'");
    json_auto_t *status = gateway_status(&world, plan.gateway.gateways, NULL, NOW_US);
    assert_conditions(status, "Accepted/Accepted Programmed/Programmed");
    assert_json(json_at(status, "addresses"), "[{'type':'IPAddress','value':'10.0.0.1'}]");

    const json_t *parents = json_at(plan.gateway.parents[0], "n/r");
    json_object_set_new(route, "status",
                        jq("{'parents':[{'controllerName':'other','parentRef':{'name':'g'}}]}"));
    json_object_set_new(route, "status", gateway_route_status(route, parents, NOW_US));
    assert_int_equal(json_array_size(json_at(route, "status", "parents")), 2);
    assert_null(gateway_route_status(route, parents, 2 * NOW_US));
    json_auto_t *without = gateway_route_status(route, NULL, NOW_US);
    assert_json(without, "{'parents':[{'controllerName':'other','parentRef':{'name':'g'}}]}");
}

static void test_the_routes_of_a_namespace_are_limited(void **state)
{
    buf_auto struct buf matches = BUF_INIT, hostnames = BUF_INIT;
    (void)state;
    for (int i = 0; i < 64; i++)
        buf_printf(&matches, "%s{'headers':[{'name':'a','value':'%d'}]}", i ? "," : "", i);
    for (int i = 0; i < 16; i++)
        buf_printf(&hostnames, "%s'h%d'", i ? "," : "", i);
    mem_auto char *rule = mem_printf("{'matches':[%s]," TO_WEB "}", matches.data);
    put_gateway("n", "g", 1, HTTP, "");
    put_route("a", hostnames.data, rule);
    put_route("b", hostnames.data, rule);
    assert_conditions(parent_of("n/a"), "Accepted/Accepted ResolvedRefs/ResolvedRefs");
    assert_conditions(parent_of("n/b"), "!Accepted/TooLarge ResolvedRefs/ResolvedRefs");
    assert_int_equal(json_array_size(plan.conditions), 64 * 16);
    assert_string_equal(backend_of("gateway:1/"), INGRESS_UNAVAILABLE);
}

/* Its hostnames at the first listener fit, and those at the second do not. */
static void test_a_tls_route_that_is_too_large_gets_no_hostname(void **state)
{
    buf_auto struct buf hostnames = BUF_INIT;
    (void)state;
    for (int i = 0; i < 20000; i++)
        buf_printf(&hostnames, ",'n%d.b'", i);
    put_gateway("n", "g", 1,
                "{'name':'a','port':443,'protocol':'TLS','hostname':'*.a','tls':{'mode':'Passthrough'}},"
                "{'name':'b','port':443,'protocol':'TLS','hostname':'*.b','tls':{'mode':'Passthrough'}}",
                "");
    for (int large = 0; large <= 1; large++) {
        put(INGRESS_TLS_ROUTES,
            jq("{'metadata':{'namespace':'n','name':'t'},'spec':{'parentRefs':[{'name':'g'}],"
               "'hostnames':['one.a'%s],'rules':[{" TO_WEB "}]}}",
               large ? hostnames.data : ""));
        assert_int_equal(listener(0, 0)->attached_routes, !large);
        assert_int_equal(json_object_size(listener(0, 0)->groups), !large);
    }
}

static void test_a_listener_without_its_certificate_keeps_its_host(void **state)
{
    (void)state;
    put_secret("n", "s", 10, "'*.shop'");
    put_gateway("n", "g", 1, HTTPS("a.shop", "{'name':'missing'}") "," HTTPS("*.shop", "{'name':'s'}"), "");
    put_route("r", "", "{" TO_WEB "}");
    assert_json(plan.gateway.hosts, "{'a.shop:443':'1:/','*.shop:443':'2:/1/'}");
}

static void test_a_mistake_does_not_cost_a_gateway_its_service(void **state)
{
    static const char high[] = "{'name':'a','port':8080,'protocol':'HTTP'}";
    (void)state;
    put_gateway("n", "g", 1, high, "");
    json_t *service = gateway_service(plan.gateway.gateways);
    json_set_int(json_array_get(json_at(service, "spec", "ports"), 0), "nodePort", 30001);
    put(INGRESS_SERVICES, service);
    put_gateway("n", "g", 1, high, ",'infrastructure':{'parametersRef':{}}");
    json_auto_t *wanted = gateway_service(plan.gateway.gateways);
    assert_true(wanted && gateway_service_is_current(service, wanted));
    assert_false(gateway_class_is_certain(plan.gateway.gateways->object, service, NULL));
}

static void test_ports_are_counted_before_they_are_given(void **state)
{
    buf_auto struct buf listeners = BUF_INIT;
    (void)state;
    for (int i = 1; i <= 64; i++)
        buf_printf(&listeners, "%s{'name':'l%d','port':%d,'protocol':'HTTP'}", i > 1 ? "," : "", i, 1000 + i);
    put_gateway("n", "g", 1, listeners.data, "");
    put_gateway("n", "h", 2, "{'name':'a','port':8080,'protocol':'HTTP'}", "");
    assert_null(listener(0, 63)->refused.reason);
    assert_string_equal(listener(1, 0)->refused.reason, "PortUnavailable");
    assert_null(gateway_service(&plan.gateway.gateways[1]));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_hostnames_widen_label_by_label),
    CASE(test_paths_go_into_the_map_and_other_matches_are_ranked),
    CASE(test_what_is_not_supported_blocks_its_rule),
    CASE(test_tls_settings_are_never_ignored),
    CASE(test_a_secret_of_another_namespace_is_read_only_with_a_grant),
    CASE(test_a_tls_route_that_is_too_large_gets_no_hostname),
    CASE(test_a_gateway_takes_nothing_from_an_ingress),
    CASE(test_with_a_pool_a_gateway_is_served_at_the_node_ports_of_its_service),
    CASE(test_a_status_is_written_once),
    CASE(test_the_routes_of_a_namespace_are_limited),
    CASE(test_a_listener_without_its_certificate_keeps_its_host),
    CASE(test_a_mistake_does_not_cost_a_gateway_its_service),
    CASE(test_ports_are_counted_before_they_are_given),
};
UNIT_MAIN(tests)
