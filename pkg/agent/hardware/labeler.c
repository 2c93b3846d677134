/* See labeler.h. */
#include "hardware/labeler.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/worker.h"
#include "client/kube.h"
#include "hardware/discover.h"
#include "hardware/label_plan.h"
#include "reconcile/reconciler.h"

#include <linux/netlink.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#define RESCAN_US INT64_C(60000000) /* the kernel announces no change of swap, the governor or SELinux */
#define SETTLE_US INT64_C(1000000)  /* one device causes many events */
#define PAUSE_US INT64_C(5000000)   /* between the scans that events cause */
#define UEVENT_GROUP_KERNEL 1

struct hardware_labeler {
    struct reconciler *reconciler;
    int uevent_fd;
    struct client *client;
    const char *node_name;
    bool enabled;
    int64_t due_us, backoff_us, pause_end_us;
    json_t *missing; /* for hardware_keep_missing */
};

/* -1: devices are noticed only by the periodic scan. */
static int open_uevents(void)
{
    const struct sockaddr_nl address = {.nl_family = AF_NETLINK, .nl_groups = UEVENT_GROUP_KERNEL};
    int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, NETLINK_KOBJECT_UEVENT);
    if (fd < 0 || bind(fd, (const struct sockaddr *)&address, sizeof(address)) == 0)
        return fd;
    close(fd);
    return -1;
}

/* Whether any event adds or removes a device. Virtual ones, such as the interfaces of pods, do not count. */
static bool drain_uevents(int fd)
{
    static const char virtual[] = "@/devices/virtual/";
    char head[64] = "";
    bool relevant = false;
    for (ssize_t len; fd >= 0 && (len = recv(fd, head, sizeof(head), 0)) > 0;)
        relevant |= (!memcmp(head, "add@", 4) || !memcmp(head, "remove@", 7)) &&
                    !memmem(head, (size_t)len, virtual, strlen(virtual));
    return relevant;
}

static int sync_labels(const struct hardware_labeler *l, int64_t now_us, struct err *err)
{
    const struct hardware_host host = hardware_this_host();
    json_auto_t *found = l->enabled ? hardware_discover(&host) : json_object(), *node = NULL;
    if (!found)
        return err_set(err, ERR_UNAVAILABLE, "out of memory or file descriptors");
    int rc = client_get_lean(l->client, &kube_nodes, NULL, l->node_name, &node, err);
    if (!rc && l->enabled)
        hardware_keep_missing(found, l->missing, node, now_us);
    json_auto_t *patch = rc ? NULL : hardware_label_patch(node, found);
    if (!patch)
        return rc;
    return client_patch(l->client, &kube_nodes, NULL, NULL, l->node_name, CLIENT_PATCH_MERGE, patch, NULL,
                        err);
}

static int64_t pass(void *arg)
{
    struct hardware_labeler *l = arg;
    struct err err;
    int64_t now_us = clock_mono_us(), earliest_us = MAX(now_us + SETTLE_US, l->pause_end_us);
    if (drain_uevents(l->uevent_fd) && l->due_us > earliest_us) {
        l->due_us = earliest_us;
        l->pause_end_us = earliest_us + PAUSE_US;
    }
    if (now_us < l->due_us)
        return l->due_us - now_us;
    int rc = sync_labels(l, now_us, &err);
    if (rc && rc != ERR_CONFLICT && rc != ERR_NOT_FOUND)
        log_warn("hardware", "cannot update the hardware labels of node %s: %s", l->node_name, err.message);
    l->backoff_us = rc ? worker_backoff(l->backoff_us, SETTLE_US, RESCAN_US) : 0;
    l->due_us = now_us + (l->backoff_us ?: RESCAN_US);
    return rc || l->enabled ? l->due_us - now_us : RECONCILE_NEVER;
}

static bool has_labels(struct client *client, const char *node_name)
{
    json_auto_t *node = NULL;
    struct err err;
    return !client_get_lean(client, &kube_nodes, NULL, node_name, &node, &err) &&
           kube_annotation(node, HARDWARE_ANNOTATION);
}

struct hardware_labeler *hardware_labeler_start(struct client *client, const char *node_name, bool enabled)
{
    if (!enabled && !has_labels(client, node_name))
        return NULL;
    struct hardware_labeler *l = mem_alloc(sizeof(*l));
    *l = (struct hardware_labeler){
        .client = client, .node_name = node_name, .enabled = enabled, .missing = json_object()};
    l->uevent_fd = enabled ? open_uevents() : -1;
    l->reconciler = reconciler_new(&(struct reconciler_options){"hardware", client, .arg = l, .pass = pass});
    reconciler_set_fd(l->reconciler, l->uevent_fd);
    reconciler_wake(l->reconciler);
    return l;
}

void hardware_labeler_stop(struct hardware_labeler *labeler)
{
    if (!labeler)
        return;
    reconciler_free(labeler->reconciler);
    if (labeler->uevent_fd >= 0)
        close(labeler->uevent_fd);
    json_decref(labeler->missing);
    free(labeler);
}
