/* The kubelet API, which the API server calls for the logs, streams and resource usage of pods. */
#include "base/mem.h"
#include "base/thread.h"
#include "client/kube.h"
#include "client/kubelet_ops.h"
#include "codec/json.h"
#include "kubelet/container/log_read.h"
#include "kubelet/kubelet_internal.h"
#include "kubelet/node/running_pods.h"
#include "kubelet/node/usage.h"
#include "kubelet/metrics/metrics.h"

#include <fcntl.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define FIRST_SYNC_LOOK_US 2000
#define FIRST_SYNC_LOOKS 2500

static bool awaits_first_sync(struct kubelet *k, const char *uid)
{
    bool awaits = false;
    kubelet_lock(k);
    for (struct kubelet_pod *pod = k->pods; pod && !awaits; pod = pod->next) {
        if (uid && strcmp(pod->uid, uid) != 0)
            continue;
        pod_lock(pod);
        awaits = pod->has_unread_containers && (pod->object || !k->synced);
        pod_unlock(pod);
    }
    kubelet_unlock(k);
    return awaits;
}

/* Containers that ran before the start are known only after their pod's first turn. uid NULL: all pods. */
static void await_first_sync(struct kubelet *k, const char *uid)
{
    for (int looks = 0; looks < FIRST_SYNC_LOOKS && !k->stopping && awaits_first_sync(k, uid); looks++)
        usleep(FIRST_SYNC_LOOK_US);
}

/* The id of a running container, or of any when running is false; the caller's. */
static char *find_container(struct kubelet *k, const json_t *pod_object, const char *name, bool previous,
                            uint32_t *attempt, enum pod_container_state *state)
{
    char *id = NULL;
    await_first_sync(k, kube_uid(pod_object));
    kubelet_lock(k);
    struct kubelet_pod *pod = kubelet_pod_find(k, kube_uid(pod_object));
    struct kubelet_container *c = pod ? pod_container_find(pod, name) : NULL;
    if (c) {
        pod_lock(pod);
        /* While the next run waits for its back-off, the newest has ended and still counts as the current
         * one. */
        const struct kubelet_instance *instance = previous ? &c->last : &c->now;
        if (instance->id) {
            id = mem_strdup(instance->id);
            *attempt = instance->attempt;
            *state = instance->state;
        }
        pod_unlock(pod);
    }
    kubelet_unlock(k);
    return id;
}

static char *find_sandbox(struct kubelet *k, const json_t *pod_object)
{
    kubelet_lock(k);
    struct kubelet_pod *pod = kubelet_pod_find(k, kube_uid(pod_object));
    char *id =
        pod && pod->sandbox_id && pod->sandbox == POD_SANDBOX_READY ? mem_strdup(pod->sandbox_id) : NULL;
    kubelet_unlock(k);
    return id;
}

static int running_container(struct kubelet *k, const json_t *pod, const char *name, char **id,
                             struct err *err)
{
    uint32_t attempt;
    enum pod_container_state state = POD_STATE_NONE;
    *id = find_container(k, pod, name, false, &attempt, &state);
    if (*id && state == POD_STATE_RUNNING)
        return 0;
    free(*id);
    *id = NULL;
    return err_set(err, ERR_INTERNAL, "unable to upgrade connection: container not found (\"%s\")", name);
}

struct log_job {
    struct kubelet *kubelet;
    json_t *pod;
    char *container, *id, *path;
    struct log_read_options options;
    int fd;
};

static bool still_running(void *arg)
{
    struct log_job *job = arg;
    uint32_t attempt;
    enum pod_container_state state = POD_STATE_NONE;
    if (job->kubelet->interrupted)
        return false;
    char *id mem_auto = find_container(job->kubelet, job->pod, job->container, false, &attempt, &state);
    return id && strcmp(id, job->id) == 0 && state != POD_STATE_EXITED;
}

static void job_free(struct log_job *job)
{
    close(job->fd);
    json_decref(job->pod);
    free(job->container);
    free(job->id);
    free(job->path);
    free(job);
}

static void *log_thread(void *arg)
{
    struct log_job *job = arg;
    if (log_read(job->path, &job->options, job->fd))
        recv(job->fd, &(char){0}, 1, 0); /* see open_way */
    atomic_fetch_sub(&job->kubelet->readers, 1);
    job_free(job);
    return NULL;
}

static int start_log_thread(struct log_job *job, struct err *err)
{
    static const struct thread_options options = {
        .name = "kubelet-log", .stack_size = (size_t)128 * 1024, .signals = THREAD_BLOCK_SIGPIPE};
    atomic_fetch_add(&job->kubelet->readers, 1);
    int rc = thread_start(NULL, &options, log_thread, job, err);
    if (rc == 0)
        return 0;
    atomic_fetch_sub(&job->kubelet->readers, 1);
    job_free(job);
    return rc;
}

static int no_log(const json_t *pod, const char *container, bool previous, struct err *err)
{
    if (previous)
        return err_set(err, ERR_BAD_REQUEST, "previous terminated container \"%s\" in pod \"%s\" not found",
                       container, kube_name(pod));
    const char *reason = "ContainerCreating";
    static const char *const lists[] = {"containerStatuses", "initContainerStatuses",
                                        "ephemeralContainerStatuses"};
    for (size_t l = 0; l < sizeof(lists) / sizeof(lists[0]); l++) {
        size_t i;
        json_t *status;
        json_array_foreach(json_at(pod, "status", lists[l]), i, status)
        {
            if (strcmp(json_str_or_empty(status, "name"), container) == 0 &&
                json_str(status, "state", "waiting", "reason"))
                reason = json_str(status, "state", "waiting", "reason");
        }
    }
    return err_set(err, ERR_BAD_REQUEST, "container \"%s\" in pod \"%s\" is waiting to start: %s", container,
                   kube_name(pod), reason);
}

/* From fds[1] to fds[0], with an end that can be a failure: a socket that is closed with a byte unread gives
 * its peer ECONNRESET behind the data. Who has written all takes that byte. */
static int open_way(int fds[2], struct err *err)
{
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) != 0)
        return err_set_errno(err, "socketpair");
    send(fds[0], "", 1, 0);
    fcntl(fds[1], F_SETFL, O_NONBLOCK);
    return 0;
}

static int api_logs(void *context, const json_t *pod, const struct api_pod_log_options *options, int *fd,
                    struct err *err)
{
    struct kubelet *k = context;
    uint32_t attempt = 0;
    enum pod_container_state state;
    int fds[2];
    char *id = find_container(k, pod, options->container, options->previous, &attempt, &state);
    if (!id && options->previous) /* the newest run has ended and there is no next yet */
        return no_log(pod, options->container, true, err);
    if (!id)
        return no_log(pod, options->container, false, err);
    if (open_way(fds, err)) {
        free(id);
        return err->code;
    }
    struct log_job *job = mem_zalloc(sizeof(*job));
    job->kubelet = k;
    job->pod = json_incref((json_t *)(uintptr_t)pod);
    job->container = mem_strdup(options->container);
    job->id = id;
    job->path = mem_printf("%s/pods-logs/%s_%s_%s/%s/%u.log", k->data_dir, kube_namespace(pod),
                           kube_name(pod), kube_uid(pod), options->container, attempt);
    job->options = (struct log_read_options){.timestamps = options->timestamps,
                                             .tail_lines = options->tail_lines,
                                             .limit_bytes = options->limit_bytes,
                                             .since_time_us = options->since_time_us,
                                             .follow = options->follow && !options->previous,
                                             .running = still_running,
                                             .arg = job,
                                             .stop = &k->interrupted};
    job->fd = fds[1];
    int rc = start_log_thread(job, err);
    if (rc)
        close(fds[0]);
    else
        *fd = fds[0];
    return rc;
}

static int api_exec(void *context, const json_t *pod, const char *container, const char *const *command,
                    bool stdin_, bool stdout_, bool stderr_, bool tty, char **url, struct err *err)
{
    struct kubelet *k = context;
    char *id mem_auto = NULL;
    struct cri_exec exec = {command, tty, stdin_, stdout_, stderr_ && !tty};
    int rc = running_container(k, pod, container, &id, err);
    return rc ? rc : k->api_rt->ops->exec(k->api_rt, id, &exec, url, err);
}

static int api_attach(void *context, const json_t *pod, const char *container, bool stdin_, bool stdout_,
                      bool stderr_, bool tty, char **url, struct err *err)
{
    struct kubelet *k = context;
    char *id mem_auto = NULL;
    struct cri_exec exec = {NULL, tty, stdin_, stdout_, stderr_ && !tty};
    int rc = running_container(k, pod, container, &id, err);
    return rc ? rc : k->api_rt->ops->attach(k->api_rt, id, &exec, url, err);
}

static int api_port_forward(void *context, const json_t *pod, const int *ports, size_t port_count, char **url,
                            struct err *err)
{
    struct kubelet *k = context;
    char *id mem_auto = find_sandbox(k, pod);
    if (!id)
        return err_set(err, ERR_INTERNAL, "unable to upgrade connection: pod does not exist");
    return k->api_rt->ops->port_forward(k->api_rt, id, ports, port_count, url, err);
}

static int api_usage(void *context, json_t **out, struct err *err)
{
    struct kubelet *k = context;
    atomic_fetch_add(&k->readers, 1);
    int rc = usage_measure(k, out, err);
    atomic_fetch_sub(&k->readers, 1);
    return rc;
}

static int api_summary(void *context, bool volumes, json_t **out, struct err *err)
{
    struct kubelet *k = context;
    atomic_fetch_add(&k->readers, 1);
    await_first_sync(k, NULL);
    int rc = usage_summary(k, volumes, out, err);
    atomic_fetch_sub(&k->readers, 1);
    return rc;
}

static int api_running(void *context, json_t **out, struct err *err)
{
    struct kubelet *k = context;
    atomic_fetch_add(&k->readers, 1);
    int rc = running_pods(k->api_rt, out, err);
    atomic_fetch_sub(&k->readers, 1);
    return rc;
}

static int api_pods(void *context, json_t **out, struct err *err)
{
    struct kubelet *k = context;
    json_auto_t *items = json_array();
    kubelet_lock(k);
    bool synced = k->synced;
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next) {
        pod_lock(pod);
        if (!pod->gone)
            json_array_append_new(items, json_deep_copy(pod->object));
        pod_unlock(pod);
    }
    kubelet_unlock(k);
    if (!synced)
        return err_set(err, ERR_UNAVAILABLE, "the kubelet has not listed its pods yet");
    *out = json_pack("{ss ss s{} sO}", "kind", "PodList", "apiVersion", "v1", "metadata", "items", items);
    return 0;
}

static void api_metrics(void *context, enum api_kubelet_metrics which, struct buf *out)
{
    static void (*const writers[])(struct kubelet *,
                                   struct buf *) = {[API_KUBELET_METRICS] = kubelet_metrics_put,
                                                    [API_KUBELET_CADVISOR] = cadvisor_metrics_put,
                                                    [API_KUBELET_PROBES] = probe_metrics_put,
                                                    [API_KUBELET_VOLUMES] = volume_stats_put};
    struct kubelet *k = context;
    atomic_fetch_add(&k->readers, 1);
    await_first_sync(k, NULL);
    writers[which](k, out);
    atomic_fetch_sub(&k->readers, 1);
}

const struct api_kubelet_ops *kubelet_api_ops(void)
{
    static const struct api_kubelet_ops ops = {.logs = api_logs,
                                               .exec = api_exec,
                                               .attach = api_attach,
                                               .port_forward = api_port_forward,
                                               .usage = api_usage,
                                               .summary = api_summary,
                                               .running = api_running,
                                               .pods = api_pods,
                                               .metrics = api_metrics};
    return &ops;
}
