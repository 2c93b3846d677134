/*
 * Policies, load balancers and affinity, by real packets between hosts. Each case runs for both families.
 *
 * Tier: full
 */
#include "fake_client.h"
#include "hosts_fixture.h"

#include "proxy/policy_limit.h"

#define PORT 8080
#define SERVICE_IP by_family("10.43.0.7", "fd00:43::7")
#define OUTER_IP by_family("192.0.2.7", "2001:db8::7")

static struct fake_client *api;
static struct pollfd listeners[3]; /* of A1, A2 and B1 */
static char seen[IP_TEXT_MAX];     /* the client of the last visit, as its pod saw it */

static void put_pod(enum host pod, const char *namespace, const char *app, int http)
{
    hosts_note(proxy_model_pod,
               jq("{'metadata':{'namespace':'%s','name':'p%d','labels':{'app':'%s'}},"
                  "'spec':{'nodeName':'n%d','containers':[{'ports':[{'name':'http','containerPort':%d}]}]},"
                  "'status':{'podIP':'%s','podIPs':[{},{'ip':'%s'}]}}",
                  namespace, pod, app, hosts_places[pod].bridge, http, hosts.ips[pod][IP_V4],
                  hosts.ips[pod][IP_V6]),
               false);
    hosts_note(proxy_model_namespace,
               jq("{'metadata':{'name':'%s','labels':{'name':'%s'}}}", namespace, namespace), false);
}

/* For A1. */
static void put_policy(const char *name, const char *type, const char *rules)
{
    hosts_note(proxy_model_policy,
               jq("{'metadata':{'namespace':'one','name':'%s'},'spec':{'policyTypes':['%s'],"
                  "'podSelector':{'matchLabels':{'app':'db'}},'ingress':[%s],'egress':[%s]}}",
                  name, type, rules, rules),
               false);
    hosts_apply();
}

/* On both nodes' port 80, of TCP and UDP; 81 was not granted. */
static void put_service(const char *annotations, const char *spec)
{
    hosts_note(proxy_model_service,
               jq("{'metadata':{'namespace':'one','name':'s','annotations':{%s}},"
                  "'spec':{%s 'type':'LoadBalancer','clusterIP':'%s',"
                  "'ports':[{'port':80,'nodePort':30080},{'port':81},{'port':80,'protocol':'UDP'}]},"
                  "'status':{'conditions':[{'type':'katena.io/Balanced'}],'loadBalancer':{'ingress':["
                  "{'ip':'%s','ports':[{'port':80},{'port':80,'protocol':'UDP'}]},{'ip':'%s'}]}}}",
                  annotations, spec, SERVICE_IP, host_ip(NODE_A), host_ip(NODE_B)),
               false);
    hosts_apply();
}

/* more: members of the endpoint; NULL: it is gone. */
static void put_endpoint(enum host pod, const char *more)
{
    hosts_note(proxy_model_slice,
               jq("{'metadata':{'namespace':'one','name':'s%d',"
                  "'labels':{'kubernetes.io/"
                  "service-name':'s'}},'ports':[{'port':8080},{'port':8080,'protocol':'UDP'}],"
                  "'endpoints':[{%s 'addresses':['%s'],'nodeName':'n%d'}]}",
                  pod, more ? more : "", host_ip(pod), hosts_places[pod].bridge),
               !more);
    hosts_apply();
}

/* The pod that takes a connection, which needs both ways. */
static enum host visit(enum host from, const char *ip, int port)
{
    struct sockaddr_storage peer = {0};
    struct ip address;
    socklen_t len = sizeof(peer);
    int fd = host_socket(from, SOCK_STREAM, ip, port);
    assert_int_equal(poll(listeners, 3, HOSTS_PATIENCE_MS), 1);
    int i = listeners[0].revents ? 0 : listeners[1].revents ? 1 : 2;
    close(accept(listeners[i].fd, (struct sockaddr *)&peer, &len));
    close(fd);
    assert_true(ip_from_socket(&address, (struct sockaddr *)&peer));
    ip_print(seen, &address);
    return A1 + i;
}

static void assert_always(enum host from, enum host pod)
{
    for (int i = 0; i < 16; i++)
        assert_int_equal(visit(from, SERVICE_IP, 80), pod);
}

static bool arrives(int from, int at, bool expected)
{
    char byte;
    assert_int_equal(send(from, "1", 1, 0), 1);
    return hosts_ready(at, POLLIN, expected) && recv(at, &byte, 1, 0) == 1;
}

static void ingress_by_peers(void)
{
    assert_passes(A2, host_ip(A1), 1);
    put_policy("p", "Ingress", "");
    assert_dropped(A2, host_ip(A1), 1);
    assert_dropped(B1, host_ip(A1), 1);
    assert_passes(NODE_A, host_ip(A1), 1);
    assert_passes(A1, host_ip(B1), 1);
    put_policy("p", "Ingress", "{'from':[{'podSelector':{'matchLabels':{'app':'web'}}}]}");
    assert_passes(A2, host_ip(A1), 1);
    assert_dropped(B1, host_ip(A1), 1);
    put_policy("q", "Ingress",
               "{'from':[{'namespaceSelector':{'matchLabels':{'name':'two'}},"
               "'podSelector':{'matchLabels':{'app':'web'}}}]}");
    assert_passes(A2, host_ip(A1), 1);
    assert_passes(B1, host_ip(A1), 1);
    put_pod(B1, "two", "other", 93);
    put_service("", "");
    put_endpoint(A1, "");
    assert_dropped(B1, host_ip(A1), 1);
    assert_dropped(B1, SERVICE_IP, 80);
    assert_int_equal(visit(A2, SERVICE_IP, 80), A1);
    assert_int_equal(visit(A1, SERVICE_IP, 80), A1);
    put_pod(A1, "one", "free", 91);
    hosts_apply();
    assert_passes(B1, host_ip(A1), 1);
}

static void put_ingress_ports(const char *ports)
{
    hosts_note(proxy_model_node,
               jq("{'metadata':{'name':'n1','annotations':{'katena.io/ingress-ports':'%s'}},"
                  "'spec':{'podCIDR':'10.42.1.0/24','podCIDRs':['','fd00:42:0:1::/64']},"
                  "'status':{'addresses':[{'type':'InternalIP','address':'%s'}]}}",
                  ports, host_ip(NODE_B)),
               false);
    hosts_apply();
}

static void ingress_of_another_node(void)
{
    put_ingress_ports("80,443");
    put_policy("p", "Ingress", "{'from':[{'namespaceSelector':{}}]}");
    assert_dropped(NODE_B, host_ip(A1), 1);
    put_policy("p", "Ingress",
               "{'from':[{'namespaceSelector':{},'podSelector':{'matchLabels':{'app.kubernetes.io/"
               "name':'traefik'}}}]}");
    assert_passes(NODE_B, host_ip(A1), 1);
    assert_dropped(B1, host_ip(A1), 1);
    put_ingress_ports("");
    assert_dropped(NODE_B, host_ip(A1), 1);
}

static void ports(void)
{
    put_policy("p", "Ingress",
               "{'ports':[{'port':'http'},{'port':10,'endPort':12},{'port':20},{'protocol':'UDP'},"
               "{'protocol':'SCTP','port':21}]}");
    static const int open[] = {91, 10, 12, 20}, closed[] = {92, 9, 13, 21};
    for (size_t i = 0; i < 4; i++) {
        assert_passes(A2, host_ip(A1), open[i]);
        assert_dropped(A2, host_ip(A1), closed[i]);
    }
    put_policy("p", "Egress", "{'ports':[{'port':'http'}]}");
    assert_passes(A1, host_ip(A2), 92);
    assert_passes(A1, host_ip(B1), 93);
    assert_dropped(A1, host_ip(B1), 92);
}

static void egress(void)
{
    const char *dns = hosts.options[NODE_A].dns_address;
    put_policy("p", "Egress", "");
    host_enter(A1);
    net_run("ip neigh flush all");
    assert_passes(B1, host_ip(A1), 1);
    assert_dropped(A1, host_ip(A2), 1);
    assert_dropped(A1, host_ip(NODE_A), 1);
    assert_dropped(A1, host_ip(CLIENT), 1);
    assert_dropped(A1, dns, 53);
    put_policy("p", "Egress",
               "{'to':[{'ipBlock':{'cidr':'10.42.200.0/24','except':['10.42.200.3/32']}},"
               "{'ipBlock':{'cidr':'fd00:42:0:200::/64','except':['fd00:42:0:200::3/128']}}]},"
               "{'to':[{'namespaceSelector':{},'podSelector':{'matchLabels':{'k8s-app':'kube-dns'}}}],'ports'"
               ":[{'port':53}]}");
    assert_passes(A1, host_ip(CLIENT), 1);
    assert_passes(A1, host_ip(NODE_A), 1);
    assert_dropped(A1, host_ip(NODE_B), 1);
    assert_dropped(A1, host_ip(A2), 53);
    assert_passes(A1, dns, 53);
}

static void too_many_rules(void)
{
    json_t *policy = jq("{'metadata':{'namespace':'one','name':'huge'},"
                        "'spec':{'policyTypes':['Ingress'],'podSelector':{},'ingress':[]}}");
    for (int i = 0; i <= POLICY_NAMESPACE_ROOM / POLICY_RULE_COST / 2; i++)
        json_array_append_new(json_at(policy, "spec", "ingress"), json_object()); /* each allows all */
    hosts_note(proxy_model_policy, policy, false);
    put_policy("small", "Ingress", "{'ports':[{'port':20}]}");
    assert_dropped(B1, host_ip(A2), 1);
    assert_dropped(B1, host_ip(A1), 1);
    assert_passes(B1, host_ip(A1), 20);
    put_policy("huge", "Ingress", "{}");
    assert_passes(B1, host_ip(A1), 1);
}

static bool never(void *arg, const char *node)
{
    (void)arg, (void)node;
    return false;
}

static void clients_keep_their_address(void)
{
    put_service("", "");
    put_endpoint(B1, "");
    for (enum host node = NODE_A; node <= NODE_B; node++) {
        visit(CLIENT, host_ip(node), 80);
        assert_string_equal(seen, host_ip(CLIENT));
    }
    assert_passes(CLIENT, host_ip(NODE_A), 81);
    assert_int_equal(poll(listeners, 3, HOSTS_SILENCE_MS), 0); /* the node itself has answered */
    for (enum host from = NODE_A; from < HOSTS; from++)
        assert_int_equal(visit(from, host_ip(NODE_A), 80), B1);
    visit(CLIENT, host_ip(NODE_A), 30080);
    assert_string_equal(seen, host_ip(CLIENT));

    /* Also where the pod's node has no route to the client. */
    host_configure(NODE_B, mem_printf("route add unreachable %s", host_ip(CLIENT)));
    visit(CLIENT, host_ip(NODE_A), 80);
    host_configure(NODE_B, mem_printf("route del unreachable %s", host_ip(CLIENT)));

    put_service("'katena.io/masquerade':'true'", "");
    visit(CLIENT, host_ip(NODE_A), 80);
    assert_string_equal(seen, host_ip(NODE_A));
    host_enter(NODE_B);
    net_run("! (ip rule; ip -6 rule) | grep fwmark");
    hosts.options[NODE_A].sends_back = never; /* the other one has an older program */
    put_service("", "");
    visit(CLIENT, host_ip(NODE_A), 80);
    assert_string_equal(seen, host_ip(NODE_A));
}

/* NODE_B's program is one that lacks something, as NODE_A sees it. */
static void make_older(const char *lacking)
{
    json_object_del(json_object_get(hosts.models[NODE_A].nodes, "n1"), lacking);
    hosts.models[NODE_A].stale_nodes = true;
    hosts_apply();
}

static void node_ports_without_a_balancer(void)
{
    hosts_note(proxy_model_service,
               jq("{'metadata':{'namespace':'one','name':'s'},"
                  "'spec':{'type':'NodePort','clusterIP':'%s','ports':[{'port':80,'nodePort':30080}]}}",
                  SERVICE_IP),
               false);
    put_endpoint(B1, "");
    for (enum host node = NODE_A; node <= NODE_B; node++) {
        for (enum host from = NODE_A; from < HOSTS; from++)
            assert_int_equal(visit(from, host_ip(node), 30080), B1);
        visit(CLIENT, host_ip(node), 30080);
        assert_string_equal(seen, host_ip(CLIENT));
    }
    make_older("allWays");
    visit(CLIENT, host_ip(NODE_A), 30080);
    assert_string_equal(seen, host_ip(CLIENT));
    make_older("nodePorts");
    visit(CLIENT, host_ip(NODE_A), 30080);
    assert_string_equal(seen, host_ip(NODE_A));
}

/* Without node ports, at OUTER_IP, which the client finds at NODE_A. */
static void put_outer_service(bool balanced, const char *annotations)
{
    hosts_note(proxy_model_service,
               jq("{'metadata':{'namespace':'one','name':'s','annotations':{%s}},"
                  "'spec':{'type':'%s','clusterIP':'%s','%s':['%s'],'ports':[{'port':80}]},"
                  "'status':{'loadBalancer':{'ingress':[{'ip':'%s'}]}}}",
                  annotations, balanced ? "LoadBalancer" : "ClusterIP", SERVICE_IP,
                  balanced ? "unread" : "externalIPs", OUTER_IP, OUTER_IP),
               false);
    host_configure(CLIENT, mem_printf("route replace %s via %s", OUTER_IP, host_ip(NODE_A)));
    hosts_apply();
}

static void outer_addresses(void)
{
    put_endpoint(B1, "");
    for (int balanced = 0; balanced <= 1; balanced++) {
        put_outer_service(balanced, "'katena.io/masquerade':'true'");
        visit(CLIENT, OUTER_IP, 80);
        assert_string_equal(seen, host_ip(NODE_A));
        put_outer_service(balanced, "");
        for (enum host from = NODE_A; from < HOSTS; from++)
            assert_int_equal(visit(from, OUTER_IP, 80), B1);
        visit(CLIENT, OUTER_IP, 80);
        assert_string_equal(seen, host_ip(CLIENT));
    }
    /* An older program has ways back for as long as this other Service is there. */
    hosts_note(proxy_model_service,
               jq("{'metadata':{'namespace':'one','name':'other'},"
                  "'spec':{'clusterIP':'10.43.0.8','ports':[{'port':80,'nodePort':30081}]}}"),
               false);
    make_older("allWays");
    visit(CLIENT, OUTER_IP, 80);
    assert_string_equal(seen, host_ip(NODE_A));
}

static void clients_through_the_tunnel(void)
{
    put_service("", "");
    put_endpoint(B1, "");
    for (int round = 0; round < 3; round++) {
        hosts_set_far(round != 1);
        hosts_apply();
        for (enum host from = NODE_A; from < HOSTS; from++)
            assert_int_equal(visit(from, host_ip(NODE_A), 30080), B1);
        visit(CLIENT, host_ip(NODE_A), 80);
        assert_string_equal(seen, host_ip(CLIENT));
        host_enter(NODE_B);
        net_run(hosts.far ? "ip link | grep -q 'katenat....-001'" : "! ip link | grep katenat");
    }
    for (int n = 0; n < HOSTS_NODES; n++) /* the tunnel needs no Ethernet */
        json_object_del(json_object_get(hosts.models[n].nodes, "n1"), "link");
    put_outer_service(false, "");
    visit(CLIENT, OUTER_IP, 80);
    assert_string_equal(seen, host_ip(CLIENT));
    make_older("allWays");
    visit(CLIENT, OUTER_IP, 80);
    assert_string_equal(seen, by_family("10.42.0.0", "fd00:42::"));
}

/* The pod may speak first after a restart, but not to whom the other node does not know as its client. */
static void answers_through_the_tunnel(void)
{
    struct sockaddr_storage peer;
    socklen_t len = sizeof(peer);
    char byte;
    hosts_set_far(true);
    put_service("", "");
    put_endpoint(B1, "");
    int client = host_socket(CLIENT, SOCK_DGRAM, host_ip(NODE_A), 80),
        server = host_socket(B1, SOCK_DGRAM, NULL, PORT);
    assert_int_equal(send(client, "1", 1, 0), 1);
    assert_true(hosts_ready(server, POLLIN, true));
    assert_int_equal(recvfrom(server, &byte, 1, 0, (struct sockaddr *)&peer, &len), 1);
    assert_int_equal(connect(server, (struct sockaddr *)&peer, len), 0);
    hosts_stop();
    hosts_apply();
    assert_true(arrives(server, client, true));

    host_configure(CLIENT, mem_printf("route add %s via %s", host_ip(B1), host_ip(NODE_A)));
    len = sizeof(peer);
    assert_int_equal(getsockname(server, (struct sockaddr *)&peer, &len), 0);
    assert_int_equal(connect(client, (struct sockaddr *)&peer, len), 0);
    json_object_clear(hosts.models[NODE_A].slices); /* which makes that node forget the flow */
    json_object_set_new(hosts.models[NODE_A].stale_services, "one/s", json_true());
    hosts_apply();
    assert_false(arrives(server, client, false));
    host_configure(CLIENT, mem_printf("route del %s", host_ip(B1)));
    close(client);
    close(server);
}

/* ---- endpoints in a host's network ---- */

#define KEEP "'katena.io/masquerade':'false'"
#define BULK 1400 /* bytes: one packet on these links */

/* As a program does that listens at all addresses. */
static void answer(int server, int type, size_t size)
{
    static const char bytes[BULK];
    struct sockaddr_storage peer = {0};
    struct ip address;
    socklen_t len = sizeof(peer);
    assert_true(hosts_ready(server, POLLIN, true));
    if (type == SOCK_STREAM) {
        int fd = accept(server, (struct sockaddr *)&peer, &len);
        assert_int_equal(send(fd, bytes, size, 0), size);
        close(fd);
    } else {
        assert_int_equal(recvfrom(server, NULL, 0, 0, (struct sockaddr *)&peer, &len), 0);
        assert_int_equal(sendto(server, bytes, size, 0, (struct sockaddr *)&peer, len), size);
    }
    assert_true(ip_from_socket(&address, (struct sockaddr *)&peer));
    ip_print(seen, &address);
}

/* A datagram that is too large for the way is lost, and its sender learns from that: so it is asked for
 * twice.
 */
static void fetch(int client, int server, int type, size_t size)
{
    char bytes[BULK];
    for (int i = 0; i < (type == SOCK_DGRAM && size == BULK ? 2 : 1); i++) {
        assert_true(type == SOCK_STREAM || send(client, "", 0, 0) == 0);
        answer(server, type, size);
    }
    for (ssize_t n; size; size -= (size_t)n) {
        assert_true(hosts_ready(client, POLLIN, true));
        assert_true((n = recv(client, bytes, size, 0)) > 0);
    }
}

/* By TCP and UDP, from port 80 of NODE_A and a port of NODE_B. */
static void assert_host_sees(enum host from, int port, size_t size, const char *expected)
{
    static const int types[] = {SOCK_STREAM, SOCK_DGRAM};
    for (size_t i = 0; i < 2; i++) {
        int server = host_socket(NODE_B, types[i], NULL, port),
            client = host_socket(from, types[i], host_ip(NODE_A), 80);
        fetch(client, server, types[i], size);
        assert_string_equal(seen, expected);
        close(client);
        close(server);
    }
}

static void put_host_endpoint(enum host node, int port, bool gone)
{
    hosts_note(proxy_model_slice,
               jq("{'metadata':{'namespace':'one','name':'h%d','labels':{'kubernetes.io/service-name':'s'}},"
                  "'ports':[{'port':%d},{'port':%d,'protocol':'UDP'}],"
                  "'endpoints':[{'addresses':['%s'],'nodeName':'n%d'}]}",
                  node, port, port, host_ip(node), node),
               gone);
    hosts_apply();
}

static void hosts_see_clients_on_request(void)
{
    put_host_endpoint(NODE_B, PORT, false);
    put_service("", "");
    assert_host_sees(CLIENT, PORT, 1, host_ip(NODE_A));
    put_service(KEEP, "");
    assert_host_sees(CLIENT, PORT, 1, host_ip(CLIENT));
    assert_host_sees(NODE_A, PORT, 1, host_ip(NODE_A));
    assert_host_sees(A1, PORT, 1, host_ip(NODE_A));
    make_older("hosts");
    assert_host_sees(CLIENT, PORT, 1, host_ip(NODE_A));
    put_service("", "");
    host_enter(NODE_B);
    net_run("! (ip rule; ip -6 rule) | grep -e 0x1fff -e sport");
}

static void hosts_behind_routers_do_not(void)
{
    hosts_set_far(true);
    put_host_endpoint(NODE_B, PORT, false);
    put_service(KEEP, "");
    assert_host_sees(CLIENT, PORT, 1, host_ip(NODE_A));
}

/* It is another Service with the same endpoint that asks. */
static void hosts_only_for_who_asks(void)
{
    hosts_note(proxy_model_service,
               jq("{'metadata':{'namespace':'one','name':'other','annotations':{" KEEP "}},"
                  "'spec':{'clusterIP':'%s','ports':[{'port':80,'nodePort':30081}]}}",
                  by_family("10.43.0.8", "fd00:43::8")),
               false);
    hosts_note(
        proxy_model_slice,
        jq("{'metadata':{'namespace':'one','name':'o','labels':{'kubernetes.io/service-name':'other'}},"
           "'ports':[{'port':%d}],'endpoints':[{'addresses':['%s']}]}",
           PORT, host_ip(NODE_B)),
        false);
    put_host_endpoint(NODE_B, PORT, false);
    put_service("", "");
    assert_host_sees(CLIENT, PORT, 1, host_ip(NODE_A));
}

/* The client has an address beyond the nodes' network, to which NODE_A has a narrow way, and NODE_B at first
 * none. */
static void hosts_and_a_distant_client(void)
{
    const char *far = by_family("198.51.100.9", "2001:db8:9::9"), *router = host_ip(CLIENT),
               *all = by_family("0.0.0.0/0", "::/0");
    put_host_endpoint(NODE_B, PORT, false);
    put_service(KEEP, "");
    host_configure(CLIENT, mem_printf("addr add %s dev br0 %s", far, by_family("", "nodad")));
    host_configure(CLIENT, mem_printf("route add %s dev br0 src %s", host_ip(NODE_A), far));
    host_configure(NODE_A, mem_printf("route add %s via %s mtu lock 1300", far, router));
    host_configure(NODE_B, mem_printf("route del %s", all));
    assert_host_sees(CLIENT, PORT, 1, far);
    host_configure(NODE_B, mem_printf("route add %s via %s", all, router));
    assert_host_sees(CLIENT, PORT, BULK, far);
    host_configure(NODE_A, mem_printf("route del %s", far));
    host_configure(CLIENT, mem_printf("route del %s\naddr del %s/%d dev br0", host_ip(NODE_A), far,
                                      ip_family_bits(hosts.family)));
}

/* The endpoint's port is the balancer's, too, as that of an ingress controller is. B1 stands for the
 * endpoints to which NODE_B might pass a connection on once more. */
static void hosts_at_the_balancers_port(void)
{
    put_host_endpoint(NODE_B, 80, false);
    put_service(KEEP, "");
    json_auto_t *before = json_deep_copy(hosts.models[NODE_A].slices);
    put_endpoint(B1, "");
    json_object_update(hosts.models[NODE_A].slices, before);
    json_object_set_new(hosts.models[NODE_A].stale_services, "one/s", json_true());
    hosts_apply();
    for (int i = 0; i < 8; i++)
        assert_host_sees(CLIENT, 80, 1, host_ip(CLIENT));
}

/* One socket of the client asks by way of NODE_A, and then NODE_B itself. */
static void hosts_follow_the_client(void)
{
    struct sockaddr_storage direct;
    socklen_t len = sizeof(direct);
    put_host_endpoint(NODE_B, PORT, false);
    put_service(KEEP, "");
    int server = host_socket(NODE_B, SOCK_DGRAM, NULL, PORT),
        client = host_socket(CLIENT, SOCK_DGRAM, host_ip(NODE_A), 80),
        other = host_socket(CLIENT, SOCK_DGRAM, host_ip(NODE_B), PORT);
    fetch(client, server, SOCK_DGRAM, 1);
    assert_int_equal(getpeername(other, (struct sockaddr *)&direct, &len), 0);
    assert_int_equal(connect(client, (struct sockaddr *)&direct, len), 0);
    fetch(client, server, SOCK_DGRAM, 1);
    close(other);
    close(client);
    close(server);
}

static void connections_outlast_a_hosts_endpoint(void)
{
    put_host_endpoint(NODE_B, PORT, false);
    put_service(KEEP, "");
    int server = host_socket(NODE_B, SOCK_STREAM, NULL, PORT),
        client = host_socket(CLIENT, SOCK_STREAM, host_ip(NODE_A), 80);
    assert_true(hosts_ready(server, POLLIN, true));
    int taken = accept(server, NULL, NULL);
    put_host_endpoint(NODE_B, PORT, true);
    hosts_stop();
    hosts_apply();
    assert_true(arrives(taken, client, true) && arrives(client, taken, true));
    close(taken);
    close(client);
    close(server);
}

/* B1 has brought an address of NODE_A's network along, as only a cluster without IPv6 allows. */
static void guests_see_clients_on_request(void)
{
    if (hosts.family == IP_V6)
        return;
    host_configure(B1, mem_strdup("addr add 10.42.0.9/32 dev eth0"));
    host_configure(NODE_B, mem_printf("route add unreachable %s", host_ip(CLIENT)));
    hosts_stop();
    for (int n = 0; n < HOSTS_NODES; n++) {
        hosts.options[n].pod_cidr = n ? "10.42.1.0/24" : "10.42.0.0/24";
        hosts.options[n].cluster_cidr = "10.42.0.0/17";
        json_object_set_new(json_object_get(hosts.models[n].nodes, "n0"), "lent", json_string("10.42.0.9=u"));
        hosts.models[n].lends = true;
    }
    hosts_note(proxy_model_pod,
               jq("{'metadata':{'namespace':'one','name':'guest','uid':'u'},'spec':{'nodeName':'n1'},"
                  "'status':{'podIP':'10.42.0.9'}}"),
               false);
    hosts_note(proxy_model_slice,
               jq("{'metadata':{'namespace':'one','name':'g','labels':{'kubernetes.io/service-name':'s'}},"
                  "'ports':[{'port':8080}],'endpoints':[{'addresses':['10.42.0.9'],'nodeName':'n1'}]}"),
               false);
    for (int far = 0; far <= 1; far++) {
        hosts_set_far(far);
        put_service("", "");
        visit(CLIENT, host_ip(NODE_A), 80);
        assert_string_equal(seen, far ? "10.42.0.0" : host_ip(NODE_A));
        put_service(KEEP, "");
        for (enum host from = NODE_A; from <= A2; from++)
            assert_int_equal(visit(from, host_ip(NODE_A), 80), B1);
        visit(CLIENT, host_ip(NODE_A), 80);
        assert_string_equal(seen, host_ip(CLIENT));
    }
    host_configure(NODE_B, mem_printf("route del unreachable %s", host_ip(CLIENT)));
    visit(CLIENT, host_ip(NODE_B), 80);
    assert_string_equal(seen, host_ip(CLIENT));
    make_older("hosts");
    visit(CLIENT, host_ip(NODE_A), 80);
    assert_string_equal(seen, "10.42.0.0");
    host_configure(B1, mem_strdup("addr del 10.42.0.9/32 dev eth0"));
}

/* B1 is linked to its node as Cilium and Calico do it: by an interface that has no address there. */
static void names_with_another_plugin(void)
{
    const char *dns = hosts.options[NODE_B].dns_address, *node_ips[] = {host_ip(NODE_B), OUTER_IP};
    host_configure(NODE_B, mem_printf("link add lxc type veth peer name lxc netns /proc/self/fd/%d",
                                      hosts.namespaces[B1]));
    for (int i = 0; i < 2; i++)
        host_configure(i ? B1 : NODE_B, mem_printf("link set lxc addrgenmode none\n"
                                                   "link set lxc address 02:00:00:00:02:00 arp off up\n"
                                                   "route add %s dev lxc",
                                                   i ? dns : host_ip(B1)));
    int server = host_socket(NODE_B, SOCK_STREAM, NULL, HOSTS_DNS_PORT);
    for (int i = 0; i < 2; i++) {
        hosts_stop();
        hosts.options[NODE_B].pod_cidr = NULL;
        hosts.options[NODE_B].node_ips = node_ips[i];
        hosts_apply();
        int client = host_socket(B1, SOCK_STREAM, dns, 53);
        assert_true(hosts_ready(server, POLLIN, true));
        close(accept(server, NULL, NULL));
        close(client);
    }
    close(server);
    host_configure(NODE_B, mem_strdup("link del lxc"));
}

static void source_ranges(void)
{
    put_endpoint(A1, "");
    put_service("", "'loadBalancerSourceRanges':['10.42.200.0/31 ','fd00:42:0:200::/127'],");
    visit(CLIENT, host_ip(NODE_A), 80);
    assert_dropped(B1, host_ip(NODE_A), 80);
    put_service("'service.beta.kubernetes.io/load-balancer-source-ranges':'192.0.2.0/24, 198.51.100.0/24'",
                "");
    assert_dropped(CLIENT, host_ip(NODE_A), 80);
    visit(B1, SERVICE_IP, 80);
}

static void assert_health(enum host node, const char *status, const char *count)
{
    static const char request[] = "GET /healthz HTTP/1.0\r\n\r\n";
    char answer[1024] = "";
    int fd = host_socket(CLIENT, SOCK_STREAM, host_ip(node), 31000);
    assert_true(hosts_ready(fd, POLLOUT, true));
    fcntl(fd, F_SETFL, 0);
    assert_true(send(fd, request, strlen(request), 0) > 0 &&
                recv(fd, answer, sizeof(answer) - 1, MSG_WAITALL) > 0);
    close(fd);
    assert_non_null(strstr(answer, status));
    assert_non_null(strstr(answer, count));
}

static void local_traffic(void)
{
    put_service("", "'externalTrafficPolicy':'Local','healthCheckNodePort':31000,");
    put_endpoint(B1, "");
    assert_dropped(CLIENT, host_ip(NODE_A), 80);
    visit(CLIENT, host_ip(NODE_B), 30080);
    assert_string_equal(seen, host_ip(CLIENT));
    assert_health(NODE_A, " 503 ", "\"localEndpoints\":0");
    int silent[80]; /* more than a port holds */
    for (size_t i = 0; i < sizeof(silent) / sizeof(*silent); i++)
        silent[i] = host_socket(CLIENT, SOCK_STREAM, host_ip(NODE_B), 31000);
    assert_health(NODE_B, " 200 ", "\"localEndpoints\":1");
    for (size_t i = 0; i < sizeof(silent) / sizeof(*silent); i++)
        close(silent[i]);
}

static void affinity(void)
{
    put_service("", "'sessionAffinity':'ClientIP',");
    put_endpoint(B1, "");
    for (enum host from = A1; from <= B1; from++)
        visit(from, SERVICE_IP, 80);
    put_endpoint(A1, "");
    put_endpoint(A2, "");
    hosts_stop();
    hosts_apply();
    for (enum host from = A1; from <= B1; from++)
        assert_always(from, B1);
    put_endpoint(B1, NULL);
    assert_always(B1, visit(B1, SERVICE_IP, 80));
    put_service("",
                "'sessionAffinity':'ClientIP','sessionAffinityConfig':{'clientIP':{'timeoutSeconds':600}},");
    visit(B1, SERVICE_IP, 80);
    host_enter(NODE_B);
    net_run("nft list ruleset | grep -Eq 'expires (10|[5-9])m'");
}

static void zones(void)
{
    put_service("", "");
    put_endpoint(B1, "'hints':{'forZones':[{'name':'z1'}]},");
    assert_always(A2, B1);
    put_endpoint(A1, "'hints':{'forZones':[{'name':'z0'}]},");
    assert_always(A2, A1);
    assert_always(NODE_B, B1);
}

static void datagrams_follow_endpoints(void)
{
    int client = host_socket(CLIENT, SOCK_DGRAM, host_ip(NODE_A), 80);
    put_service("", "");
    for (enum host pod = A1; pod <= B1; pod++) {
        int server = host_socket(pod, SOCK_DGRAM, NULL, PORT);
        put_endpoint(pod, "");
        assert_true(arrives(client, server, true));
        put_endpoint(pod, NULL);
        close(server);
    }
    close(client);
}

static void for_both_families(void (*test)(void))
{
    if (!hosts.namespaces[B1] && !hosts_make())
        skip();
    api = fake_client_new();
    for (enum ip_family family = IP_V4; family <= IP_V6; family++) {
        print_message("%s\n", ip_family_name(family));
        hosts_begin(family, &api->base);
        put_pod(A1, "one", "db", 91);
        put_pod(A2, "one", "web", 92);
        put_pod(B1, "two", "web", 93);
        hosts_apply();
        for (int i = 0; i < 3; i++)
            listeners[i] =
                (struct pollfd){.fd = host_socket(A1 + i, SOCK_STREAM, NULL, PORT), .events = POLLIN};
        test();
        for (int i = 0; i < 3; i++)
            close(listeners[i].fd);
        hosts_end();
    }
    fake_client_free(api);
}

static void run(void **state)
{
    for_both_families((void (*)(void)) * state);
}

#define CASE(test)                                                     \
    {                                                                  \
        .name = #test, .test_func = run, .initial_state = (void *)test \
    }

static const struct CMUnitTest tests[] = {
    CASE(ingress_by_peers),
    CASE(ingress_of_another_node),
    CASE(ports),
    CASE(egress),
    CASE(clients_keep_their_address),
    CASE(node_ports_without_a_balancer),
    CASE(outer_addresses),
    CASE(clients_through_the_tunnel),
    CASE(answers_through_the_tunnel),
    CASE(hosts_see_clients_on_request),
    CASE(hosts_behind_routers_do_not),
    CASE(hosts_only_for_who_asks),
    CASE(hosts_and_a_distant_client),
    CASE(hosts_at_the_balancers_port),
    CASE(hosts_follow_the_client),
    CASE(connections_outlast_a_hosts_endpoint),
    CASE(guests_see_clients_on_request),
    CASE(names_with_another_plugin),
    CASE(too_many_rules),
    CASE(source_ranges),
    CASE(local_traffic),
    CASE(affinity),
    CASE(zones),
    CASE(datagrams_follow_endpoints),
};
UNIT_MAIN(tests)
