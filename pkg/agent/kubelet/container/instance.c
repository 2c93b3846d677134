/* The status of a container's instances (runs), as the runtime reports it. */
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "cgroup/processes.h"
#include "codec/json.h"
#include "codec/utf8.h"
#include "kubelet/container/log_read.h"
#include "kubelet/kubelet_internal.h"
#include "kubelet/metrics/metrics.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define TERMINATION_MESSAGE_MAX 4096
#define TERMINATION_LOG_MAX 2048
#define TERMINATION_LOG_LINES 80
#define MESSAGE_LOST "The container could not be located when the pod was terminated"

/* How often a container that an event calls ended is asked for until the runtime shows it so. */
#define REFRESH_TRIES 72 /* about a minute, after which a relist notices the exit */

void instance_clear(struct kubelet_instance *instance)
{
    free(instance->id);
    free(instance->reason);
    free(instance->message);
    free(instance->image);
    free(instance->image_ref);
    free(instance->hash);
    json_decref(instance->resources);
    json_decref(instance->user);
    *instance = (struct kubelet_instance){0};
}

static void replace(char **member, const char *value)
{
    free(*member);
    *member = value && *value ? mem_strdup(value) : NULL;
}

void instance_set_message(struct kubelet_instance *instance, const char *text, size_t len)
{
    struct buf mended = BUF_INIT;
    utf8_append_mended(&mended, text, len);
    free(instance->message);
    instance->message_len = mended.len;
    instance->message = mended.len ? buf_steal(&mended) : NULL;
}

static json_t *user_of(const Cri__ContainerStatus *status)
{
    const Cri__LinuxContainerUser *user = status->user ? status->user->linux_user : NULL;
    if (!user)
        return NULL;
    json_t *ids = json_pack("{s:I, s:I}", "uid", (json_int_t)user->uid, "gid", (json_int_t)user->gid);
    for (size_t i = 0; i < user->n_supplemental_groups; i++)
        json_array_append_new(json_array_ensure(ids, "supplementalGroups"),
                              json_integer(user->supplemental_groups[i]));
    return json_pack("{s:o}", "linux", ids);
}

void instance_from_status(struct kubelet_instance *out, const Cri__ContainerStatus *status)
{
    replace(&out->id, status->id);
    replace(&out->reason, status->reason);
    instance_set_message(out, status->message ? status->message : "",
                         status->message ? strlen(status->message) : 0);
    replace(&out->image, status->image ? status->image->image : NULL);
    replace(&out->image_ref, status->image_ref);
    replace(&out->hash, cri_pair_get(status->annotations, status->n_annotations, ANNOTATION_HASH));
    json_decref(out->user);
    out->user = user_of(status);
    out->attempt = status->metadata ? status->metadata->attempt : 0;
    out->pod_restarts =
        atoi(cri_pair_get(status->annotations, status->n_annotations, ANNOTATION_POD_RESTARTS) ?: "0");
    out->exit_code = status->exit_code;
    out->started_us = status->started_at / 1000;
    out->finished_us = status->finished_at / 1000;
    if (out->started_us == 0) /* it could not be started */
        out->started_us = out->finished_us;
    out->state = status->state == CRI__CONTAINER_STATE__CONTAINER_CREATED   ? POD_STATE_CREATED
                 : status->state == CRI__CONTAINER_STATE__CONTAINER_RUNNING ? POD_STATE_RUNNING
                                                                            : POD_STATE_EXITED;
}

/* The end of a file, where the cause stands. */
static size_t read_end(char *out, size_t size, const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return 0;
    off_t end = lseek(fd, 0, SEEK_END);
    ssize_t n = pread(fd, out, size, end > (off_t)size ? end - (off_t)size : 0);
    close(fd);
    return n > 0 ? (size_t)n : 0;
}

void instance_read_message(const struct kubelet_container *c, struct kubelet_instance *instance,
                           const json_t *spec)
{
    if (instance->state != POD_STATE_EXITED)
        return;
    char text[TERMINATION_MESSAGE_MAX];
    char *dir mem_auto = kubelet_pod_dir(c->pod);
    char *path mem_auto = mem_printf("%s/containers/%s/%u", dir, c->name, instance->attempt);
    size_t len = read_end(text, sizeof(text), path);
    if (len == 0 && instance->exit_code != 0 &&
        strcmp(json_str_or_empty(spec, "terminationMessagePolicy"), "FallbackToLogsOnError") == 0) {
        char *logs mem_auto = kubelet_pod_log_dir(c->pod);
        char *log mem_auto = mem_printf("%s/%s/%u.log", logs, c->name, instance->attempt);
        len = log_tail_text(text, TERMINATION_LOG_MAX + 1, log, TERMINATION_LOG_LINES);
    }
    if (len > 0)
        instance_set_message(instance, text, len);
}

void instance_kill_remaining(const struct kubelet_pod *pod, const struct kubelet_instance *instance)
{
    if (instance->state == POD_STATE_EXITED && processes_kill_remaining(pod->uid, instance->id))
        log_warn("kubelet", "killed the processes of container %.12s of %s/%s, which the runtime has lost",
                 instance->id, pod->namespace, pod->name);
}

/* Brings c->now up to date. Returns milliseconds after which to look again (the runtime is behind an exit
 * event), 0 when all is well. */
int instance_refresh(struct kubelet_container *c)
{
    struct kubelet *k = c->pod->kubelet;
    struct err err;
    Cri__ContainerStatusResponse *response = NULL;
    enum pod_container_state before = c->now.state;
    int rc = k->rt->ops->container_status(k->rt, c->now.id, &response, &err);
    pthread_mutex_lock(&c->pod->lock);
    if (rc == 0 && response->status) {
        instance_from_status(&c->now, response->status);
    } else if (rc == ERR_NOT_FOUND) {
        c->now.state = POD_STATE_EXITED; /* removed behind our back */
        c->now.exit_code = 137;
        replace(&c->now.reason, "ContainerStatusUnknown");
        instance_set_message(&c->now, MESSAGE_LOST, sizeof(MESSAGE_LOST) - 1);
        c->now.finished_us = clock_wall_us();
    }
    pthread_mutex_unlock(&c->pod->lock);
    cri_free(response);
    if (rc && rc != ERR_NOT_FOUND)
        return 500;
    if (c->now.state == POD_STATE_EXITED && before != POD_STATE_EXITED) {
        instance_kill_remaining(c->pod, &c->now);
        json_t *object = kubelet_pod_object(c->pod);
        instance_read_message(c, &c->now, object ? pod_container_spec(object, c) : NULL);
        json_decref(object);
        probe_container_ended(c);
        kubelet_metrics_container_exited(c);
        if (c->now.started_us > 0 && c->now.finished_us - c->now.started_us >= POD_BACKOFF_RESET_US)
            c->crashes = 0;
    }
    pthread_mutex_lock(&c->pod->lock);
    int tries = c->refresh_tries;
    bool is_done = c->now.state == POD_STATE_EXITED || tries == 0 || tries > REFRESH_TRIES;
    c->refresh_tries = is_done ? 0 : tries + 1;
    pthread_mutex_unlock(&c->pod->lock);
    if (is_done)
        return 0;
    /* containerd syncs the status to disk after the event, which takes seconds on a busy disk. */
    return tries <= 6 ? 5 : tries <= 12 ? 100 : 1000;
}

void container_set_wait(struct kubelet_container *c, const char *reason, const char *message)
{
    replace(&c->wait_reason, reason);
    replace(&c->wait_message, message);
}
