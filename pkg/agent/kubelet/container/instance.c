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
#include "kubelet/pod_listing.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define TERMINATION_MESSAGE_MAX 4096
#define TERMINATION_LOG_MAX 2048
#define TERMINATION_LOG_LINES 80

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

void instance_set_lost(struct kubelet_instance *instance)
{
    instance->state = POD_STATE_EXITED;
    instance->exit_code = 137;
    replace(&instance->reason, INSTANCE_LOST_REASON);
    instance_set_message(instance, INSTANCE_LOST_MESSAGE, strlen(INSTANCE_LOST_MESSAGE));
    instance->finished_us = clock_wall_us();
    if (instance->started_us <= 0)
        instance->started_us = instance->finished_us;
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
    out->state = listing_state(status->state);
    if (status->state == CRI__CONTAINER_STATE__CONTAINER_UNKNOWN)
        instance_set_lost(out);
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

static void note_exit(struct kubelet_container *c)
{
    json_auto_t *object = kubelet_pod_object(c->pod);
    c->cancelled = true;
    instance_kill_remaining(c->pod, &c->now);
    instance_read_message(c, &c->now, object ? pod_container_spec(object, c) : NULL);
    probe_container_ended(c);
    kubelet_metrics_container_exited(c);
    if (c->now.started_us > 0 && c->now.finished_us - c->now.started_us >= POD_BACKOFF_RESET_US)
        c->crashes = 0;
}

int instance_refresh(struct kubelet_container *c)
{
    struct kubelet *k = c->pod->kubelet;
    Cri__ContainerStatusResponse *response = NULL;
    enum pod_container_state before = c->now.state;
    int rc = k->rt->ops->container_status(k->rt, c->now.id, &response, NULL);
    pod_lock(c->pod);
    if (rc == 0 && response->status)
        instance_from_status(&c->now, response->status);
    else if (rc == ERR_NOT_FOUND)
        instance_set_lost(&c->now);
    pod_unlock(c->pod);
    cri_free(response);
    if (c->now.state == POD_STATE_EXITED && before != POD_STATE_EXITED)
        note_exit(c);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* The instance before the last is of no further use: `logs --previous` and lastState want only one. */
void container_take_instance(struct kubelet_container *c, struct kubelet_instance instance)
{
    struct kubelet *k = c->pod->kubelet;
    bool shifts = c->now.id && c->now.state != POD_STATE_CREATED, drops_last = shifts && c->last.id;
    uint32_t dropped_attempt = c->last.attempt;
    probe_container_ended(c);
    pod_lock(c->pod);
    instance_clear(shifts ? &c->last : &c->now);
    if (shifts)
        c->last = c->now;
    c->now = instance;
    pod_unlock(c->pod);
    c->hook_failed = false;
    c->cancelled = false;
    if (k->stopping)
        c->cancelled = true;
    if (!drops_last)
        return;
    kubelet_sweep_later(k);
    container_remove_logs(c, dropped_attempt < instance.attempt ? dropped_attempt + 1 : instance.attempt);
}

void container_set_wait(struct kubelet_container *c, const char *reason, const char *message)
{
    replace(&c->wait_reason, reason);
    replace(&c->wait_message, message);
}
