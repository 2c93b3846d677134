/* See dns.h. Watch callbacks write to the channel under the lock; one thread reads it, and supervises. */
#include "dns/dns.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "codec/json.h"
#include "dns/custom.h"
#include "dns/dns_launch.h"
#include "dns/dns_server.h"
#include "dns/dns_sockets.h"
#include "dns/reporter.h"
#include "dns/zone.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define SECOND_US INT64_C(1000000)
#define OPTIONAL_WAIT_US (2 * SECOND_US)
#define STALL_US (30 * SECOND_US) /* in which the server takes nothing */
#define STOP_US (2 * SECOND_US)
#define LOOK_MS 100
#define RESTART_MS 250
#define MESSAGE_MAX_BYTES ((size_t)1 << 20)
#define EXIT_POLLS 200
#define THREAD_STACK (512 * 1024)

struct dns {
    struct dns_options options; /* without its texts */
    char *address, *root;
    json_t *settings;
    int sockets[CHANNEL_SOCKETS], port, wake_fd;
    struct reporter *reporter;
    struct custom *custom; /* its watch's; NULL: there is none */
    pthread_t supervisor;
    atomic_bool stopping;

    /* Of one run of the server. */
    pid_t pid;
    pthread_t thread;
    struct kind_watch {
        struct dns *dns;
        enum zone_kind kind;
    } kinds[DNS_KINDS];
    struct client_watch *watches[DNS_KINDS + 1];

    pthread_mutex_t lock; /* for what follows */
    pthread_cond_t answered;
    struct channel channel;
    int unsynced, unsynced_optional;
    int64_t serve_us; /* when it begins without the optional watches; 0: there is no such time */
    struct reply {
        json_t *value;
        uint64_t count;
    } metrics, failed_names;
};

/* Under the lock. Takes the message. */
static void send_locked(struct dns *dns, json_t *message)
{
    bool waits = dns->channel.out.len;
    channel_send(&dns->channel, message);
    if (!waits && dns->channel.out.len)
        eventfd_write(dns->wake_fd, 1);
}

static void send_message(struct dns *dns, json_t *message)
{
    pthread_mutex_lock(&dns->lock);
    send_locked(dns, message);
    pthread_mutex_unlock(&dns->lock);
}

/* ---- the names ---- */

/* Until all names are known, queries wait in the sockets. Nodes and the custom configuration are read by
 * other roles, which a cluster may lack; Services resolve without them. */
static void note_synced(struct dns *dns, bool optional)
{
    pthread_mutex_lock(&dns->lock);
    --*(optional ? &dns->unsynced_optional : &dns->unsynced);
    if (!dns->unsynced && !dns->unsynced_optional)
        send_locked(dns, json_pack("{sb}", "synced", true));
    else if (!dns->unsynced && !optional)
        dns->serve_us = clock_mono_us() + OPTIONAL_WAIT_US;
    eventfd_write(dns->wake_fd, 1);
    pthread_mutex_unlock(&dns->lock);
}

static void on_object(void *arg, enum client_event event, const json_t *object)
{
    const struct kind_watch *w = arg;
    if (event == CLIENT_SYNCED) {
        note_synced(w->dns, w->kind == ZONE_NODE);
        return;
    }
    send_message(w->dns, dns_launch_records(w->kind, object, event == CLIENT_DELETED));
}

/* The node reads it too, so that it need not believe the server's account of its problems. */
static void on_custom(void *arg, enum client_event event, const json_t *object)
{
    struct dns *dns = arg;
    if (event == CLIENT_SYNCED) {
        note_synced(dns, true);
        return;
    }
    const json_t *configmap = event == CLIENT_DELETED ? NULL : object;
    struct custom *old = dns->custom;
    dns->custom = configmap ? custom_read(configmap, dns->address, old) : NULL;
    custom_free(old);
    send_message(dns, json_pack("{sO?}", "custom", configmap));
    reporter_set(dns->reporter, configmap, dns->custom ? custom_problems(dns->custom) : NULL);
}

static void watch(struct dns *dns)
{
    struct client *client = dns->options.client;
    for (enum zone_kind kind = 0; kind < DNS_KINDS; kind++) {
        dns->kinds[kind] = (struct kind_watch){dns, kind};
        dns->watches[kind] =
            client_watch_start(client, dns_launch_resources[kind], NULL, NULL, on_object, &dns->kinds[kind]);
    }
    dns->watches[DNS_KINDS] = client_watch_start(client, &kube_configmaps, CUSTOM_NAMESPACE,
                                                 "metadata.name=" CUSTOM_CONFIGMAP, on_custom, dns);
}

/* ---- one run of the server ---- */

static void *run_in_thread(void *fd)
{
    dns_server_run((int)(intptr_t)fd, false);
    return NULL;
}

/* Takes fd. */
static int spawn(struct dns *dns, int fd, struct err *err)
{
    int rc = dns->options.own_process ? dns_launch_process(&dns->pid, fd, err)
                                      : thread_start(&dns->thread, THREAD("dns", .stack_size = THREAD_STACK),
                                                     run_in_thread, (void *)(intptr_t)fd, err);
    if (rc || dns->options.own_process)
        close(fd);
    return rc;
}

static int begin_run(struct dns *dns, struct err *err)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends))
        return err_set_errno(err, "cannot start the DNS server");
    channel_send_sockets(ends[0], dns->sockets); /* without them it ends, and is started again */
    if (spawn(dns, ends[1], err)) {
        close(ends[0]);
        return err->code;
    }
    json_object_set_new(dns->settings, "servers", resolver_upstreams(dns->root, dns->address));
    pthread_mutex_lock(&dns->lock);
    dns->channel = (struct channel){.fd = ends[0]};
    dns->unsynced = ZONE_NODE;
    dns->unsynced_optional = 2;
    dns->serve_us = 0;
    send_locked(dns, json_incref(dns->settings));
    pthread_mutex_unlock(&dns->lock);
    watch(dns);
    return 0;
}

static void end_run(struct dns *dns)
{
    for (size_t i = 0; i <= DNS_KINDS; i++)
        client_watch_stop(dns->watches[i]);
    if (dns->options.own_process) {
        kill(dns->pid, SIGKILL);
        TEMP_FAILURE_RETRY(waitpid(dns->pid, NULL, 0));
    } else {
        pthread_join(dns->thread, NULL);
    }
    pthread_mutex_lock(&dns->lock);
    channel_close(&dns->channel);
    pthread_mutex_unlock(&dns->lock);
}

static void keep_reply(struct dns *dns, struct reply *reply, const json_t *value)
{
    if (!value)
        return;
    pthread_mutex_lock(&dns->lock);
    json_decref(reply->value);
    *reply = (struct reply){json_deep_copy(value), reply->count + 1};
    pthread_cond_broadcast(&dns->answered);
    pthread_mutex_unlock(&dns->lock);
}

static void on_message(void *arg, const json_t *message)
{
    struct dns *dns = arg;
    if (json_at(message, "servers"))
        send_message(dns, json_pack("{so}", "servers", resolver_upstreams(dns->root, dns->address)));
    if (json_str(message, "loop"))
        reporter_add_loop(dns->reporter, json_str(message, "loop"));
    keep_reply(dns, &dns->metrics, json_at(message, "metrics"));
    keep_reply(dns, &dns->failed_names, json_at(message, "failedNames"));
}

/* Writes what is due. Returns whether more is; *stalled_us is since when the server takes nothing, or 0. */
static bool flush(struct dns *dns, int64_t *stalled_us, bool *has_timer)
{
    pthread_mutex_lock(&dns->lock);
    if (dns->serve_us && (clock_mono_us() >= dns->serve_us || !dns->unsynced_optional)) {
        dns->serve_us = 0;
        send_locked(dns, json_pack("{sb}", "synced", true));
    }
    bool moved = channel_flush(&dns->channel), more = dns->channel.out.len;
    *stalled_us = !more || moved ? 0 : *stalled_us ?: clock_mono_us();
    *has_timer = dns->serve_us;
    pthread_mutex_unlock(&dns->lock);
    return more;
}

/* Until the server has ended or hangs. At a stop, it first answers the queries that it has read. */
static void attend(struct dns *dns)
{
    int64_t stalled_us = 0, stop_us = 0;
    for (bool has_timer;;) {
        if (dns->stopping && !stop_us) {
            stop_us = clock_mono_us() + STOP_US;
            send_message(dns, json_pack("{sb}", "stop", true));
        }
        bool more = flush(dns, &stalled_us, &has_timer);
        struct pollfd fds[] = {{dns->channel.fd, more ? POLLIN | POLLOUT : POLLIN, 0},
                               {dns->wake_fd, POLLIN, 0}};
        bool late =
            (stalled_us && clock_mono_us() > stalled_us + STALL_US) || (stop_us && clock_mono_us() > stop_us);
        if (late && dns->options.own_process)
            return;
        poll(fds, 2, more || has_timer || stop_us ? LOOK_MS : -1);
        eventfd_read(dns->wake_fd, &(eventfd_t){0});
        if (!channel_receive(&dns->channel, MESSAGE_MAX_BYTES, on_message, dns))
            return;
    }
}

static void *supervise(void *arg)
{
    struct dns *dns = arg;
    struct err err;
    for (bool runs = true;;) {
        if (runs) {
            attend(dns);
            end_run(dns);
        }
        if (dns->stopping)
            break;
        log_warn("dns", "%s; it is started again", runs ? "the DNS server has ended or hangs" : err.message);
        eventfd_read(dns->wake_fd, &(eventfd_t){0});
        poll(&(struct pollfd){dns->wake_fd, POLLIN, 0}, 1, dns->stopping ? 0 : RESTART_MS);
        runs = !dns->stopping && !begin_run(dns, &err);
    }
    return NULL;
}

/* ---- start and end ---- */

void dns_cleanup(const char *data_dir)
{
    pid_t pid = dns_launch_find(data_dir);
    for (int i = 0; pid && i < EXIT_POLLS && !kill(pid, SIGKILL); i++) /* its port is free when it has gone */
        usleep(1000);
}

static void dns_free(struct dns *dns)
{
    for (size_t i = 0; dns->port && i < CHANNEL_SOCKETS; i++)
        close(dns->sockets[i]);
    if (dns->wake_fd >= 0)
        close(dns->wake_fd);
    reporter_free(dns->reporter);
    custom_free(dns->custom);
    json_decref(dns->settings);
    json_decref(dns->metrics.value);
    json_decref(dns->failed_names.value);
    free(dns->address);
    free(dns->root);
    free(dns);
}

int dns_start(struct dns **out, const struct dns_options *options, struct err *err)
{
    struct dns *dns = mem_alloc(sizeof(*dns));
    *dns = (struct dns){.options = {.client = options->client, .own_process = options->own_process},
                        .address = mem_strdup(options->address),
                        .root = mem_strdup(options->root ?: ""),
                        .settings = dns_launch_settings(options),
                        .wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
                        .reporter = reporter_new(options->client),
                        .lock = PTHREAD_MUTEX_INITIALIZER,
                        .answered = PTHREAD_COND_INITIALIZER};
    struct err why = {0};
    if (dns->wake_fd < 0)
        err_set_errno(&why, "cannot start the DNS server");
    int lock = dns_launch_lock(options->data_dir);
    dns_cleanup(options->data_dir);
    dns->port = dns_sockets_open(dns->sockets, options, &why);
    dns_launch_unlock(lock);
    if (why.code || begin_run(dns, &why)) {
        dns_free(dns);
        return err_set(err, why.code, "%s", why.message);
    }
    thread_start_or_abort(&dns->supervisor, THREAD("dns-supervisor", .stack_size = THREAD_STACK), supervise,
                          dns);
    log_info("dns", "serving cluster DNS at %s, from port %d", dns->address, dns->port);
    *out = dns;
    return 0;
}

void dns_stop(struct dns *dns)
{
    if (!dns)
        return;
    dns->stopping = true;
    eventfd_write(dns->wake_fd, 1);
    pthread_join(dns->supervisor, NULL);
    dns_free(dns);
}

int dns_stop_for_next(struct dns *dns)
{
    int fd = dns ? fcntl(dns->sockets[0], F_DUPFD_CLOEXEC, STDERR_FILENO + 1) : 0;
    dns_stop(dns);
    return fd > 0 ? fd : 0;
}

int dns_port(const struct dns *dns)
{
    return dns->port;
}

/* The caller's; NULL: none came within a second. */
static json_t *ask_server(struct dns *dns, const char *request, const struct reply *reply)
{
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec++;
    pthread_mutex_lock(&dns->lock);
    uint64_t before = reply->count;
    send_locked(dns, json_pack("{sb}", request, true));
    for (int rc = 0; !rc && reply->count == before;)
        rc = pthread_cond_clockwait(&dns->answered, &dns->lock, CLOCK_MONOTONIC, &until);
    json_t *value = reply->count != before ? json_deep_copy(reply->value) : NULL;
    pthread_mutex_unlock(&dns->lock);
    return value;
}

void dns_put_metrics(struct dns *dns, struct buf *out)
{
    json_auto_t *text = dns ? ask_server(dns, "metrics", &dns->metrics) : NULL;
    buf_puts(out, json_or_empty_(text));
}

json_t *dns_failed_names(struct dns *dns)
{
    return ask_server(dns, "failedNames", &dns->failed_names);
}
