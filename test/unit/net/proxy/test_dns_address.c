/* Where questions to the cluster's DNS address arrive, by the kernel's rules. */
#include "net_fixture.h"

#include "codec/json.h"
#include "proxy/rules.h"

#define DNS "10.43.0.10"
#define PORT 20053
#define POD "10.42.0.2"

static const struct ruleset_options options = {.table = "katena-test",
                                               .node_name = "here",
                                               .cluster_cidr = "10.42.0.0/16",
                                               .service_cidr = "10.43.0.0/16",
                                               .dns_address = DNS,
                                               .dns_port = PORT};

/* Puts the model in force as the proxy does. */
static void follow(struct proxy_model *m, struct rules *rules)
{
    struct err err;
    rules_plan(rules, m, NULL);
    if (rules_apply(rules, &err))
        fail_msg("%s", err.message);
}

static int open_datagrams(const char *ip, int port, bool connected)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
    assert_int_equal(inet_pton(AF_INET, ip, &address.sin_addr), 1);
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    assert_int_equal((connected ? connect : bind)(fd, (struct sockaddr *)&address, sizeof(address)), 0);
    return fd;
}

static void assert_arrives(int client, int at)
{
    char byte;
    assert_int_equal(send(client, "1", 1, 0), 1);
    assert_int_equal(recv(at, &byte, 1, 0), 1);
}

static void set(struct proxy_model *m, proxy_model_note *note, const char *text, bool gone)
{
    json_auto_t *object = json_loads(text, 0, NULL);
    assert_non_null(object);
    note(m, object, gone);
}

#define META "{\"metadata\":{\"namespace\":\"kube-system\",\"name\":\"kube-dns\""
#define SERVICE                                                                                       \
    META "},\"spec\":{\"type\":\"ClusterIP\",\"clusterIP\":\"" DNS "\",\"ports\":[{\"name\":\"dns\"," \
         "\"protocol\":\"UDP\",\"port\":53}]}}"
#define SLICE                                                                                             \
    META ",\"labels\":{\"kubernetes.io/service-name\":\"kube-dns\"}},\"addressType\":\"IPv4\",\"ports\":" \
         "[{\"name\":\"dns\",\"protocol\":\"UDP\",\"port\":5353}],\"endpoints\":[{\"addresses\":[\"" POD  \
         "\"]}]}"

/* Also from a client that asks from one port all the time. */
static void test_endpoints_come_first(void **state)
{
    (void)state;
    if (!net_isolate())
        skip();
    struct proxy_model m;
    struct rules *rules = rules_new(&options);
    proxy_model_init(&m);
    follow(&m, rules);
    int own = open_datagrams("0.0.0.0", PORT, false), pod = open_datagrams(POD, 5353, false);
    int streams = net_listen("0.0.0.0", PORT), client = open_datagrams(DNS, 53, true);
    assert_arrives(client, own);
    assert_int_equal(net_connect(DNS, 53), 0);
    assert_int_equal(net_connect(DNS, 54), ECONNREFUSED);
    set(&m, proxy_model_service, SERVICE, false); /* without endpoints, as the node makes it */
    follow(&m, rules);
    assert_arrives(client, own);
    assert_int_equal(net_connect(DNS, 53), 0);
    set(&m, proxy_model_slice, SLICE, false);
    follow(&m, rules);
    assert_arrives(client, pod);
    set(&m, proxy_model_slice, SLICE, true);
    follow(&m, rules);
    assert_arrives(client, own);
    assert_int_equal(net_accepted(streams), 2);
    close(own); /* the node starts again */
    char byte;
    assert_int_equal(send(client, "1", 1, 0), 1);
    assert_int_equal(recv(client, &byte, 1, MSG_DONTWAIT), -1);
    assert_int_equal(errno, EAGAIN);
    own = open_datagrams("0.0.0.0", PORT, false);
    assert_arrives(client, own);
    close(own);
    close(client);
    close(streams);
    close(pod);
    rules_free(rules);
    proxy_model_free(&m);
}

/* Of two nodes on a host each has its own pods, and either may have the others. */
static void test_nodes_of_one_host(void **state)
{
    (void)state;
    if (!net_isolate())
        skip();
    struct proxy_model m;
    proxy_model_init(&m);
    static const char *const pods[] = {"10.42.0.2", "10.42.0.3"};
    int own[2], client[2];
    for (int i = 0; i < 2; i++) {
        char table[16], network[24];
        snprintf(table, sizeof(table), "katena-%d", i);
        snprintf(network, sizeof(network), "%s/32", pods[i]);
        struct ruleset_options node = options;
        node.table = table;
        node.pod_cidr = network;
        node.dns_port = PORT + i;
        struct rules *rules = rules_new(&node);
        follow(&m, rules);
        rules_free(rules);
        own[i] = open_datagrams("0.0.0.0", PORT + i, false);
    }
    for (int i = 0; i < 2; i++) {
        client[i] = open_datagrams(pods[i], 40000, false);
        struct sockaddr_in dns = {.sin_family = AF_INET, .sin_port = htons(53)};
        inet_pton(AF_INET, DNS, &dns.sin_addr);
        assert_int_equal(connect(client[i], (struct sockaddr *)&dns, sizeof(dns)), 0);
        assert_arrives(client[i], own[i]);
    }
    for (int i = 0; i < 2; i++) {
        close(client[i]);
        close(own[i]);
    }
    proxy_model_free(&m);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_nodes_of_one_host),
    cmocka_unit_test(test_endpoints_come_first),
};
UNIT_MAIN(tests)
