/* See standby.h. */
#include "dns/standby.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "codec/json.h"
#include "dns/custom.h"
#include "dns/dns_launch.h"
#include "dns/dns_sockets.h"

#include <poll.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define RETRY_MS 1000
#define FAILURE_RETRY_MS 10000
#define STALL_MS 10000 /* in which a new server takes nothing */
#define THREAD_STACK (512 * 1024)

struct dns_standby {
    struct dns_options options;
    int port, stop_fd;
    dns_standby_read_fn *read;
    void *arg;
    pthread_t thread;
    pid_t child; /* 0: none */
};

/* ---- a new server ---- */

static int send_records(const struct dns_standby *s, struct channel *channel, struct err *err)
{
    for (enum zone_kind kind = 0; kind < DNS_KINDS; kind++) {
        const struct client_request request = {.verb = CLIENT_LIST, .resource = *dns_launch_resources[kind]};
        json_auto_t *list = NULL;
        int rc = s->read(s->arg, &request, &list, err);
        if (rc)
            return rc;
        const json_t *items = json_at(list, "items");
        for (size_t i = 0; i < json_array_size(items); i++)
            channel_send(channel, dns_launch_records(kind, json_array_get(items, i), false));
    }
    return 0;
}

static int send_all(const struct dns_standby *s, struct channel *channel, struct err *err)
{
    const struct client_request request = {.verb = CLIENT_GET,
                                           .resource = kube_configmaps,
                                           .namespace = CUSTOM_NAMESPACE,
                                           .name = CUSTOM_CONFIGMAP};
    json_t *settings = dns_launch_settings(&s->options);
    json_object_set_new(settings, "servers", resolver_upstreams(s->options.root ?: "", s->options.address));
    channel_send(channel, settings);
    json_auto_t *custom = NULL;
    int rc = s->read(s->arg, &request, &custom, err);
    if ((rc && rc != ERR_NOT_FOUND) || send_records(s, channel, err))
        return err->code;
    channel_send(channel, json_pack("{sO? sb}", "custom", custom, "synced", true));
    while (channel->out.len)
        if (poll(&(struct pollfd){channel->fd, POLLOUT, 0}, 1, STALL_MS) <= 0 || !channel_flush(channel))
            return err_set(err, ERR_UNAVAILABLE, "the new DNS server has ended or hangs");
    return 0;
}

/* Queries wait in the sockets meanwhile. */
static int launch(struct dns_standby *s, const int sockets[CHANNEL_SOCKETS], struct err *err)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends))
        return err_set_errno(err, "cannot start the DNS server");
    struct channel channel = {.fd = ends[0]};
    channel_send_sockets(ends[0], sockets);
    int rc = dns_launch_process(&s->child, ends[1], err);
    close(ends[1]);
    rc = rc ?: send_all(s, &channel, err);
    channel_close(&channel);
    return rc;
}

static void end_child(struct dns_standby *s)
{
    if (s->child > 0 && !kill(s->child, SIGKILL))
        TEMP_FAILURE_RETRY(waitpid(s->child, NULL, 0));
    s->child = 0;
}

/* Returns how long to wait before the next look. */
static int replace(struct dns_standby *s)
{
    int sockets[CHANNEL_SOCKETS], rc = 0, lock = dns_launch_lock(s->options.data_dir);
    struct err err;
    if (dns_sockets_open_at(sockets, s->options.address, s->port)) {
        rc = launch(s, sockets, &err);
        for (size_t i = 0; i < CHANNEL_SOCKETS; i++)
            close(sockets[i]);
        if (rc) {
            end_child(s);
            log_warn("dns", "the DNS server has ended, and cannot be replaced: %s", err.message);
        } else {
            log_warn("dns", "the DNS server has ended; until the control plane is back, a new one serves the "
                            "stored names");
        }
    }
    dns_launch_unlock(lock);
    return rc ? FAILURE_RETRY_MS : RETRY_MS;
}

/* ---- the thread ---- */

/* Until the process has ended; without one, for the time. False: the standby stops. */
static bool await(const struct dns_standby *s, pid_t pid, int wait_ms)
{
    int process = pid ? (int)syscall(SYS_pidfd_open, pid, 0) : -1;
    struct pollfd fds[] = {{s->stop_fd, POLLIN, 0}, {process, POLLIN, 0}};
    TEMP_FAILURE_RETRY(poll(fds, 2, process < 0 ? wait_ms : -1));
    if (process >= 0)
        close(process);
    return !fds[0].revents;
}

static void *stand_by(void *arg)
{
    struct dns_standby *s = arg;
    for (bool goes_on = true; goes_on;) {
        if (s->child && waitpid(s->child, NULL, WNOHANG))
            s->child = 0;
        pid_t pid = dns_launch_find(s->options.data_dir) ?: s->child;
        goes_on = await(s, pid, pid ? RETRY_MS : replace(s));
    }
    end_child(s);
    return NULL;
}

struct dns_standby *dns_standby_start(const struct dns_options *options, int port, dns_standby_read_fn *read,
                                      void *arg)
{
    struct dns_standby *s = mem_alloc(sizeof(*s));
    *s = (struct dns_standby){
        .options = *options, .port = port, .stop_fd = eventfd(0, EFD_CLOEXEC), .read = read, .arg = arg};
    if (s->stop_fd >= 0 &&
        !thread_start(&s->thread, THREAD("dns-standby", .stack_size = THREAD_STACK), stand_by, s, NULL))
        return s;
    log_warn("dns",
             "out of resources: a DNS server that ends without the control plane will not be replaced");
    if (s->stop_fd >= 0)
        close(s->stop_fd);
    free(s);
    return NULL;
}

void dns_standby_stop(struct dns_standby *s)
{
    if (!s)
        return;
    eventfd_write(s->stop_fd, 1);
    pthread_join(s->thread, NULL);
    close(s->stop_fd);
    free(s);
}
