/* The routes to the pods of other nodes: that the kernel has those that the Nodes ask for, and no others. */
#include "fake_client.h"
#include "net_fixture.h"

#include "proxy/proxy.h"
#include "proxy/routes.h"

#define DATA_DIR "/nonexistent"

static struct fake_client *api;

static void put_node(const char *name, const char *cidr, const char *ip)
{
    struct err err = {0};
    json_auto_t *node =
        json_pack("{s:s, s:s, s:{s:s, s:s}, s:{s:s}, s:{s:[{s:s, s:s}]}}", "apiVersion", "v1", "kind", "Node",
                  "metadata", "name", name, "creationTimestamp", "2026-01-01T00:00:00Z", "spec", "podCIDR",
                  cidr, "status", "addresses", "type", "InternalIP", "address", ip);
    int rc = client_create(&api->base, &kube_nodes, NULL, node, NULL, &err);
    if (rc == ERR_EXISTS)
        rc = client_update(&api->base, &kube_nodes, NULL, node, NULL, &err);
    if (rc)
        fail_msg("%s", err.message);
}

static void remove_node(const char *name)
{
    assert_int_equal(client_delete(&api->base, &kube_nodes, NULL, name, NULL, NULL), 0);
}

/* All routes of katena's, as "NETWORK/BITS>GATEWAY" in any order. */
static bool routes_are(size_t wanted, const char *const *texts)
{
    char network[64], gateway[64];
    size_t count = 0, found = 0;
    FILE *list = popen("ip route show proto 107", "re");
    assert_non_null(list);
    for (; fscanf(list, "%63s via %63s%*[^\n]", network, gateway) == 2; count++) {
        mem_auto char *text = mem_printf("%s>%s", network, gateway);
        for (size_t k = 0; k < wanted; k++)
            found += !strcmp(text, texts[k]);
    }
    pclose(list);
    return count == wanted && found == wanted;
}

#define become(...)                                                 \
    do {                                                            \
        const char *const texts_[] = {__VA_ARGS__, NULL};           \
        size_t n_ = sizeof(texts_) / sizeof(texts_[0]) - 1, i_ = 0; \
        while (n_ && !texts_[n_ - 1])                               \
            n_--;                                                   \
        for (; !routes_are(n_, texts_); i_++) {                     \
            if (i_ == 4000)                                         \
                net_run("ip route show; false");                    \
            usleep(5000);                                           \
        }                                                           \
    } while (0)

static struct proxy *start(void)
{
    struct err err = {0};
    struct proxy *proxy;
    struct proxy_options options = {.client = &api->base,
                                    .node_name = "me",
                                    .cluster_cidr = "10.42.0.0/16",
                                    .pod_cidr = "10.42.0.0/24",
                                    .data_dir = DATA_DIR};
    if (proxy_start(&proxy, &options, &err))
        fail_msg("%s", err.message);
    return proxy;
}

static void test_routes_follow_nodes(void **state)
{
    (void)state;
    if (!net_isolate())
        skip();
    net_run("ip addr add 192.0.2.1/24 dev pods && ip route add 10.42.9.0/24 via 192.0.2.99 metric 5");
    api = fake_client_new();
    put_node("me", "10.42.0.0/24", "192.0.2.1");
    put_node("a", "10.42.1.0/24", "192.0.2.11");
    put_node("neighbour", "10.42.2.0/24", "192.0.2.1"); /* on this host */
    put_node("loop", "10.42.3.0/24", "127.0.0.2");      /* as well */
    put_node("evil", "0.0.0.0/0", "192.0.2.66");        /* not the cluster's to give */
    put_node("wide", "10.0.0.0/8", "192.0.2.67");
    put_node("bad", "10.42.4.0/24; x", "192.0.2.68");
    put_node("young", "", "192.0.2.69");
    struct proxy *proxy = start();
    become("10.42.1.0/24>192.0.2.11");

    put_node("b", "10.42.5.0/24", "192.0.2.12");
    become("10.42.1.0/24>192.0.2.11", "10.42.5.0/24>192.0.2.12");
    put_node("b", "10.42.5.0/24", "192.0.2.13"); /* it moved */
    remove_node("a");
    become("10.42.5.0/24>192.0.2.13");

    /* They outlive us, and what changed meanwhile is noticed. */
    proxy_stop(proxy);
    become("10.42.5.0/24>192.0.2.13");
    remove_node("b");
    put_node("c", "10.42.6.0/24", "192.0.2.14");
    proxy = start();
    become("10.42.6.0/24>192.0.2.14");

    /* A node that is no neighbour cannot be reached; the others still can. */
    net_run("ip route del default");
    put_node("far", "10.42.7.0/24", "198.51.100.1");
    put_node("d", "10.42.8.0/24", "192.0.2.15");
    become("10.42.6.0/24>192.0.2.14", "10.42.8.0/24>192.0.2.15");
    proxy_stop(proxy);

    struct err err = {0};
    assert_int_equal(proxy_cleanup(DATA_DIR, &err), 0);
    assert_int_equal(proxy_cleanup(DATA_DIR, &err), 0);
    become(NULL);
    net_run("ip route show 10.42.9.0/24 | grep -q 192.0.2.99"); /* not ours */
    fake_client_free(api);
}

/* Routes appear, however long it takes until all nodes are known: here longer than changes are collected. */
static void test_many_nodes(void **state)
{
    (void)state;
    if (!net_isolate())
        skip();
    char name[16];
    struct err err = {0};
    net_run("ip addr add 192.0.2.1/24 dev pods");
    api = fake_client_new();
    put_node("a", "10.42.1.0/24", "192.0.2.11");
    for (int i = 0; i < 3000; i++) {
        snprintf(name, sizeof(name), "young%d", i);
        put_node(name, "", "192.0.2.69");
    }
    struct proxy *proxy = start();
    become("10.42.1.0/24>192.0.2.11");
    proxy_stop(proxy);
    assert_int_equal(proxy_cleanup(DATA_DIR, &err), 0);
    fake_client_free(api);
}

static void test_what_the_tunnel_takes(void **state)
{
    (void)state;
    static const struct {
        const char *node;
        uint8_t ends[8];
        int without_way, with_way;
    } cases[] = {
        {"barn", {10, 42, 1, 5, 10, 42, 0, 7}, 0, 0},   {"shop", {10, 42, 1, 5, 10, 42, 0, 7}, -1, -1},
        {"barn", {10, 42, 2, 5, 10, 42, 0, 7}, -1, -1}, /* from a third node's pod */
        {"barn", {10, 42, 0, 5, 10, 42, 0, 7}, -1, -1}, /* from one of this node */
        {"barn", {10, 42, 1, 5, 10, 42, 2, 7}, -1, -1}, /* onward */
        {"barn", {10, 42, 1, 5, 192, 0, 2, 1}, -1, 0},  /* an answer */
        {"barn", {192, 0, 2, 1, 10, 42, 0, 7}, -1, 2},  /* a client */
        {"shop", {192, 0, 2, 1, 10, 42, 0, 7}, -1, -1}, {"barn", {192, 0, 2, 1, 10, 42, 2, 7}, -1, -1},
        {"barn", {192, 0, 2, 1, 192, 0, 2, 2}, -1, -1},
    };
    struct far_network barn = {.node = "barn"};
    const struct far_networks far = {&barn, 1};
    struct routes_home home;
    ip_parse_network(&barn.network, "10.42.1.0/24");
    ip_pair_parse_networks(&home.pods, "10.42.0.0/24");
    pod_ranges_parse(&home.cluster, "10.42.0.0/16");
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        uint8_t packet[20] = {0x45};
        memcpy(packet + 12, cases[i].ends, sizeof(cases[i].ends));
        barn.way = 0;
        assert_int_equal(routes_packet_from(&far, &home, cases[i].node, packet, 20), cases[i].without_way);
        barn.way = 2;
        assert_int_equal(routes_packet_from(&far, &home, cases[i].node, packet, 20), cases[i].with_way);
        assert_int_equal(routes_packet_from(&far, &home, cases[i].node, packet, 19), -1);
    }
    const uint8_t to_pod[20] = {0x45, [12] = 10, 42, 0, 7, 10, 42, 1, 5};
    const uint8_t to_client[20] = {0x45, [12] = 10, 42, 0, 7, 192, 0, 2, 1};
    assert_string_equal(routes_packet_to(&far, 0, to_pod, 20), "barn");
    assert_null(routes_packet_to(&far, 0, to_client, 20));
    assert_string_equal(routes_packet_to(&far, 2, to_client, 20), "barn");
    assert_null(routes_packet_to(&far, 3, to_client, 20));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_what_the_tunnel_takes),
    cmocka_unit_test(test_routes_follow_nodes),
    cmocka_unit_test(test_many_nodes),
};
UNIT_MAIN(tests)
