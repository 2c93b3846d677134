/* What one tenant's Service cannot take from the nodes and from other tenants; and the MTU of pods. */
#include "fake_client.h"
#include "hosts_fixture.h"

#include "proxy/host_settings.h"
#include "proxy/service_quota.h"

#include <netinet/tcp.h>

#define PORT 8080
#define SERVICE_IP by_family("10.43.0.7", "fd00:43::7")
#define OTHER_IP by_family("10.43.0.8", "fd00:43::8")

static struct fake_client *api;
static int tenant; /* the listener of its pod A1 */

static void put_endpoint(const char *namespace, const char *ip, bool gone)
{
    hosts_note(proxy_model_slice,
               jq("{'metadata':{'namespace':'%s','name':'s','labels':{'kubernetes.io/service-name':'s'}},"
                  "'ports':[{'port':8080}],'endpoints':[{'addresses':['%s']}]}",
                  namespace, ip),
               gone);
    hosts_apply();
}

/* The tenant's. members: of the object, and is freed. */
static void put_service(char *members)
{
    static int generation;
    hosts_note(proxy_model_service,
               jq("{'metadata':{'namespace':'a','name':'s','uid':'u%d'},%s}", ++generation, members), false);
    free(members);
    hosts_apply();
}

static void put_external(const char *ip, int port)
{
    put_service(mem_printf("'spec':{'clusterIP':'%s','externalIPs':['%s'],'ports':[{'port':%d}]}", SERVICE_IP,
                           ip, port));
}

static void put_balancer(const char *ip, int port, bool on_nodes)
{
    put_service(mem_printf(
        "'spec':{'type':'LoadBalancer','clusterIP':'%s','ports':[{'port':%d}]},'status':{"
        "'conditions':[{'type':'%s'}],'loadBalancer':{'ingress':[{'ip':'%s','ports':[{'port':%d}]}]}}",
        SERVICE_IP, port, on_nodes ? "katena.io/Balanced" : "Other", ip, port));
}

static void put_node_port(int port)
{
    put_service(
        mem_printf("'spec':{'clusterIP':'%s','ports':[{'port':80,'nodePort':%d}]}", SERVICE_IP, port));
}

static void assert_arrives(enum host from, const char *ip, int port, int listener)
{
    int fd = host_socket(from, SOCK_STREAM, ip, port);
    assert_true(hosts_ready(listener, POLLIN, true));
    close(accept(listener, NULL, NULL));
    close(fd);
}

static bool has_event(const char *reason, const char *part)
{
    struct err err;
    json_auto_t *events = NULL;
    json_t *event;
    size_t i;
    assert_int_equal(client_list(&api->base, &kube_events, "a", NULL, NULL, &events, &err), 0);
    json_array_foreach(events, i, event)
    {
        if (!strcmp(json_str_or_empty(event, "involvedObject", "kind"), "Service") &&
            !strcmp(json_str_or_empty(event, "reason"), reason) &&
            strstr(json_str_or_empty(event, "message"), part))
            return true;
    }
    return false;
}

static void await_event(const char *reason, const char *part)
{
    for (int waited_ms = 0; !has_event(reason, part); waited_ms += HOSTS_SILENCE_MS) {
        if (waited_ms > HOSTS_PATIENCE_MS)
            fail_msg("no event %s with \"%s\"", reason, part);
        poll(NULL, 0, HOSTS_SILENCE_MS);
    }
}

/* NODE_B has other ports than NODE_A, and says so. */
static void ports_of_other_nodes(void)
{
    static const struct {
        int port;
        const char *use;
    } ports[] = {{7443, "(api)"}, {7444, "(peers)"}, {443, "(ingress)"}};
    hosts_note(proxy_model_node,
               jq("{'metadata':{'name':'n1','annotations':{'katena.io/load-balancer':'api=7443,peers=7444',"
                  "'katena.io/"
                  "ingress-ports':'80,443'}},'status':{'addresses':[{'type':'InternalIP','address':'%s'}]}}",
                  host_ip(NODE_B)),
               false);
    for (size_t i = 0; i < sizeof(ports) / sizeof(*ports); i++) {
        int own = host_socket(NODE_B, SOCK_STREAM, NULL, ports[i].port);
        for (int round = 0; round < 4; round++) {
            put_endpoint("a", host_ip(A1), round < 2);
            if (round % 2)
                put_balancer(host_ip(NODE_B), ports[i].port, false);
            else
                put_external(host_ip(NODE_B), ports[i].port);
            for (enum host from = NODE_A; from <= A2; from++)
                assert_arrives(from, host_ip(NODE_B), ports[i].port, own);
        }
        assert_arrives(A2, SERVICE_IP, ports[i].port, tenant); /* the rest of it works */
        await_event("PortTaken", ports[i].use);
        close(own);
    }
    put_external(host_ip(NODE_B), 6443);
    assert_arrives(A2, host_ip(NODE_B), 6443, tenant);
}

/* Also at an address that the Node does not have. */
static void ports_of_this_node(void)
{
    static const int ports[] = {6443, 6444};
    const char *second = by_family("192.0.2.7", "2001:db8::7");
    host_configure(NODE_A, mem_printf("addr replace %s dev lo", second));
    hosts.models[NODE_A].stale_nodes = true;
    for (size_t i = 0; i < sizeof(ports) / sizeof(*ports); i++) {
        int own = host_socket(NODE_A, SOCK_STREAM, NULL, ports[i]);
        put_external(second, ports[i]);
        assert_arrives(A2, second, ports[i], own);
        put_balancer(host_ip(NODE_A), ports[i], true);
        assert_arrives(CLIENT, host_ip(NODE_A), ports[i], own);
        assert_arrives(A2, second, ports[i], own);
        put_node_port(ports[i]);
        assert_arrives(CLIENT, host_ip(NODE_A), ports[i], own);
        close(own);
    }
    int dns = host_socket(NODE_A, SOCK_STREAM, NULL, HOSTS_DNS_PORT);
    put_endpoint("a", host_ip(A1), true);
    put_node_port(HOSTS_DNS_PORT);
    assert_arrives(A2, hosts.options[NODE_A].dns_address, 53, dns);
    await_event("PortTaken", "(dns)");
    close(dns);
}

/* Another host has it, here the client. */
static void ports_at_the_virtual_ip(void)
{
    int own = host_socket(CLIENT, SOCK_STREAM, NULL, 6443);
    hosts.models[NODE_A].virtual_ips = jq("['%s']", host_ip(CLIENT));
    put_external(host_ip(CLIENT), 6443);
    assert_arrives(NODE_A, host_ip(CLIENT), 6443, own);
    await_event("PortTaken", "(api)");
    close(own);
}

static json_t *peer_without_node(void *arg)
{
    (void)arg;
    return json_pack("[{ss si}]", "ip", host_ip(CLIENT), "port", 9444);
}

static void ports_of_members_without_pods(void)
{
    int own = host_socket(CLIENT, SOCK_STREAM, NULL, 9444);
    hosts.options[NODE_A].peer_addresses = peer_without_node;
    kernel_survey(hosts.kernels[NODE_A]);
    put_external(host_ip(CLIENT), 9444);
    assert_arrives(NODE_A, host_ip(CLIENT), 9444, own);
    close(own);
}

static void loopback(void)
{
    const char *address = by_family("127.0.0.1", "::1");
    int own = host_socket(NODE_A, SOCK_STREAM, NULL, 30080);
    put_balancer(host_ip(NODE_A), 30080, true);
    assert_arrives(NODE_A, address, 30080, own);
    put_balancer(address, 30080, false);
    assert_arrives(NODE_A, address, 30080, own);
    await_event("AddressTaken", "loopback");
    put_external("::ffff:127.0.0.1", 30080);
    assert_arrives(NODE_A, address, 30080, own);
    for (int gone = 1; gone >= 0; gone--) {
        put_endpoint("a", host_ip(A1), gone);
        put_node_port(30080);
        assert_arrives(NODE_A, address, 30080, own);
    }
    assert_arrives(CLIENT, host_ip(NODE_A), 30080, tenant);
    close(own);
    if (hosts.family == IP_V6) /* no node port is at ::1 */
        return;
    await_event("PortTaken", "listens on port 30080/tcp");
    for (int listens = 0; listens <= 1; listens++) {
        host_enter(NODE_A);
        own = listens ? net_listen(address, 30080) : tenant;
        assert_true(kernel_needs_checks(hosts.kernels[NODE_A]) && kernel_is_outdated(hosts.kernels[NODE_A]));
        hosts_apply();
        assert_arrives(NODE_A, address, 30080, own);
        assert_false(kernel_is_outdated(hosts.kernels[NODE_A]));
    }
    close(own);
}

/* The other tenant's namespace sorts later. */
static void addresses_of_other_tenants(void)
{
    int other = host_socket(B1, SOCK_STREAM, NULL, PORT);
    hosts_note(proxy_model_service,
               jq("{'metadata':{'namespace':'z','name':'s'},"
                  "'spec':{'clusterIP':'%s','ports':[{'port':80,'nodePort':30081}]}}",
                  OTHER_IP),
               false);
    put_external(OTHER_IP, 80); /* while the other one has no endpoint */
    int fd = host_socket(A2, SOCK_STREAM, OTHER_IP, 80);
    assert_false(hosts_ready(tenant, POLLIN, false));
    close(fd);
    await_event("AddressTaken", "the cluster IP of the Service z/s");
    put_endpoint("z", host_ip(B1), false);
    put_external(host_ip(NODE_A), 30081);
    assert_arrives(CLIENT, host_ip(NODE_A), 30081, other);
    put_endpoint("a", host_ip(A1), true);
    put_external(host_ip(B1), PORT);
    assert_arrives(A2, OTHER_IP, 80, other);
    close(other);
}

static void other_spellings(void)
{
    put_endpoint("a", by_family("::FFFF:10.42.0.2", "FD00:42:0:0:0:0:0:0002"), false);
    put_external(by_family("::ffff:192.0.2.9", "2001:DB8:0:0::9"), 80);
    assert_arrives(A2, by_family("192.0.2.9", "2001:db8::9"), 80, tenant);
    const char *annotations[] = {by_family(" ::ffff:10.42.200.77/120 ,x", " FD00:42:0:200::77/64 ,x"), " "};
    for (size_t i = 0; i < 2; i++) {
        hosts_note(proxy_model_service,
                   jq("{'metadata':{'namespace':'a','name':'s','annotations':{"
                      "'service.beta.kubernetes.io/load-balancer-source-ranges':'%s'}},"
                      "'spec':{'type':'LoadBalancer','clusterIP':'%s','ports':[{'port':80}]},"
                      "'status':{'loadBalancer':{'ingress':[{'ip':'%s'}]}}}",
                      annotations[i], SERVICE_IP, host_ip(NODE_A)),
                   false);
        hosts_apply();
        assert_arrives(CLIENT, host_ip(NODE_A), 80, tenant);
        if (i)
            assert_arrives(A2, host_ip(NODE_A), 80, tenant);
        else
            assert_dropped(A2, host_ip(NODE_A), 80);
    }
    await_event("InvalidSourceRange", "\"x\"");
}

static json_t *wide_service(const char *namespace, int number, int ports, const char *list, int items)
{
    json_t *service = jq("{'metadata':{'namespace':'%s','name':'w%d'},'spec':{'type':'LoadBalancer',"
                         "'clusterIP':'10.43.1.%d','ports':[],'%s':[]}}",
                         namespace, number, number, list);
    for (int i = 0; i < ports; i++)
        json_array_append_new(json_at(service, "spec", "ports"), jq("{'name':'p%d','port':%d}", i, i + 1));
    for (int i = 0; i < items; i++)
        json_array_append_new(json_at(service, "spec", list),
                              json_sprintf("198.18.%d.%d%s", i / 250, i % 250, *list == 'l' ? "/32" : ""));
    return service;
}

static void wide_services_fail_alone(void)
{
    hosts_note(proxy_model_service, wide_service("a", 1, 1000, "externalIPs", 1000), false);
    hosts_note(proxy_model_service, wide_service("a", 2, 1000, "loadBalancerSourceRanges", 1000), false);
    put_node_port(30080);
    assert_arrives(A2, SERVICE_IP, 80, tenant);
    await_event("TooManyRules", "a namespace");
    net_run("! nft list ruleset | grep -e 198.18 -e 10.43.1.");
}

static bool is_served(const struct proxy_model *m, const char *name)
{
    assert_int_equal(json_is_array(json_at(m->services, name, "ports")), !json_at(m->refused, name));
    return !json_at(m->refused, name);
}

static void note(struct proxy_model *m, json_t *service, bool gone)
{
    json_object_clear(m->stale_services);
    proxy_model_service(m, service, gone);
    service_quota_follow(m);
    json_decref(service);
}

static void test_quota(void **state)
{
    (void)state;
    enum { PORTS = 200, HALF = SERVICE_QUOTA_NAMESPACE / 2 / PORTS - 20 };
    struct proxy_model m;
    proxy_model_init(&m);
    for (int i = 1; i <= 3; i++)
        note(&m, wide_service("a", i, PORTS, "externalIPs", HALF), false);
    note(&m, wide_service("b", 4, PORTS, "externalIPs", HALF), false);
    assert_true(is_served(&m, "a/w1") && is_served(&m, "a/w2") && !is_served(&m, "a/w3") &&
                is_served(&m, "b/w4"));
    note(&m, wide_service("a", 1, 0, "externalIPs", 0), true);
    assert_true(is_served(&m, "a/w3") && json_at(m.stale_services, "a/w3"));

    json_auto_t *slice =
        jq("{'metadata':{'namespace':'b','name':'s','labels':{'kubernetes.io/service-name':'w4'}}}");
    for (int i = 0; i < 250; i++)
        json_array_append_new(json_array_ensure(slice, "endpoints"), jq("{'addresses':['10.42.0.%d']}", i));
    for (int gone = 0; gone <= 1; gone++) {
        proxy_model_slice(&m, slice, gone);
        service_quota_follow(&m);
        assert_int_equal(is_served(&m, "b/w4"), gone);
    }

    for (int i = 10; i < 30; i++) { /* until the node is full */
        mem_auto char *namespace = mem_printf("c%d", i);
        note(&m, wide_service(namespace, i, PORTS, "externalIPs", HALF), false);
    }
    note(&m, wide_service("z", 30, 1, "externalIPs", 1), false);
    assert_true(!is_served(&m, "c29/w29") && is_served(&m, "z/w30"));
    proxy_model_free(&m);
}

/* The uplink takes less than the pod's interface, and nobody says so. */
static void segments_fit_the_uplink(void)
{
    const char *address = host_ip(NODE_A), *pods = hosts.options[NODE_A].pod_cidr;
    int listener = host_socket(CLIENT, SOCK_STREAM, NULL, PORT), mss = 0;
    socklen_t len = sizeof(mss);
    host_enter(NODE_A);
    assert_int_equal(host_pod_mtu(address, pods), 0);
    host_configure(NODE_A, mem_strdup("link set eth0 mtu 1300"));
    assert_int_equal(host_pod_mtu(address, pods), 1300);
    int client = host_socket(A1, SOCK_STREAM, host_ip(CLIENT), PORT);
    assert_true(hosts_ready(listener, POLLIN, true));
    int ends[] = {client, accept(listener, NULL, NULL)};
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(getsockopt(ends[i], IPPROTO_TCP, TCP_MAXSEG, &mss, &len), 0);
        assert_in_range(mss, 1200, 1260);
        close(ends[i]);
    }
    host_configure(NODE_A, mem_strdup("link set eth0 mtu 1500"));
    close(listener);
}

static void apply_settings(void)
{
    repairs_auto struct repairs repairs = {0};
    const struct host_settings wanted = {.families = (bool[IP_FAMILIES]){0}};
    host_settings_apply(&wanted, &(struct host_state){0}, &repairs);
}

/* These belong to the network namespace. */
static void test_conntrack_timeouts(void **state)
{
    (void)state;
    if (!net_isolate())
        skip();
    apply_settings();
    net_run("cd /proc/sys/net/netfilter && grep -qx 86400 nf_conntrack_tcp_timeout_established && "
            "grep -qx 3600 nf_conntrack_tcp_timeout_close_wait && echo 500000 "
            ">nf_conntrack_tcp_timeout_established");
    apply_settings();
    net_run("grep -qx 500000 /proc/sys/net/netfilter/nf_conntrack_tcp_timeout_established");
}

static void run(void **state)
{
    if (!hosts.namespaces[B1] && !hosts_make())
        skip();
    for (enum ip_family family = IP_V4; family <= IP_V6; family++) {
        print_message("%s\n", ip_family_name(family));
        api = fake_client_new();
        hosts_begin(family, &api->base);
        for (int n = 0; n < HOSTS_NODES; n++) {
            hosts.options[n].api_port = 6443;
            hosts.options[n].peer_port = 6444;
        }
        tenant = host_socket(A1, SOCK_STREAM, NULL, PORT);
        put_endpoint("a", host_ip(A1), false);
        ((void (*)(void)) * state)();
        close(tenant);
        hosts_end();
        fake_client_free(api);
    }
}

#define CASE(test)                                                       \
    {                                                                    \
        .name = #test, .test_func = run, .initial_state = (void *)(test) \
    }

static const struct CMUnitTest tests[] = {
    CASE(ports_of_other_nodes),
    CASE(ports_of_this_node),
    CASE(ports_of_members_without_pods),
    CASE(loopback),
    CASE(ports_at_the_virtual_ip),
    CASE(addresses_of_other_tenants),
    CASE(other_spellings),
    CASE(wide_services_fail_alone),
    CASE(segments_fit_the_uplink),
    cmocka_unit_test(test_quota),
    cmocka_unit_test(test_conntrack_timeouts),
};
UNIT_MAIN(tests)
