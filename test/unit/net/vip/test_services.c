/* Which addresses of Services a node takes part in the elections for. */
#include "json_text.h"

#include "helpers/network.h"
#include "vip/vip_services.h"

static void note(struct vip_services *s, vip_services_note *fn, json_t *object, bool gone)
{
    assert_true(fn(s, object, gone));
    assert_false(fn(s, object, gone));
    json_decref(object);
}

static json_t *service(const char *name, const char *address, const char *policy)
{
    return jq("{'metadata':{'namespace':'t','name':'%s'},'spec':{'externalTrafficPolicy':'%s'},'status':{"
              "'conditions':[{'type':'%s'}],'loadBalancer':{'ingress':[{'ip':'%s'}]}}}",
              name, policy, ADDRESS_POOL_CONDITION, address);
}

static void assert_addresses(const struct vip_services *s, const char *wanted)
{
    json_auto_t *addresses = vip_services_addresses(s), *expected = jq("%s", wanted);
    assert_true(json_equal(addresses, expected));
}

static void test_addresses(void **state)
{
    struct vip_services s = {
        .node_name = "barn", .pools.count = 1, .reserved = jq("{'192.0.2.17':'a node'}")};
    (void)state;
    assert_true(address_range_parse(&s.pools.ranges[0], "192.0.2.16/28"));
    note(&s, vip_services_service, service("outside", "192.0.2.1", "Cluster"), false);
    note(&s, vip_services_service, service("node", "192.0.2.17", "Cluster"), false);
    note(&s, vip_services_service, service("local", "192.0.2.18", "Local"), false);
    note(&s, vip_services_service, service("sharing", "192.0.2.18", "Cluster"), false);
    note(&s, vip_services_service, service("plain", "192.0.2.19", "Cluster"), false);
    assert_addresses(&s, "{'192.0.2.18':false,'192.0.2.19':true}");
    note(&s, vip_services_slice,
         jq("{'metadata':{'namespace':'t','name':'x','labels':{'kubernetes.io/service-name':'local'}},"
            "'endpoints':[{'nodeName':'shed'},{'nodeName':'barn'}]}"),
         false);
    assert_addresses(&s, "{'192.0.2.18':true,'192.0.2.19':true}");
    note(&s, vip_services_service, service("plain", "192.0.2.19", "Cluster"), true);
    note(&s, vip_services_own_node, jq("{'metadata':{'labels':{'%s':''}}}", NETWORK_EXCLUDE_BALANCERS),
         false);
    assert_addresses(&s, "{'192.0.2.18':false}");
    vip_services_free(&s);
}

static const struct CMUnitTest tests[] = {cmocka_unit_test(test_addresses)};
UNIT_MAIN(tests)
