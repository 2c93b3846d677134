/*
 * Nodes, pods and a client, each in a network namespace of its own and with both families, for tests that
 * send real packets through what the proxy makes of objects. Host H of network N is 10.42.N.H and
 * fd00:42:0:N::H.
 *
 *                       ┌── NODE_A ── pods A1, A2    (network 0)
 *     CLIENT ── switch ─┤
 *     (network 200)     └── NODE_B ── pod B1         (network 1)
 */
#ifndef KATENA_TEST_HOSTS_FIXTURE_H
#define KATENA_TEST_HOSTS_FIXTURE_H

#include "json_text.h"
#include "net_fixture.h"

#include "base/mem.h"
#include "proxy/kernel.h"

#include <fcntl.h>
#include <netdb.h>
#include <pthread.h>

#define HOSTS_PATIENCE_MS 30000
#define HOSTS_SILENCE_MS 20 /* packets pass these links within the call that sends them */
#define HOSTS_DNS_PORT 20053

enum host { NODE_A, NODE_B, CLIENT, A1, A2, B1, HOSTS };
#define HOSTS_NODES 2

static const struct {
    int network, number;
    enum host bridge; /* whose it is plugged into */
} hosts_places[HOSTS] = {{200, 2, CLIENT}, {200, 3, CLIENT}, {200, 1, CLIENT},
                         {0, 2, NODE_A},   {0, 3, NODE_A},   {1, 2, NODE_B}};

static struct {
    int namespaces[HOSTS];
    char ips[HOSTS][IP_FAMILIES][IP_TEXT_MAX];
    enum ip_family family; /* that the test speaks now */
    struct proxy_options options[HOSTS_NODES];
    struct proxy_model models[HOSTS_NODES];
    struct kernel *kernels[HOSTS_NODES];
    bool far;              /* the nodes take each other for no neighbours */
    int wire[HOSTS_NODES]; /* the ends of what carries the tunnel's packets then */
    pthread_mutex_t lock;  /* of kernels, against the thread that delivers those */
} hosts = {.lock = PTHREAD_MUTEX_INITIALIZER};

static inline const char *by_family(const char *four, const char *six)
{
    return hosts.family == IP_V6 ? six : four;
}

static inline const char *host_ip(enum host host)
{
    return hosts.ips[host][hosts.family];
}

static inline void host_enter(enum host host)
{
    assert_int_equal(setns(hosts.namespaces[host], CLONE_NEWNET), 0);
}

/* Lines for ip(8), which are freed. */
static inline void host_configure(enum host host, char *lines)
{
    mem_auto char *command = mem_printf("echo '%s' | ip -batch -", lines);
    free(lines);
    host_enter(host);
    net_run(command);
}

static inline void host_bridge(enum host host, int network)
{
    host_configure(host,
                   mem_printf("link add br0 up address 02:00:00:00:01:0%d type bridge mcast_snooping 0\n"
                              "addr add 10.42.%d.1/24 dev br0\naddr add fd00:42:0:%d::1/64 dev br0 nodad",
                              host, network, network));
}

static inline void host_plug(enum host host)
{
    int network = hosts_places[host].network;
    host_configure(hosts_places[host].bridge,
                   mem_printf("link add p%d up master br0 type veth peer name eth0 netns /proc/self/fd/%d\n"
                              "link set p%d type bridge_slave hairpin %s",
                              host, hosts.namespaces[host], host, host >= A1 ? "on" : "off"));
    host_configure(host, mem_printf("link set eth0 address 02:00:00:00:00:0%d up\naddr add %s/24 dev "
                                    "eth0\naddr add %s/64 dev eth0 nodad\n"
                                    "route add default via 10.42.%d.1\nroute add ::/0 via fd00:42:0:%d::1",
                                    host, hosts.ips[host][IP_V4], hosts.ips[host][IP_V6], network, network));
}

static inline json_t *hosts_far_nodes(void *model)
{
    return hosts.far ? json_pack("{sb}", model == hosts.models ? "n1" : "n0", true) : json_object();
}

static inline void hosts_send_packet(void *model, const char *node, const void *bytes, size_t len)
{
    (void)node;
    send(hosts.wire[(struct proxy_model *)model - hosts.models], bytes, len, MSG_DONTWAIT);
}

static inline void *hosts_deliver(void *end)
{
    ptrdiff_t n = (int *)end - hosts.wire;
    uint8_t bytes[2048];
    for (ssize_t len; (len = recv(hosts.wire[n], bytes, sizeof(bytes), 0)) > 0;) {
        pthread_mutex_lock(&hosts.lock);
        if (hosts.kernels[n])
            kernel_receive_packet(hosts.kernels[n], hosts.options[!n].node_name, bytes, (size_t)len);
        pthread_mutex_unlock(&hosts.lock);
    }
    return NULL;
}

/* Whether the nodes' pods meet through the tunnel, from the next hosts_apply on. */
static inline void hosts_set_far(bool far)
{
    pthread_t thread;
    if (!hosts.wire[0]) {
        assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, hosts.wire), 0);
        for (int n = 0; n < HOSTS_NODES; n++)
            assert_int_equal(
                pthread_create(&thread, NULL, hosts_deliver, &hosts.wire[n]) ?: pthread_detach(thread), 0);
    }
    hosts.far = far;
    for (int n = 0; n < HOSTS_NODES; n++)
        hosts.models[n].stale_nodes = true;
}

/* False when that is not allowed here. */
static inline bool hosts_make(void)
{
    for (enum host h = 0; h < HOSTS; h++) {
        if (geteuid() != 0 || unshare(CLONE_NEWNET) != 0)
            return false;
        hosts.namespaces[h] = open("/proc/thread-self/ns/net", O_RDONLY);
        snprintf(hosts.ips[h][IP_V4], IP_TEXT_MAX, "10.42.%d.%d", hosts_places[h].network,
                 hosts_places[h].number);
        snprintf(hosts.ips[h][IP_V6], IP_TEXT_MAX,
                 hosts_places[h].network ? "fd00:42:0:%d::%d" : "fd00:42%.0d::%d", hosts_places[h].network,
                 hosts_places[h].number);
        net_run("ip link set lo up && echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad");
        if (h < HOSTS_NODES)
            net_run("cd /proc/sys/net && echo 1 | tee ipv4/ip_forward ipv4/conf/all/rp_filter "
                    ">ipv6/conf/all/forwarding");
    }
    host_bridge(CLIENT, 200);
    host_bridge(NODE_A, 0);
    host_bridge(NODE_B, 1);
    for (enum host h = 0; h < HOSTS; h++)
        if (h != CLIENT)
            host_plug(h);
    return true;
}

/* Tells both nodes of an object, which is freed. */
static inline void hosts_note(proxy_model_note *note, json_t *object, bool gone)
{
    for (int n = 0; n < HOSTS_NODES; n++)
        note(&hosts.models[n], object, gone);
    json_decref(object);
}

static inline void hosts_apply(void)
{
    struct err err;
    for (int n = 0; n < HOSTS_NODES; n++) {
        host_enter(n);
        pthread_mutex_lock(&hosts.lock);
        int rc = hosts.kernels[n] ? 0 : kernel_open(&hosts.kernels[n], &hosts.options[n], NULL, &err);
        pthread_mutex_unlock(&hosts.lock);
        if (rc)
            fail_msg("%s", err.message);
        kernel_plan(hosts.kernels[n], &hosts.models[n]);
        assert_true(kernel_apply(hosts.kernels[n]));
    }
}

/* As katena does when it ends: the next hosts_apply is that of a new process. */
static inline void hosts_stop(void)
{
    pthread_mutex_lock(&hosts.lock);
    for (int n = 0; n < HOSTS_NODES; n++) {
        kernel_close(hosts.kernels[n]);
        hosts.kernels[n] = NULL;
        hosts.models[n].stale_nodes = true;
    }
    pthread_mutex_unlock(&hosts.lock);
}

/* The nodes "n0" and "n1", which know nothing but each other. */
static inline void hosts_begin(enum ip_family family, struct client *client)
{
    static const char *const names[] = {"n0", "n1"};
    static const char *const pods[] = {"10.42.0.0/24,fd00:42::/64", "10.42.1.0/24,fd00:42:0:1::/64"};
    hosts.family = family;
    hosts.far = false;
    for (int n = 0; n < HOSTS_NODES; n++) {
        proxy_model_init(&hosts.models[n]);
        hosts.options[n] = (struct proxy_options){.client = client,
                                                  .node_name = names[n],
                                                  .node_ips = host_ip(n),
                                                  .data_dir = "/nonexistent",
                                                  .pod_cidr = pods[n],
                                                  .cluster_cidr = "10.42.0.0/17,fd00:42::/56",
                                                  .service_cidr = "10.43.0.0/16,fd00:43::/112",
                                                  .dns_address = by_family("10.43.0.10", "fd00:43::a"),
                                                  .dns_port = HOSTS_DNS_PORT,
                                                  .far_nodes = hosts_far_nodes,
                                                  .send_packet = hosts_send_packet,
                                                  .arg = &hosts.models[n]};
    }
    for (int n = 0; n < HOSTS_NODES; n++)
        hosts_note(
            proxy_model_node,
            jq("{'metadata':{'name':'n%d','labels':{'topology.kubernetes.io/zone':'z%d'},"
               "'annotations':{'katena.io/link-address':'02:00:00:00:00:0%d node-ports all-ways hosts'}},"
               "'spec':{'podCIDR':'10.42.%d.0/24','podCIDRs':['','fd00:42:0:%d::/"
               "64']},'status':{'addresses':["
               "{'type':'InternalIP','address':'%s'},{'type':'InternalIP','address':'%s'}]}}",
               n, n, n, n, n, hosts.ips[n][IP_V4], hosts.ips[n][IP_V6]),
            false);
}

static inline void hosts_end(void)
{
    hosts_stop();
    for (int n = 0; n < HOSTS_NODES; n++)
        proxy_model_free(&hosts.models[n]);
}

/* A socket of a host that begins to connect to an address; NULL: that listens. */
static inline int host_socket(enum host host, int type, const char *ip, int port)
{
    const struct addrinfo hints = {.ai_family = ip_family_domain(hosts.family),
                                   .ai_flags = AI_NUMERICHOST | AI_PASSIVE};
    mem_auto char *service = mem_printf("%d", port);
    struct addrinfo *info;
    host_enter(host);
    assert_int_equal(getaddrinfo(ip, service, &hints, &info), 0);
    int fd = socket(info->ai_family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), one = 1;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one));
    assert_true((ip ? connect : bind)(fd, info->ai_addr, info->ai_addrlen) == 0 || errno == EINPROGRESS);
    if (!ip && type == SOCK_STREAM)
        assert_int_equal(listen(fd, SOMAXCONN), 0);
    freeaddrinfo(info);
    return fd;
}

static inline bool hosts_ready(int fd, short event, bool expected)
{
    return poll(&(struct pollfd){.fd = fd, .events = event}, 1,
                expected ? HOSTS_PATIENCE_MS : HOSTS_SILENCE_MS) == 1;
}

/* Whether there is an answer to a connection, be it that nobody listens. */
static inline bool host_reaches(enum host from, const char *ip, int port, bool expected)
{
    int fd = host_socket(from, SOCK_STREAM, ip, port);
    bool answered = hosts_ready(fd, POLLOUT, expected);
    close(fd);
    return answered;
}
#define assert_passes(from, ip, port) assert_true(host_reaches(from, ip, port, true))
#define assert_dropped(from, ip, port) assert_false(host_reaches(from, ip, port, false))

#endif
