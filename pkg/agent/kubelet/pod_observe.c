/*
 * Brings the kubelet's view of a pod up to date, before each decision. The runtime's listing says which
 * sandbox and which containers there are, and in which state. Of an instance that it does not list, the last
 * known state counts: the one from the previous listing, or else the one in the pod's status. So the first
 * sync after a start of katena is like any other.
 */
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "kubelet/host_logs.h"
#include "kubelet/kubelet_internal.h"
#include "kubelet/lost_containers.h"
#include "kubelet/migrator.h"
#include "kubelet/pod_listing.h"
#include "kubelet/pod_records.h"
#include "kubelet/restart_policy.h"
#include "kubelet/shim_groups.h"

#include <string.h>
#include <sys/param.h>
#include <unistd.h>

static bool is_same(const char *id, const char *other)
{
    return id && other && !strcmp(id, other);
}

/* ---- the sandbox ---- */

static int observe_sandbox(struct kubelet_pod *pod, const struct pod_listing *listing)
{
    const struct listed_sandboxes listed = listing_sandboxes(listing);
    const Cri__PodSandbox *current = listed.current;
    bool ready = current && listing_is_ready(current);
    const char *known = pod->sandbox_id ?: current ? current->id : NULL;
    if (pod->sandbox == POD_SANDBOX_READY && known && !listing_is_alive(listing, known))
        shim_groups_lost(pod->kubelet->shim_groups, known);
    if (current && !is_same(current->id, pod->sandbox_id))
        pod_take_sandbox(pod, current->id, current->metadata ? current->metadata->attempt : 0);
    pod->sandbox = ready ? POD_SANDBOX_READY : current ? POD_SANDBOX_NOT_READY : POD_SANDBOX_NONE;
    pod->next_sandbox_attempt = MAX(pod->next_sandbox_attempt, listed.next_attempt);
    free(pod->surplus_sandbox);
    pod->surplus_sandbox = listed.surplus ? mem_strdup(listed.surplus->id) : NULL;
    if (current)
        pod->removed = false;
    return ready && !pod->has_addresses ? pod_sandbox_refresh(pod) : 0;
}

/* ---- the pod's status ---- */

/* The ID without the name of the runtime, borrowed; NULL: it has none that may be part of a path. */
static const char *id_in(const json_t *holder)
{
    const char *mark = strstr(json_str_or_empty(holder, "containerID"), "://");
    const char *id = mark ? mark + strlen("://") : "";
    return *id && !id[strspn(id, "0123456789abcdefghijklmnopqrstuvwxyz")] ? id : NULL;
}

static const json_t *find_status(const struct kubelet_container *c, const json_t *object)
{
    const json_t *list = json_at(object, "status", pod_status_list(c->kind));
    for (size_t i = 0; i < json_array_size(list); i++)
        if (!strcmp(json_str_or_empty(json_array_get(list, i), "name"), c->name))
            return json_array_get(list, i);
    return NULL;
}

static struct kubelet_instance instance_of_terminated(const json_t *state, const char *id, uint32_t attempt)
{
    const json_t *message = json_at(state, "message");
    struct kubelet_instance instance = {.id = mem_strdup(id),
                                        .state = POD_STATE_EXITED,
                                        .attempt = attempt,
                                        .exit_code = (int)json_int_or(0, state, "exitCode"),
                                        .reason = mem_strdup(json_str(state, "reason")),
                                        .started_us = kube_time(json_str_or_empty(state, "startedAt")),
                                        .finished_us = kube_time(json_str_or_empty(state, "finishedAt"))};
    if (json_is_string(message))
        instance_set_message(&instance, json_string_value(message), json_string_length(message));
    return instance;
}

/* A sleep begins a new attempt without a restart. The next instance must not append to an earlier one's log.
 */
static uint32_t last_attempt(const struct kubelet_container *c)
{
    mem_auto char *dir = kubelet_pod_log_dir(c->pod);
    for (uint32_t attempt = (uint32_t)c->restarts;; attempt++) {
        mem_auto char *next = mem_printf("%s/%s/%u.log", dir, c->name, attempt + 1);
        if (access(next, F_OK))
            return attempt;
    }
}

/* The instance with the status' containerID. While it waits for a restart, that is its last state. */
static struct kubelet_instance instance_of_status(const json_t *status, uint32_t attempt)
{
    const json_t *last = json_at(status, "lastState", "terminated");
    const json_t *end = is_same(id_in(last), id_in(status)) ? last : json_at(status, "state", "terminated");
    struct kubelet_instance instance = instance_of_terminated(end, id_in(status), attempt);
    if (!end) {
        instance.started_us = kube_time(json_str_or_empty(status, "state", "running", "startedAt"));
        instance_set_lost(&instance);
    }
    return instance;
}

/* For a container of which the runtime has lost all instances. */
static void take_from_status(struct kubelet_container *c, const json_t *object)
{
    const json_t *status = find_status(c, object);
    if (!id_in(status) || migrator_has_moved(c, id_in(status)))
        return;
    c->restarts = (int)MAX(json_int_or(0, status, "restartCount"), 0);
    struct kubelet_instance now = instance_of_status(status, last_attempt(c));
    /* Only with Never can a ready sandbox not be a new one, in which the init containers have yet to run. */
    now.former = c->pod->sandbox != POD_SANDBOX_READY || restart_policy_of(object) != POD_RESTART_NEVER;
    now.interrupted = pod_has_interrupted(c, now.id);
    now.image = mem_strdup(json_str(status, "image"));
    now.image_ref = mem_strdup(json_str(status, "imageID"));
    lost_containers_kill(c, object, &now);
    pod_lock(c->pod);
    c->now = now;
    pod_unlock(c->pod);
}

/* For a previous instance that the runtime has lost. The status may still show it as the current one. */
static void take_last_from_status(struct kubelet_container *c, const json_t *object)
{
    const json_t *status = find_status(c, object), *last = json_at(status, "lastState", "terminated");
    bool is_behind =
        id_in(status) && !is_same(id_in(status), c->now.id) && !json_at(status, "state", "waiting");
    const char *id = id_in(is_behind ? status : last);
    if (!id || !c->now.attempt || is_same(id, c->now.id) || migrator_has_moved(c, id))
        return;
    struct kubelet_instance instance = is_behind ? instance_of_status(status, c->now.attempt - 1)
                                                 : instance_of_terminated(last, id, c->now.attempt - 1);
    instance.former = true;
    lost_containers_kill(c, object, &instance);
    pod_lock(c->pod);
    c->last = instance;
    pod_unlock(c->pod);
}

/* It stays as ready as the status shows it, so that a restart of katena takes no pod out of its Services. */
static void resume_running(struct kubelet_container *c, const json_t *object)
{
    const json_t *status = find_status(c, object), *shown = is_same(id_in(status), c->now.id) ? status : NULL;
    c->now.resources = json_incref(json_at(shown, "resources") ?: c->granted);
    probe_container_resumed(c, pod_container_spec(object, c),
                            (struct probe_history){.ran_us = MAX(clock_wall_us() - c->now.started_us, 0),
                                                   .started = json_bool_at(shown, "started"),
                                                   .ready = json_bool_at(shown, "ready")});
}

/* ---- containers ---- */

static int read_instance(struct kubelet_instance *out, const struct kubelet_container *c,
                         const json_t *object, const char *id)
{
    struct cri_runtime *rt = c->pod->kubelet->rt;
    Cri__ContainerStatusResponse *response = NULL;
    *out = (struct kubelet_instance){0};
    int rc = rt->ops->container_status(rt, id, &response, NULL) ?: response->status ? 0 : ERR_INTERNAL;
    if (!rc) {
        instance_from_status(out, response->status);
        instance_kill_remaining(c->pod, out);
        instance_read_message(c, out, pod_container_spec(object, c));
        out->interrupted = pod_has_interrupted(c, id);
        host_logs_link(c->pod, c->name, out);
    }
    cri_free(response);
    return rc;
}

static int take_newest(struct kubelet_container *c, const json_t *object, const Cri__Container *item)
{
    struct kubelet_instance instance;
    int rc = read_instance(&instance, c, object, item->id);
    if (rc)
        return rc;
    c->restarts = atoi(cri_pair_get(item->annotations, item->n_annotations, ANNOTATION_RESTARTS) ?: "0");
    c->pod->restarts = MAX(c->pod->restarts, instance.pod_restarts);
    container_take_instance(c, instance);
    if (c->now.state == POD_STATE_RUNNING)
        resume_running(c, object);
    else
        c->now.resources = json_incref(c->granted);
    return 0;
}

/* It may have been removed since the listing. */
static void take_previous(struct kubelet_container *c, const json_t *object, const Cri__Container *item)
{
    struct kubelet_instance instance;
    if (read_instance(&instance, c, object, item->id))
        return;
    pod_lock(c->pod);
    instance_clear(&c->last);
    c->last = instance;
    pod_unlock(c->pod);
}

static bool is_newer(const Cri__Container *item, const struct kubelet_instance *known)
{
    return item &&
           (!known->id || (!is_same(item->id, known->id) && item->metadata->attempt > known->attempt));
}

static void note_sandbox(struct kubelet_instance *instance, const struct kubelet_pod *pod,
                         const struct pod_listing *listing)
{
    const Cri__Container *item = listing_find(listing, instance->id);
    if (item)
        instance->former = !is_same(item->pod_sandbox_id, pod->sandbox_id);
}

static int observe_container(struct kubelet_container *c, const json_t *object,
                             const struct pod_listing *listing)
{
    const struct listed_instances listed = listing_instances(listing, c->name);
    const Cri__Container *known = listing_find(listing, c->now.id);
    enum pod_container_state before = c->now.state;
    int rc = 0;
    if (c->now.id && before != (known ? listing_state(known->state) : POD_STATE_EXITED))
        rc = instance_refresh(c);
    if (!rc && before == POD_STATE_CREATED && c->now.state != before)
        pod_container_started(c, object);
    if (!rc && is_newer(listed.newest, &c->now))
        rc = take_newest(c, object, listed.newest);
    if (!rc && is_newer(listed.previous, &c->last) && listed.previous->metadata->attempt < c->now.attempt)
        take_previous(c, object, listed.previous);
    if (!listed.newest && !c->now.id)
        take_from_status(c, object);
    if (!c->last.id && !listed.previous)
        take_last_from_status(c, object);
    note_sandbox(&c->now, c->pod, listing);
    note_sandbox(&c->last, c->pod, listing);
    return rc;
}

/* ---- the pod ---- */

int pod_observe(struct kubelet_pod *pod, const json_t *object, int64_t *again_us)
{
    struct cri_runtime *rt = pod->kubelet->rt;
    pod_listing_auto struct pod_listing listing = {0};
    for (size_t i = 0; i < pod->container_count; i++)
        pod_collect_kill(pod->containers[i]);
    int rc = rt->ops->list_pod(rt, pod->uid, &listing.sandboxes, &listing.containers, NULL)
                 ?: observe_sandbox(pod, &listing);
    for (size_t i = 0; !rc && i < pod->container_count; i++)
        rc = observe_container(pod->containers[i], object, &listing);
    for (size_t i = 0; i < pod->container_count; i++)
        hook_collect_post_start(pod->containers[i], object);
    int64_t delay_us = rc ? POD_OBSERVE_RETRY_US : pleg_note_listing(pod, &listing);
    *again_us = delay_us ? clock_wall_us() + delay_us : INT64_MAX;
    return rc;
}
