/* See dns.h. Watch callbacks update the zone under the lock; the DNS thread reads it under the lock. */
#include "dns/dns_internal.h"

#include "base/fnv.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "client/kube.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#define PORT_FIRST 20000 /* below the ports of Services and of outgoing connections */
#define PORT_COUNT 10000
#define PORT_TRIES 100
#define BACKLOG 64
#define OPTIONAL_WAIT_S 2
#define THREAD_STACK (512 * 1024)

/* ---- the names ---- */

static void note(struct dns *dns, enum zone_kind kind, enum client_event event, const json_t *object)
{
    pthread_mutex_lock(&dns->lock);
    if (event == CLIENT_DELETED)
        zone_remove(&dns->zone, kind, object);
    else if (event != CLIENT_SYNCED)
        zone_set(&dns->zone, kind, object);
    else if (--*(kind == ZONE_NODE ? &dns->unsynced_optional : &dns->unsynced) == 0)
        pthread_cond_signal(&dns->wake);
    pthread_mutex_unlock(&dns->lock);
}

static void service_event(void *arg, enum client_event event, const json_t *service)
{
    note(arg, ZONE_SERVICE, event, service);
}

static void slice_event(void *arg, enum client_event event, const json_t *slice)
{
    note(arg, ZONE_SLICE, event, slice);
}

static void pod_event(void *arg, enum client_event event, const json_t *pod)
{
    note(arg, ZONE_POD, event, pod);
}

static void node_event(void *arg, enum client_event event, const json_t *node)
{
    note(arg, ZONE_NODE, event, node);
}

/* configmap NULL: it is gone. */
static void set_custom(struct dns *dns, const json_t *configmap)
{
    struct custom *old = dns->custom, *custom = configmap ? custom_read(configmap, dns->address, old) : NULL;
    pthread_mutex_lock(&dns->lock);
    dns->custom = custom;
    pthread_mutex_unlock(&dns->lock);
    custom_free(old);
    reporter_set(dns->reporter, configmap, custom ? custom_problems(custom) : NULL);
}

static void custom_event(void *arg, enum client_event event, const json_t *configmap)
{
    struct dns *dns = arg;
    if (event != CLIENT_SYNCED) {
        set_custom(dns, event == CLIENT_DELETED ? NULL : configmap);
        return;
    }
    pthread_mutex_lock(&dns->lock);
    dns->unsynced_optional--;
    pthread_cond_signal(&dns->wake);
    pthread_mutex_unlock(&dns->lock);
}

/* ---- the sockets ---- */

/* Of the family of the cluster's DNS address alone: the rules keep strangers away only there. */
static int open_socket(const struct dns *dns, int type, int port)
{
    bool six = ip_family_of(dns->address) == IP_V6;
    /* Family and port are in the same places in both kinds. */
    union dns_socket_address address = {
        .six = {.sin6_family = six ? AF_INET6 : AF_INET, .sin6_port = htons((uint16_t)port)}};
    int fd = socket(address.any.sa_family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), one = 1;
    if (six)
        setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &one, sizeof(one));
    if (type == SOCK_STREAM)
        setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one));
    else
        setsockopt(fd, six ? IPPROTO_IPV6 : IPPROTO_IP, six ? IPV6_RECVPKTINFO : IP_PKTINFO, &one,
                   sizeof(one));
    if (fd >= 0 && !bind(fd, &address.any, sizeof(address)) && (type == SOCK_DGRAM || !listen(fd, BACKLOG)))
        return fd;
    int why = errno;
    if (fd >= 0)
        close(fd);
    errno = why;
    return -1;
}

/* Takes a socket for datagrams, and opens one for streams at the same port; false: it is taken, or errno says
 * what else is wrong. */
static bool listen_beside(struct dns *dns, int datagrams)
{
    union dns_socket_address address = {.six.sin6_port = 0};
    socklen_t size = sizeof(address);
    bool bound = datagrams >= 0 && !getsockname(datagrams, &address.any, &size);
    int port = bound ? ntohs(address.six.sin6_port) : 0,
        streams = port ? open_socket(dns, SOCK_STREAM, port) : -1;
    if (streams < 0) {
        if (datagrams >= 0)
            close(datagrams);
        return false;
    }
    dns->port = port;
    dns->datagrams = (struct loop_source){.ready = dns_datagram_ready, .due_us = LOOP_NEVER};
    dns->streams = (struct loop_source){.ready = dns_stream_ready, .due_us = LOOP_NEVER};
    loop_add(&dns->loop, &dns->datagrams, datagrams, EPOLLIN);
    loop_add(&dns->loop, &dns->streams, streams, EPOLLIN);
    return true;
}

/* A port that is the same after each restart, as long as nobody else has taken it: the kernel remembers for a
 * while where it sent a client's packets. */
static int listen_somewhere(struct dns *dns, const char *data_dir, struct err *err)
{
    uint32_t h = fnv32(data_dir, strlen(data_dir));
    for (uint32_t i = 0; i < PORT_TRIES; i++)
        if (listen_beside(dns, open_socket(dns, SOCK_DGRAM, PORT_FIRST + (int)((h + i) % PORT_COUNT))))
            return 0;
    return err_set_errno(err, "cannot listen for DNS queries from pods");
}

/* ---- the thread ---- */

/* Until all names are known, questions wait in the sockets. Nodes and the custom configuration are read by
 * other roles, which a cluster may lack; Services resolve without them. */
static bool await_names(struct dns *dns)
{
    pthread_mutex_lock(&dns->lock);
    while (dns->unsynced && !dns->stopping)
        pthread_cond_wait(&dns->wake, &dns->lock);
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += OPTIONAL_WAIT_S;
    for (int rc = 0; dns->unsynced_optional && !dns->stopping && !rc;)
        rc = pthread_cond_clockwait(&dns->wake, &dns->lock, CLOCK_MONOTONIC, &until);
    bool stopping = dns->stopping;
    pthread_mutex_unlock(&dns->lock);
    return !stopping;
}

static void *dns_thread(void *arg)
{
    struct dns *dns = arg;
    if (await_names(dns))
        loop_run(&dns->loop);
    return NULL;
}

/* ---- */

static void dns_free(struct dns *dns)
{
    struct loop_source *source;
    if (dns->port) {
        loop_remove(&dns->loop, &dns->datagrams);
        loop_remove(&dns->loop, &dns->streams);
    }
    forwarders_free(dns->forwarders);
    upstream_free(dns->upstream);
    while ((source = TAILQ_FIRST(&dns->loop.sources)))
        source->expired(source); /* a connection, which nothing keeps any more */
    loop_close(&dns->loop);
    reporter_free(dns->reporter);
    custom_free(dns->custom);
    zone_free(&dns->zone);
    pthread_cond_destroy(&dns->wake);
    pthread_mutex_destroy(&dns->lock);
    free(dns->address);
    free(dns->root);
    free(dns);
}

static void init_zone(struct dns *dns, const struct dns_options *options)
{
    zone_init(&dns->zone);
    if (options->cluster_cidr)
        zone_add_network(&dns->zone, options->cluster_cidr);
    if (options->service_cidr)
        zone_add_network(&dns->zone, options->service_cidr);
}

int dns_start(struct dns **out, const struct dns_options *options, struct err *err)
{
    struct dns *dns = mem_zalloc(sizeof(*dns));
    int rc = loop_open(&dns->loop, err);
    if (rc) {
        if (options->datagrams_fd)
            close(options->datagrams_fd);
        free(dns);
        return rc;
    }
    dns->address = mem_strdup(options->address);
    dns->root = mem_strdup(options->root ? options->root : "");
    dns->upstream = upstream_new(&dns->loop, dns->root, dns->address);
    dns->forwarders = forwarders_new(&dns->loop);
    dns->reporter = reporter_new(options->client);
    dns->unsynced = 3;
    dns->unsynced_optional = DNS_WATCHES - dns->unsynced;
    pthread_mutex_init(&dns->lock, NULL);
    pthread_cond_init(&dns->wake, NULL);
    init_zone(dns, options);
    if (!options->datagrams_fd || !listen_beside(dns, options->datagrams_fd))
        rc = listen_somewhere(dns, options->data_dir, err);
    thread_owner_release(&dns->loop.owner);
    if (!rc)
        rc = thread_start(&dns->thread, THREAD("dns", .stack_size = THREAD_STACK), dns_thread, dns, err);
    if (rc) {
        dns_free(dns);
        return rc;
    }
    dns->watches[0] = client_watch_start(options->client, &kube_services, NULL, NULL, service_event, dns);
    dns->watches[1] = client_watch_start(options->client, &kube_endpointslices, NULL, NULL, slice_event, dns);
    dns->watches[2] = client_watch_start(options->client, &kube_pods, NULL, NULL, pod_event, dns);
    dns->watches[3] = client_watch_start(options->client, &kube_nodes, NULL, NULL, node_event, dns);
    dns->watches[4] = client_watch_start(options->client, &kube_configmaps, CUSTOM_NAMESPACE,
                                         "metadata.name=" CUSTOM_CONFIGMAP, custom_event, dns);
    log_info("dns", "serving cluster DNS at %s, from port %d", dns->address, dns->port);
    *out = dns;
    return 0;
}

void dns_stop(struct dns *dns)
{
    if (!dns)
        return;
    for (size_t i = 0; i < DNS_WATCHES; i++)
        client_watch_stop(dns->watches[i]);
    pthread_mutex_lock(&dns->lock);
    dns->stopping = true;
    pthread_cond_signal(&dns->wake);
    pthread_mutex_unlock(&dns->lock);
    loop_end(&dns->loop);
    pthread_join(dns->thread, NULL);
    dns_free(dns);
}

int dns_stop_for_next(struct dns *dns)
{
    int fd = dns ? fcntl(dns->datagrams.fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1) : 0;
    dns_stop(dns);
    return fd > 0 ? fd : 0;
}

int dns_port(const struct dns *dns)
{
    return dns->port;
}
