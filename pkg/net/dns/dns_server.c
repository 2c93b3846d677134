/* See dns_server.h. */
#include "dns/dns_server.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/rand.h"
#include "codec/json.h"
#include "dns/dns_internal.h"
#include "dns/hang_timer.h"
#include "dns/metrics.h"
#include "pattern/pattern.h"
#include "sandbox/sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <unistd.h>

#define ORPHAN_US INT64_C(600000000) /* longer than the watchdog and a restart take */
#define SERVERS_WAIT_US 200000

/* ---- the node ---- */

static struct dns_server *server_of(struct loop_source *messages)
{
    return (struct dns_server *)(void *)((char *)messages - offsetof(struct dns_server, messages));
}

static void expect(struct dns_server *dns)
{
    loop_expect(&dns->loop, &dns->messages, dns->node.out.len ? EPOLLIN | EPOLLOUT : EPOLLIN);
}

/* A node that hangs gets one message more at most. */
void dns_server_send(struct dns_server *dns, json_t *message)
{
    if (dns->node.fd < 0 || dns->node.out.len) {
        json_decref(message);
        return;
    }
    channel_send(&dns->node, message);
    expect(dns);
}

static void begin_serving(struct dns_server *dns)
{
    dns->serves = true;
    loop_add(&dns->loop, &dns->datagrams, dns->datagrams.fd, EPOLLIN);
    loop_add(&dns->loop, &dns->streams, dns->streams.fd, EPOLLIN);
}

static void set_custom(struct dns_server *dns, const json_t *configmap)
{
    struct custom *old = dns->custom;
    dns->custom = json_is_null(configmap)
                      ? NULL
                      : custom_read(configmap, json_str_or_empty(dns->settings, "address"), old);
    custom_free(old);
}

static void send_metrics(struct dns_server *dns)
{
    buf_auto struct buf text = BUF_INIT;
    dns_metrics_put(&text);
    dns_server_send(dns, json_pack("{ss}", "metrics", buf_str(&text)));
}

static void on_message(void *server, const json_t *message)
{
    struct dns_server *dns = server;
    if (json_str(message, "key"))
        zone_replace(&dns->zone, json_str(message, "key"), json_incref(json_at(message, "records")));
    if (json_object_get(message, "custom"))
        set_custom(dns, json_object_get(message, "custom"));
    if (json_at(message, "servers")) {
        json_decref(dns->servers);
        dns->servers = json_incref(json_at(message, "servers"));
        dns->awaits_servers = false;
    }
    if (json_at(message, "synced") && !dns->serves)
        begin_serving(dns);
    if (json_at(message, "metrics"))
        send_metrics(dns);
    if (json_at(message, "failedNames"))
        dns_server_send(dns, json_pack("{sO}", "failedNames", dns->failed_names));
    if (json_at(message, "stop"))
        loop_end(&dns->loop);
}

static void on_orphan_expired(struct loop_source *source)
{
    loop_end(&server_of(source)->loop);
}

/* The source stays, as a timer. */
static void lose_node(struct dns_server *dns)
{
    loop_remove(&dns->loop, &dns->messages);
    dns->node.fd = -1;
    channel_close(&dns->node);
    dns->messages.due_us = clock_mono_us() + (dns->serves ? ORPHAN_US : 0);
    loop_add(&dns->loop, &dns->messages, -1, 0);
}

void dns_server_catch_up(struct dns_server *dns)
{
    if (dns->node.fd >= 0 && !channel_receive(&dns->node, SIZE_MAX, on_message, dns))
        lose_node(dns);
}

static void on_ready(struct loop_source *source)
{
    struct dns_server *dns = server_of(source);
    if (channel_flush(&dns->node))
        expect(dns);
    dns_server_catch_up(dns);
}

/* Only the node can read the host's files. While it owes an answer, nothing waits for it again. */
static json_t *read_servers(void *server)
{
    struct dns_server *dns = server;
    int64_t until_us = clock_mono_us() + SERVERS_WAIT_US;
    if (dns->awaits_servers || dns->node.out.len)
        return json_incref(dns->servers);
    dns->awaits_servers = true;
    dns_server_send(dns, json_pack("{sb}", "servers", true));
    for (int64_t left_us;
         dns->awaits_servers && dns->node.fd >= 0 && (left_us = until_us - clock_mono_us()) > 0;) {
        poll(&(struct pollfd){.fd = dns->node.fd, .events = POLLIN}, 1, (int)(left_us / 1000) + 1);
        dns_server_catch_up(dns);
    }
    return json_incref(dns->servers);
}

/* ---- start and end ---- */

/* The node sends nothing else before it, and the rest stays in the socket. */
static json_t *read_settings(int fd)
{
    buf_auto struct buf line = BUF_INIT;
    for (char c; read(fd, &c, 1) == 1 && c != '\n';)
        buf_append(&line, &c, 1);
    return json_parse(buf_str(&line), line.len, NULL);
}

/* The directory stays open, for its lock. Returns whether the timer has been started. */
static bool confine(const json_t *settings, struct hang_timer *timer)
{
    int dir = open(json_str_or_empty(settings, "dataDir"), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct err err;
    prctl(PR_SET_NAME, DNS_SERVER_NAME);
    log_set_level((enum log_level)json_int_or(LOG_LEVEL_INFO, settings, "logLevel"));
    log_set_format(json_str_or_empty(settings, "logFormat"));
    resolver_configure(json_str_or_empty(settings, "domain"), NULL);
    if (dir < 0 || fcntl(dir, F_SETLK, &(struct flock){.l_type = F_RDLCK}) || chdir("/"))
        log_warn("dns", "cannot lock the data directory: %s", strerror(errno));
    bool has_timer = !hang_timer_start(timer, &err);
    if (!has_timer)
        log_warn("dns", "the DNS server will not be replaced if it hangs: %s", err.message);
    /* What these load and open at their first call is out of reach afterwards. */
    ldns_get_random();
    pattern_free(pattern_compile("", 0, &err));
    rand_below(2);
    if (sandbox_enter(&err))
        log_warn("dns", "the DNS server is not fully confined: %s", err.message);
    return has_timer;
}

/* timer may be NULL. */
static void serve(struct dns_server *dns, struct hang_timer *timer)
{
    struct loop_source *source;
    dns->failed_names = json_object();
    zone_init(&dns->zone);
    zone_add_network(&dns->zone, json_str_or_empty(dns->settings, "clusterCIDR"));
    zone_add_network(&dns->zone, json_str_or_empty(dns->settings, "serviceCIDR"));
    dns->servers = json_incref(json_at(dns->settings, "servers"));
    dns->upstream = upstream_new(&dns->loop, read_servers, dns);
    dns->forwarders = forwarders_new(&dns->loop);
    loop_add(&dns->loop, &dns->messages, dns->node.fd, EPOLLIN);
    if (timer)
        loop_add(&dns->loop, &timer->source, -1, 0);
    loop_run(&dns->loop);
    if (timer)
        loop_remove(&dns->loop, &timer->source);
    forwarders_free(dns->forwarders); /* their clients get an answer */
    upstream_free(dns->upstream);
    if (!dns->serves)
        begin_serving(dns);
    loop_remove(&dns->loop, &dns->datagrams);
    loop_remove(&dns->loop, &dns->streams);
    loop_remove(&dns->loop, &dns->messages);
    dns->node.fd = -1;
    while ((source = TAILQ_FIRST(&dns->loop.sources)))
        source->expired(source); /* a connection, which nothing keeps any more */
    loop_close(&dns->loop);
    custom_free(dns->custom);
    zone_free(&dns->zone);
    json_decref(dns->failed_names);
    json_decref(dns->servers);
}

void dns_server_run(int fd, bool own_process)
{
    int sockets[CHANNEL_SOCKETS] = {-1, -1};
    json_auto_t *settings = channel_receive_sockets(fd, sockets) ? read_settings(fd) : NULL;
    struct dns_server dns = {
        .node = {.fd = fd},
        .settings = settings,
        .messages = {.ready = on_ready, .expired = on_orphan_expired, .due_us = LOOP_NEVER},
        .datagrams = {.ready = dns_datagram_ready, .due_us = LOOP_NEVER, .fd = sockets[0]},
        .streams = {.ready = dns_stream_ready, .due_us = LOOP_NEVER, .fd = sockets[1]}};
    struct err err;
    struct hang_timer timer;
    bool has_timer = settings && own_process && confine(settings, &timer);
    if (settings && !loop_open(&dns.loop, &err))
        serve(&dns, has_timer ? &timer : NULL);
    else
        for (size_t i = 0; i < CHANNEL_SOCKETS && sockets[i] >= 0; i++)
            close(sockets[i]);
    channel_close(&dns.node);
}
