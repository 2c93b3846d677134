/* Which names an object gets, and what it is warned of. */
#include "json_text.h"

#include "base/mem.h"
#include "codec/json.h"
#include "extdns/request_plan.h"
#include "extdns/rrset.h"

#define PREFIX "external-dns.alpha.kubernetes.io/"
#define LONG_LABEL "a123456789b123456789c123456789d123456789e123456789f123456789g123"

struct example {
    const char *hosts, *annotations, *namespace, *type, *balancer;
    const char *names, *warning;
};

static json_t *plan(const struct example *e, json_t *warnings)
{
    json_auto_t *zones =
        jq("[{'spec': {'zone': 'test', 'domain': 'a.test', 'clusterName': 'k.a.test', "
           "'namespaceSelector': {'matchLabels': {'dns': 'yes'}}}}, {'spec': {'zone': 'sub.a.test'}}]");
    json_auto_t *namespaces = jq("{'shop': {'dns': 'yes'}}"), *sources = json_array();
    json_auto_t *service =
        jq("{'metadata': {'namespace': '%s', 'annotations': {'" PREFIX "hostname': '%s' %s}}, "
           "'spec': {'type': '%s'}, 'status': {'loadBalancer': {'ingress': [%s]}}}",
           e->namespace ?: "shop", e->hosts, e->annotations ?: "", e->type ?: "LoadBalancer",
           e->balancer ?: "{'ip': '10.0.0.1'}");
    json_array_append_new(sources, request_source_of_service(NULL, service));
    const struct request_world world = {json_array_get(zones, 0), zones, namespaces, sources};
    json_auto_t *published = jq("{'live.sub.a.test': 0, '200.a.test': 0}");
    json_t *requests = request_plan(&world, warnings);
    request_plan_cede(requests, &world, published);
    request_plan_limit(requests, published, warnings);
    return requests;
}

static void test_names_and_warnings(void **state)
{
    (void)state;
    static const struct example examples[] = {
        {"WWW.a.test., *.a.test,a.test", .names = "'*.a.test', 'a.test', 'www.a.test'"},
        {"b.test,aa.test,x.sub.a.test", .names = ""},
        {"live.sub.a.test", .names = "'live.sub.a.test'"},
        {"k.a.test", .warning = "reserved"},
        {"*.k.a.test,kk.a.test", .names = "'kk.a.test'", .warning = "reserved"},
        {"_katena.www.a.test,x.*.a.test," LONG_LABEL ".a.test", .warning = "not a valid host name"},
        {"a.test", .namespace = "other", .warning = "does not select"},
        {"a.test", .type = "NodePort", .warning = "LoadBalancer"},
        {"a.test", .balancer = "{'hostname': 'lb.test'}", .warning = "CNAME"},
        {"a.test", ", '" PREFIX "target': '10.0.0.9'", .warning = "not supported"},
        {"a.test", ", '" PREFIX "controller': 'other'", .names = ""},
        {"a.test", ", '" PREFIX "ttl': 'soon'", .names = "'a.test'", .warning = "from 1s to 24h"},
    };
    for (size_t i = 0; i < sizeof(examples) / sizeof(*examples); i++) {
        const struct example *e = &examples[i];
        json_auto_t *warnings = json_array(), *requests = plan(e, warnings);
        json_auto_t *names = set_sorted(requests), *wanted = jq("[%s]", e->names ?: "");
        const char *warning = json_str_or_empty(json_array_get(warnings, 0), "message");
        if (!json_equal(names, wanted) || (e->warning ? !strstr(warning, e->warning) : *warning != '\0'))
            fail_msg("example %zu has %zu names and the warning \"%s\"", i, json_array_size(names), warning);
    }
}

static void test_limits(void **state)
{
    (void)state;
    buf_auto struct buf hosts = BUF_INIT;
    for (int i = 0; i < 2 * NAMESPACE_NAMES_MAX; i++)
        buf_printf(&hosts, "%d.a.test,", i);
    json_auto_t *warnings = json_array(), *requests = plan(&(struct example){.hosts = hosts.data}, warnings);
    assert_int_equal(json_object_size(requests), NAMESPACE_NAMES_MAX);
    assert_int_equal(json_array_size(warnings), 1);
    assert_true(set_has(requests, "200.a.test"));

    json_object_clear(requests);
    for (int i = 0; i <= ZONE_NAMES_MAX; i++) {
        mem_auto char *name = mem_printf("%d.a.test", i);
        json_object_set_new(requests, name,
                            jq("[{'namespace': 'n%d', 'object': {}, 'addresses': {%s}}]", i,
                               i == 5 ? "" : "'10.0.0.1': true"));
    }
    json_auto_t *published = jq("{'1000.a.test': 0}");
    request_plan_limit(requests, published, warnings);
    assert_int_equal(json_object_size(requests), ZONE_NAMES_MAX);
    assert_false(set_has(requests, "5.a.test"));
    assert_int_equal(json_array_size(warnings), 2);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_names_and_warnings),
    cmocka_unit_test(test_limits),
};
UNIT_MAIN(tests)
