/* The rules that a model makes, and that the kernel takes them and they lead where they should. */
#include "json_text.h"
#include "net_fixture.h"

#include "base/mem.h"
#include "codec/json.h"
#include "proxy/host_endpoints.h"
#include "proxy/proxy.h"
#include "proxy/rules.h"

#include <time.h>

static json_t *parse(const char *text)
{
    json_error_t error;
    json_t *value = json_loads(text, 0, &error);
    if (!value)
        fail_msg("%s: %s", error.text, text);
    return value;
}

static bool set_service(struct proxy_model *m, const char *text)
{
    json_auto_t *service = parse(text);
    return proxy_model_service(m, service, false);
}

static bool set_slice(struct proxy_model *m, const char *text)
{
    json_auto_t *slice = parse(text);
    return proxy_model_slice(m, slice, false);
}

#define WEB                                                                                        \
    "{\"metadata\":{\"namespace\":\"default\",\"name\":\"web\"},\"spec\":{\"type\":\"NodePort\","  \
    "\"clusterIP\":\"10.43.0.10\",\"ports\":[{\"name\":\"http\",\"protocol\":\"TCP\",\"port\":80," \
    "\"nodePort\":30080}]}}"
#define SLICE(endpoints)                                                                               \
    "{\"metadata\":{\"namespace\":\"default\",\"name\":\"web-abc\",\"labels\":{"                       \
    "\"kubernetes.io/service-name\":\"web\"}},\"addressType\":\"IPv4\",\"ports\":[{\"name\":\"http\"," \
    "\"protocol\":\"TCP\",\"port\":8080}],\"endpoints\":[" endpoints "]}"
#define READY(ip) "{\"addresses\":[\"" ip "\"],\"conditions\":{\"ready\":true,\"serving\":true}}"
#define ENDING(ip) \
    "{\"addresses\":[\"" ip "\"],\"conditions\":{\"ready\":false,\"serving\":true,\"terminating\":true}}"
#define DEAD(ip) "{\"addresses\":[\"" ip "\"],\"conditions\":{\"ready\":false,\"serving\":false}}"

static const struct ruleset_options options = {.table = "katena-test",
                                               .node_name = "here",
                                               .cluster_cidr = "10.42.0.0/16",
                                               .service_cidr = "10.43.0.0/16"};

static char *render(struct proxy_model *m)
{
    struct buf text = BUF_INIT;
    struct rules *rules = rules_new(&options);
    rules_plan(rules, m, NULL);
    rules_changes(&text, rules);
    rules_free(rules);
    return buf_steal(&text);
}

#define assert_has(text, part)                         \
    do {                                               \
        if (!strstr(text, part))                       \
            fail_msg("no \"%s\" in:\n%s", part, text); \
    } while (0)
#define assert_has_not(text, part)                  \
    do {                                            \
        if (strstr(text, part))                     \
            fail_msg("\"%s\" in:\n%s", part, text); \
    } while (0)

static void test_endpoints_share(void **state)
{
    (void)state;
    struct proxy_model m;
    proxy_model_init(&m);
    assert_true(set_service(&m, WEB));
    assert_true(set_slice(&m, SLICE(READY("10.42.0.3") "," READY("10.42.0.2") "," DEAD("10.42.0.4"))));
    char *text = render(&m);
    assert_has(text, "10.43.0.10 . tcp . 80 : goto svc-");
    assert_has(text, "tcp . 30080 : goto svc-");
    assert_has(text, "numgen random mod 2 map { 0 : 10.42.0.2 . 8080, 1 : 10.42.0.3 . 8080 }");
    assert_has(text, "10.42.0.2 . 10.42.0.2");
    assert_has(text, "ip saddr != 10.42.0.0/16 meta mark set meta mark or 0x4000");
    assert_has_not(text, "10.42.0.4");
    free(text);
    proxy_model_free(&m);
}

static void test_ending_endpoints_serve_last(void **state)
{
    (void)state;
    struct proxy_model m;
    proxy_model_init(&m);
    set_service(&m, WEB);
    set_slice(&m, SLICE(ENDING("10.42.0.9") "," READY("10.42.0.2")));
    char *text = render(&m);
    assert_has_not(text, "10.42.0.9");
    assert_has(text, "dnat ip to 10.42.0.2:8080");
    free(text);
    set_slice(&m, SLICE(ENDING("10.42.0.9")));
    text = render(&m);
    assert_has(text, "dnat ip to 10.42.0.9:8080");
    free(text);
    proxy_model_free(&m);
}

static void test_no_endpoint_refuses(void **state)
{
    (void)state;
    struct proxy_model m;
    proxy_model_init(&m);
    set_service(&m, WEB);
    char *text = render(&m);
    assert_has_not(text, "goto");
    assert_has(text, "dead_services { 10.43.0.10 . tcp . 80 }");
    assert_has(text, "dead_node_ports { tcp . 30080 }");
    free(text);
    proxy_model_free(&m);
}

static void test_change_is_noticed_once(void **state)
{
    (void)state;
    struct proxy_model m;
    proxy_model_init(&m);
    assert_true(set_service(&m, WEB));
    assert_false(set_service(&m, WEB));
    assert_true(set_slice(&m, SLICE(READY("10.42.0.2"))));
    assert_false(set_slice(&m, SLICE(READY("10.42.0.2"))));
    assert_true(set_slice(&m, SLICE(ENDING("10.42.0.2"))));
    assert_true(set_service(&m, "{\"metadata\":{\"namespace\":\"default\",\"name\":\"web\"},"
                                "\"spec\":{\"clusterIP\":\"None\"}}"));
    assert_int_equal(json_object_size(m.services), 0);
    proxy_model_free(&m);
}

/* Nothing that an object says can become a command. */
static void test_hostile_text_stays_out(void **state)
{
    (void)state;
    struct proxy_model m;
    proxy_model_init(&m);
    set_service(
        &m, "{\"metadata\":{\"namespace\":\"default\",\"name\":\"web\"},\"spec\":{\"clusterIP\":\"1.2.3.4 } "
            "flush ruleset\",\"ports\":[{\"port\":80}]}}");
    assert_int_equal(json_object_size(m.services), 0);
    set_service(&m, WEB);
    set_slice(&m, SLICE("{\"addresses\":[\"x; flush ruleset\"]}"));
    char *text = render(&m);
    assert_has_not(text, "flush");
    free(text);
    set_service(&m, "{\"metadata\":{\"namespace\":\"default\",\"name\":\"a\\n}flush ruleset\\n{\"},\"spec\":{"
                    "\"clusterIP\":\"10.43.0.7\",\"ports\":[{\"name\":\"http\",\"port\":80}]}}");
    json_auto_t *slice = parse(SLICE(READY("10.42.0.2")));
    json_object_set_new(json_object_get(json_object_get(slice, "metadata"), "labels"),
                        "kubernetes.io/service-name", json_string("a\n}flush ruleset\n{"));
    assert_true(proxy_model_slice(&m, slice, false));
    text = render(&m);
    assert_has(text, "dnat ip to 10.42.0.2:8080");
    assert_has_not(text, "\n}flush");
    free(text);
    proxy_model_free(&m);
}

static void follow(struct proxy_model *m, struct rules *rules)
{
    struct err err;
    rules_plan(rules, m, NULL);
    if (rules_apply(rules, &err))
        fail_msg("%s", err.message);
}

/* As a node does that starts. */
static void apply_as(struct proxy_model *m, const char *table)
{
    struct ruleset_options own = options;
    own.table = table;
    own.pod_cidr = "10.42.0.0/24";
    struct rules *rules = rules_new(&own);
    follow(m, rules);
    rules_free(rules);
}

static void apply(struct proxy_model *m)
{
    apply_as(m, options.table);
}

#define ON(ip, node) "{\"addresses\":[\"" ip "\"],\"nodeName\":\"" node "\",\"conditions\":{\"ready\":true}}"

static void set_policies(struct proxy_model *m, const char *in, const char *out)
{
    json_auto_t *service = parse(WEB);
    json_t *spec = json_object_get(service, "spec");
    json_object_set_new(spec, "externalIPs", json_pack("[s]", "192.0.2.9"));
    json_object_set_new(spec, "internalTrafficPolicy", json_string(in));
    json_object_set_new(spec, "externalTrafficPolicy", json_string(out));
    proxy_model_service(m, service, false);
}

static void test_traffic_stays_on_the_node(void **state)
{
    (void)state;
    struct proxy_model m;
    proxy_model_init(&m);
    set_slice(&m, SLICE(ON("10.42.0.2", "here") "," ON("10.42.1.2", "there")));
    set_policies(&m, "Cluster", "Local");
    char *text = render(&m);
    assert_has(text, "10.43.0.10 . tcp . 80 : goto svc-");
    assert_has(text, "192.0.2.9 . tcp . 80 : goto ext-");
    assert_has(text, "tcp . 30080 : goto ext-");
    /* The client's address stays, so nothing marks what goes to the endpoint. */
    assert_has(text, " fib saddr type local goto svc-");
    assert_has(strstr(text, "fib saddr type local goto svc-"),
               " meta l4proto tcp dnat ip to 10.42.0.2:8080\n");
    free(text);
    set_policies(&m, "Local", "Cluster");
    text = render(&m);
    assert_has(text, "10.43.0.10 . tcp . 80 : goto own-");
    assert_has(text, "192.0.2.9 . tcp . 80 : goto svc-");
    assert_has(strstr(text, "rule ip katena-test own-"), "dnat ip to 10.42.0.2:8080");
    free(text);
    set_slice(&m, SLICE(ON("10.42.1.2", "there")));
    set_policies(&m, "Local", "Local");
    text = render(&m);
    assert_has(text, "dead_services { 10.43.0.10 . tcp . 80 }"); /* refused */
    assert_has(strstr(text, "rule ip katena-test ext-"), " drop\n");
    free(text);
    proxy_model_free(&m);
}

/* Near endpoints are preferred, not required. */
static void test_traffic_prefers_the_node(void **state)
{
    (void)state;
    struct proxy_model m;
    proxy_model_init(&m);
    json_auto_t *service = parse(WEB);
    json_object_set_new(json_object_get(service, "spec"), "trafficDistribution",
                        json_string("PreferSameNode"));
    proxy_model_service(&m, service, false);
    set_slice(&m, SLICE(ON("10.42.0.2", "here") "," ON("10.42.1.2", "there")));
    char *text = render(&m);
    assert_has(text, "dnat ip to 10.42.0.2:8080");
    assert_null(strstr(text, "10.42.1.2"));
    free(text);
    set_slice(&m, SLICE(ON("10.42.1.2", "there")));
    text = render(&m);
    assert_has(text, "dnat ip to 10.42.1.2:8080");
    free(text);
    proxy_model_free(&m);
}

static void test_a_headless_slice_gets_no_traffic(void **state)
{
    (void)state;
    struct proxy_model m;
    proxy_model_init(&m);
    set_service(&m, WEB);
    json_auto_t *slice = parse(SLICE(ON("10.42.1.2", "there")));
    assert_true(proxy_model_slice(&m, slice, false));
    json_object_set_new(json_at(slice, "metadata", "labels"), "service.kubernetes.io/headless",
                        json_string(""));
    assert_true(proxy_model_slice(&m, slice, false));
    char *text = render(&m);
    assert_has_not(text, "10.42.1.2");
    free(text);
    proxy_model_free(&m);
}

/* A service that is for another program gets no rule, from the moment on that it says so. */
static void test_services_for_others(void **state)
{
    (void)state;
    static const char *const labels[] = {"service.kubernetes.io/headless",
                                         "service.kubernetes.io/service-proxy-name"};
    for (size_t i = 0; i < 2; i++) {
        struct proxy_model m;
        proxy_model_init(&m);
        assert_true(set_service(&m, WEB));
        json_auto_t *service = parse(WEB);
        json_object_set_new(json_object_get(service, "metadata"), "labels", json_pack("{ss}", labels[i], ""));
        assert_true(proxy_model_service(&m, service, false));
        char *text = render(&m);
        assert_has_not(text, "10.43.0.10");
        assert_has_not(text, "30080");
        free(text);
        json_object_set_new(json_at(service, "metadata"), "labels", json_pack("{ss}", labels[1], "katena"));
        assert_true(proxy_model_service(&m, service, false));
        text = render(&m);
        assert_has(text, "30080");
        free(text);
        proxy_model_free(&m);
    }
}

static int udp_socket(const char *ip, int port, bool connected)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
    struct timeval limit = {.tv_sec = 5};
    assert_int_equal(inet_pton(AF_INET, ip, &address.sin_addr), 1);
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
    assert_int_equal((connected ? connect : bind)(fd, (struct sockaddr *)&address, sizeof(address)), 0);
    return fd;
}

static void assert_arrives(int from, int at)
{
    char byte;
    assert_int_equal(send(from, "1", 1, 0), 1);
    assert_int_equal(recv(at, &byte, 1, 0), 1);
}

/* Clients that send from the same port all the time, as those do that report measurements. */
static void test_datagrams_find_an_endpoint(struct proxy_model *m)
{
    json_auto_t *service = parse(WEB), *first = parse(SLICE(READY("10.42.0.2"))),
                *second = parse(SLICE(READY("10.42.0.3")));
    struct rules *rules = rules_new(&options);
    json_t *ports[] = {json_at(service, "spec", "ports"), json_object_get(first, "ports"),
                       json_object_get(second, "ports")};
    for (size_t i = 0; i < 3; i++)
        json_object_set_new(json_array_get(ports[i], 0), "protocol", json_string("UDP"));
    int a = udp_socket("10.42.0.2", 8080, false), b = udp_socket("10.42.0.3", 8080, false);
    int client = udp_socket("10.43.0.10", 80, true), neighbour = udp_socket("10.42.0.1", 30080, true);
    proxy_model_service(m, service, true);
    follow(m, rules);
    char byte;
    send(client, "0", 1, 0); /* before there is a service; refused, which the next call tells */
    recv(client, &byte, 1, MSG_DONTWAIT);
    int listener = udp_socket("10.42.0.1", 30080, false);
    assert_arrives(neighbour, listener);
    close(listener);
    proxy_model_service(m, service, false);
    proxy_model_slice(m, first, false);
    follow(m, rules);
    assert_arrives(client, a);
    assert_arrives(neighbour, a);
    proxy_model_slice(m, second, false);
    follow(m, rules);
    assert_arrives(client, b);
    proxy_model_slice(m, second, true); /* the last one goes, and comes back elsewhere */
    follow(m, rules);
    proxy_model_slice(m, first, false);
    follow(m, rules);
    assert_arrives(client, a);
    assert_arrives(neighbour, a);
    net_run("nft flush ruleset"); /* what begins now is led nowhere, until the rules are back */
    int late = udp_socket("10.43.0.10", 80, true);
    assert_int_equal(send(late, "0", 1, 0), 1);
    assert_true(rules_lost(rules));
    follow(m, rules);
    assert_arrives(late, a);
    rules_free(rules);
    close(late);
    close(neighbour);
    close(client);
    close(a);
    close(b);
    set_service(m, WEB);
    set_slice(m, SLICE(READY("10.42.0.2") "," READY("10.42.0.3")));
    apply(m);
}

/* In a network namespace of its own: the kernel takes the rules, and connections arrive. */
static void test_kernel_leads_connections(void **state)
{
    (void)state;
    if (!net_isolate())
        skip();
    int a = net_listen("10.42.0.2", 8080), b = net_listen("10.42.0.3", 8080);
    struct proxy_model m;
    proxy_model_init(&m);
    set_service(&m, WEB);

    apply(&m);
    assert_int_equal(net_connect("10.43.0.10", 80), ECONNREFUSED);
    assert_int_equal(net_connect("10.43.0.99", 80), ECONNREFUSED);

    set_slice(&m, SLICE(READY("10.42.0.2")));
    apply(&m);
    assert_int_equal(net_connect("10.43.0.10", 80), 0);
    assert_int_equal(net_connect("10.42.0.1", 30080), 0);
    assert_int_equal(net_accepted(a), 2);

    set_slice(&m, SLICE(READY("10.42.0.2") "," READY("10.42.0.3")));
    apply(&m);
    for (int i = 0; i < 40; i++)
        assert_int_equal(net_connect("10.43.0.10", 80), 0);
    int at_a = net_accepted(a), at_b = net_accepted(b);
    assert_int_equal(at_a + at_b, 40);
    assert_true(at_a > 0 && at_b > 0);

    /* The kernel takes the chains of the traffic policies, too; this host itself reaches all endpoints. */
    set_policies(&m, "Local", "Local");
    set_slice(&m, SLICE(ON("10.42.0.2", "here") "," ON("10.42.0.3", "there")));
    apply(&m);
    for (int i = 0; i < 40; i++) {
        assert_int_equal(net_connect("10.43.0.10", 80), 0);
        assert_int_equal(net_connect("10.42.0.1", 30080), 0);
    }
    at_a = net_accepted(a), at_b = net_accepted(b);
    assert_true(at_a > 40 && at_b > 0 && at_a + at_b == 80);
    set_slice(&m, SLICE(READY("10.42.0.2") "," READY("10.42.0.3")));

    /* With affinity one client stays at one endpoint. */
    json_auto_t *sticky = parse(WEB);
    json_object_set_new(json_object_get(sticky, "spec"), "sessionAffinity", json_string("ClientIP"));
    proxy_model_service(&m, sticky, false);
    for (int i = 0; i < 10; i++) {
        apply(&m); /* also when the rules are replaced */
        assert_int_equal(net_connect("10.43.0.10", 80), 0);
    }
    at_a = net_accepted(a), at_b = net_accepted(b);
    assert_true((at_a == 10 && at_b == 0) || (at_a == 0 && at_b == 10));

    test_datagrams_find_an_endpoint(&m);

    /* The rules of another node of this host beside them act once, and stay when ours go. */
    char table[PROXY_TABLE_MAX], command[128];
    proxy_table_name(table, "/data/a");
    apply_as(&m, table);
    assert_int_equal(net_connect("10.43.0.10", 80), 0);
    assert_int_equal(net_accepted(a) + net_accepted(b), 1);
    struct err err = {0};
    assert_int_equal(proxy_cleanup("/data/a", &err), 0);
    assert_int_equal(proxy_cleanup("/data/a", &err), 0); /* also when there is none */
    snprintf(command, sizeof(command), "nft list table ip %s >/dev/null 2>&1", table);
    assert_int_not_equal(system(command), 0);
    assert_int_equal(net_connect("10.43.0.10", 80), 0);
    assert_int_equal(net_accepted(a) + net_accepted(b), 1);
    close(a);
    close(b);
    proxy_model_free(&m);
}

static void set_numbered(struct proxy_model *m, int number, int endpoints)
{
    /* All have the same external address and port, which must not keep the rules from the kernel. */
    json_auto_t *service = jq("{'metadata':{'namespace':'n','name':'s%d'},'spec':{'clusterIP':'10.43.%d.%d',"
                              "'externalIPs':['192.0.2.9'],'ports':[{'port':80}]}}",
                              number, number / 250, 1 + number % 250);
    json_auto_t *slice = jq("{'metadata':{'namespace':'n','name':'s%d',"
                            "'labels':{'kubernetes.io/service-name':'s%d'}},'ports':[{'port':80}]}",
                            number, number);
    for (int i = 10 * number; i < 10 * number + endpoints; i++)
        json_array_append_new(json_array_ensure(slice, "endpoints"),
                              jq("{'addresses':['10.42.%d.%d'],'nodeName':'there'}", i / 250, 1 + i % 250));
    proxy_model_service(m, service, false);
    proxy_model_slice(m, slice, false);
}

static size_t commands_due(struct proxy_model *m, struct rules *rules)
{
    struct buf text buf_auto = BUF_INIT;
    size_t lines = 0;
    rules_plan(rules, m, NULL);
    rules_changes(&text, rules);
    for (size_t i = 0; i < text.len; i++)
        lines += text.data[i] == '\n';
    return lines;
}

/* Among 500 services with 5,000 endpoints. The time is told, not judged. */
static void test_only_differences_are_sent(void **state)
{
    (void)state;
    if (!net_isolate())
        skip();
    struct proxy_model m;
    struct rules *rules = rules_new(&options);
    proxy_model_init(&m);
    for (int i = 0; i < 500; i++)
        set_numbered(&m, i, 10);
    follow(&m, rules);
    assert_int_equal(commands_due(&m, rules), 0);
    net_run("nft add chain ip katena-test witness");
    clock_t start = clock();
    set_numbered(&m, 7, 9);
    assert_int_equal(commands_due(&m, rules), 3); /* one chain is emptied, and gets its two rules */
    assert_int_equal(rules_apply(rules, &(struct err){0}), 0);
    print_message("one endpoint less: %ld us of a processor\n", (long)(clock() - start));
    set_numbered(&m, 0, 0);
    follow(&m, rules);
    assert_int_equal(net_connect("10.43.0.1", 80), ECONNREFUSED);
    net_run("nft delete chain ip katena-test witness"); /* a table that is written anew has lost it */
    rules_free(rules);
    proxy_model_free(&m);
}

/* Another node of the host has ended, and its table leads to an endpoint that is gone. */
static void test_running_node_comes_first(void **state)
{
    (void)state;
    if (!net_isolate())
        skip();
    struct proxy_model m;
    struct rules *rules = rules_new(&options);
    int listener = net_listen("10.42.0.3", 8080);
    proxy_model_init(&m);
    set_service(&m, WEB);
    set_slice(&m, SLICE(READY("10.42.0.2")));
    follow(&m, rules);
    apply_as(&m, "katena-ended");
    set_slice(&m, SLICE(READY("10.42.0.3")));
    follow(&m, rules);
    assert_int_equal(net_connect("10.43.0.10", 80), ECONNREFUSED);
    assert_int_equal(rules_come_first(rules, &(struct err){0}), 0);
    assert_int_equal(net_connect("10.43.0.10", 80), 0);
    assert_false(rules_lost(rules));
    close(listener);
    rules_free(rules);
    proxy_model_free(&m);
}

/* The rules of the node "here" for WEB with an annotation, beside a neighbour that says link of itself. */
static char *render_beside(const char *masquerade, const char *link)
{
    struct ruleset_options own = options;
    struct buf text = BUF_INIT;
    struct proxy_model m;
    json_auto_t *service = parse(WEB);
    own.pod_cidr = "10.42.0.0/24";
    proxy_model_init(&m);
    for (int n = 0; n < 2; n++) {
        json_auto_t *node =
            jq("{'metadata':{'name':'%s','annotations':{'katena.io/link-address':'02:00:00:00:00:0%d%s'}},"
               "'spec':{'podCIDR':'10.42.%d.0/24'},"
               "'status':{'addresses':[{'type':'InternalIP','address':'192.0.2.1%d'}]}}",
               n ? "there" : "here", n, link, n, n);
        proxy_model_node(&m, node, false);
    }
    json_object_set_new(json_at(service, "metadata"), "annotations",
                        jq("{'katena.io/masquerade':'%s'}", masquerade));
    proxy_model_service(&m, service, false);
    set_slice(&m, SLICE(READY("192.0.2.10") "," READY("192.0.2.11")));
    host_endpoints_follow(&m, "here");
    json_auto_t *ways = routes_ways_back(&m, &own, NULL, NULL);
    struct rules *rules = rules_new(&own);
    rules_plan(rules, &m, ways);
    rules_changes(&text, rules);
    rules_free(rules);
    proxy_model_free(&m);
    return buf_steal(&text);
}

static void test_hosts_need_a_wish_and_an_able_neighbour(void **state)
{
    (void)state;
    mem_auto char *both = render_beside("false", " node-ports all-ways hosts"),
                  *unasked = render_beside("", " node-ports all-ways hosts"),
                  *older = render_beside("false", " node-ports all-ways");
    assert_has(both, "ip daddr 192.0.2.11 ct mark and 0x2000 != 0 goto kept");
    assert_has(both, "host_endpoints { tcp . 8080 }");
    assert_has(both, "route hook output");
    for (int i = 0; i < 2; i++) {
        const char *text = i ? older : unasked;
        assert_has(text, "ip daddr 10.42.1.0/24 goto kept");
        assert_has_not(text, "ip daddr 192.0.2.11");
        assert_has_not(text, "route hook output");
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_hosts_need_a_wish_and_an_able_neighbour),
    cmocka_unit_test(test_running_node_comes_first),
    cmocka_unit_test(test_endpoints_share),
    cmocka_unit_test(test_ending_endpoints_serve_last),
    cmocka_unit_test(test_no_endpoint_refuses),
    cmocka_unit_test(test_change_is_noticed_once),
    cmocka_unit_test(test_only_differences_are_sent),
    cmocka_unit_test(test_hostile_text_stays_out),
    cmocka_unit_test(test_traffic_stays_on_the_node),
    cmocka_unit_test(test_traffic_prefers_the_node),
    cmocka_unit_test(test_a_headless_slice_gets_no_traffic),
    cmocka_unit_test(test_services_for_others),
    cmocka_unit_test(test_kernel_leads_connections),
};
UNIT_MAIN(tests)
