/* wireguard_plan: which nodes become peers, and with what. */
#include "unit.h"

#include "codec/json.h"
#include "helpers/network.h"
#include "proxy/wireguard.h"

#define KEY_OF(digits) digits digits digits digits digits digits digits digits
#define KEY_A KEY_OF("aaaaaaaa")
#define KEY_B KEY_OF("bbbbbbbb")
#define KEY_C KEY_OF("cccccccc")

static void add_node(struct proxy_model *m, const char *name, int number, const char *key, bool remote)
{
    json_auto_t *node =
        json_pack("{s{ss s{so}} s{so} s{s[{ss so} {ss so}]}}", "metadata", "name", name, "annotations",
                  NETWORK_LINK, json_sprintf(NETWORK_LINK_NONE NETWORK_LINK_WIREGUARD "%s", key), "spec",
                  "podCIDR", json_sprintf("10.42.%d.0/24", number), "status", "addresses", "type",
                  "InternalIP", "address", json_sprintf("192.168.0.%d", number), "type", "ExternalIP",
                  "address", json_sprintf("192.0.2.%d", number));
    proxy_model_node(m, node, false);
    if (!m->far)
        m->far = json_object();
    json_object_set_new(m->far, name, json_boolean(remote));
}

static void each_peer_has_the_network_of_its_pods(void **state)
{
    (void)state;
    const struct ruleset_options options = {
        .node_name = "own", .pod_cidr = "10.42.1.0/24", .cluster_cidr = "10.42.0.0/16"};
    struct proxy_model m;
    proxy_model_init(&m);
    add_node(&m, "own", 1, KEY_A, false);
    add_node(&m, "near", 2, KEY_B, false);
    add_node(&m, "remote", 3, KEY_C, true);
    add_node(&m, "malformed", 4, "abc", false);
    struct far_networks far = routes_far(&m, &options, NULL);
    struct routes routes = routes_plan(&m, &options, NULL);
    json_auto_t *nodes = wireguard_nodes(&m, "own"), *peers = wireguard_peers(&m, nodes, &far, IP_V4);
    json_auto_t *expected = json_pack("{s{ss si s[s]} s{ss si s[s]}}", KEY_B, "endpoint", "192.168.0.2",
                                      "keepalive", 0, "networks", "10.42.2.0/24", KEY_C, "endpoint",
                                      "192.0.2.3", "keepalive", 25, "networks", "10.42.3.0/24");
    assert_true(json_equal(peers, expected));
    wireguard_take_routes(&routes, &far, nodes);
    assert_int_equal(routes.count, 3);
    for (size_t i = 0; i < routes.count; i++)
        assert_int_equal(routes.items[i].kind,
                         routes.items[i].network.bytes[2] == 4 ? ROUTE_FAR : ROUTE_WIREGUARD);
    free(routes.items);
    free(far.items);
    proxy_model_free(&m);
}

static void a_node_cannot_take_the_key_of_another(void **state)
{
    (void)state;
    struct proxy_model m;
    proxy_model_init(&m);
    add_node(&m, "own", 1, KEY_A, false);
    add_node(&m, "honest", 2, KEY_B, false);
    add_node(&m, "copies", 3, KEY_B, false);
    add_node(&m, "copies-own", 4, KEY_A, false);
    add_node(&m, "respells", 5, KEY_OF("BBBBBBBB"), false);
    json_auto_t *nodes = wireguard_nodes(&m, "own");
    assert_int_equal(json_object_size(nodes), 0);
    proxy_model_free(&m);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(each_peer_has_the_network_of_its_pods),
    cmocka_unit_test(a_node_cannot_take_the_key_of_another),
};

UNIT_MAIN(tests)
