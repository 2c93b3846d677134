/*
 * The pod sync loop. One sync (a turn) lists the pod in the runtime, asks pod_plan, reports the status to the
 * API and acts, and repeats this until there is nothing to do but wait.
 */
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "client/partition.h"
#include "codec/json.h"
#include "kubelet/container/pod_config.h"
#include "kubelet/device/devices.h"
#include "kubelet/device/dra.h"
#include "kubelet/kubelet_internal.h"
#include "kubelet/pod_image.h"
#include "kubelet/migrator.h"
#include "kubelet/partition/fence.h"
#include "kubelet/partition/pod_commit.h"
#include "kubelet/partition/pod_suspicion.h"
#include "kubelet/partition/suspicion_plan.h"
#include "kubelet/pod_records.h"
#include "kubelet/pod_sync_internal.h"
#include "kubelet/restart_policy.h"
#include "kubelet/sleep/hibernate.h"
#include "kubelet/sleep/listening.h"
#include "kubelet/static_pod_plan.h"
#include "quarantine/quarantine.h"
#include "volume/drivers/nfs_volume.h"
#include "kubelet/metrics/metrics.h"

#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define ROUNDS_MAX 16
#define SECOND INT64_C(1000000)
/* So long a failed pull is shown as ErrImagePull before it becomes ImagePullBackOff. */
#define PULL_ERROR_SHOWN_US (2 * SECOND)

const char *pod_container_list(enum pod_container_kind kind)
{
    return kind == POD_CONTAINER_APP         ? "containers"
           : kind == POD_CONTAINER_EPHEMERAL ? "ephemeralContainers"
                                             : "initContainers";
}

const char *pod_status_list(enum pod_container_kind kind)
{
    return kind == POD_CONTAINER_APP         ? "containerStatuses"
           : kind == POD_CONTAINER_EPHEMERAL ? "ephemeralContainerStatuses"
                                             : "initContainerStatuses";
}

const json_t *pod_container_spec(const json_t *object, const struct kubelet_container *c)
{
    return json_array_get(json_at(object, "spec", pod_container_list(c->kind)), c->index);
}

struct kubelet_container *pod_container_find(struct kubelet_pod *pod, const char *name)
{
    for (size_t i = 0; i < pod->container_count; i++)
        if (strcmp(pod->containers[i]->name, name) == 0)
            return pod->containers[i];
    return NULL;
}

static void add_container(struct kubelet_pod *pod, const json_t *spec, enum pod_container_kind kind,
                          size_t index)
{
    struct kubelet_container *c = mem_zalloc(sizeof(*c));
    c->pod = pod;
    c->kind = kind;
    c->index = index;
    c->name = mem_strdup(json_str_or_empty(spec, "name"));
    task_init(&c->kill_task, pod_kill_task, NULL);
    task_init(&c->post_start_task, hook_post_start_task, NULL);
    for (int k = 0; k < PROBE_KINDS; k++) {
        c->probes[k].container = c;
        c->probes[k].kind = (enum probe_kind)k;
        task_init(&c->probes[k].task, probe_task, NULL);
    }
    kubelet_lock(pod->kubelet);
    pod->containers =
        mem_reallocarray(pod->containers, pod->container_count + 1, sizeof(struct kubelet_container *));
    pod->containers[pod->container_count++] = c;
    kubelet_unlock(pod->kubelet);
}

void pod_containers_add(struct kubelet_pod *pod, const json_t *object)
{
    static const enum pod_container_kind kinds[] = {POD_CONTAINER_INIT, POD_CONTAINER_APP,
                                                    POD_CONTAINER_EPHEMERAL};
    size_t known = pod->container_count, seen = 0, i;
    json_t *spec;
    for (size_t k = 0; k < sizeof(kinds) / sizeof(kinds[0]); k++) {
        json_array_foreach(json_at(object, "spec", pod_container_list(kinds[k])), i, spec)
        {
            bool sidecar = kinds[k] == POD_CONTAINER_INIT &&
                           strcmp(json_str_or_empty(spec, "restartPolicy"), "Always") == 0;
            if (seen++ >= known)
                add_container(pod, spec, sidecar ? POD_CONTAINER_SIDECAR : kinds[k], i);
        }
    }
    if (known && seen > known)
        pod->volumes_ready = false; /* it may be the first to need one */
}

/* Kubernetes fails such a pod, whose controller then makes one after the other. Here it waits for a user, and
 * says why. */
static void tell_unmet(const struct turn *turn)
{
    struct kubelet_pod *pod = turn->pod;
    char *message mem_auto = mem_printf(UNMET_FORMAT, pod->unmet->what);
    event_record(pod->kubelet->events, turn->object, EVENT_WARNING, pod->unmet->reason, "%s", message);
    for (size_t i = 0; i < pod->container_count; i++)
        container_set_wait(pod->containers[i], pod->unmet->reason, message);
}

bool pod_any_running(const struct kubelet_pod *pod)
{
    for (size_t i = 0; i < pod->container_count; i++)
        if (pod->containers[i]->now.state == POD_STATE_RUNNING)
            return true;
    return false;
}

void pod_cancel_hooks(struct kubelet_pod *pod)
{
    for (size_t i = 0; i < pod->container_count; i++)
        pod->containers[i]->cancelled = true;
}

/* What cannot change while the pod is on this node is read once. */
static void read_constants(struct turn *turn)
{
    struct kubelet_pod *pod = turn->pod;
    const char *start = json_str(turn->object, "status", "startTime");
    pod->start_us = start ? kube_time(start) : clock_wall_us();
    pod_resize_begin(pod, turn->object);
    /* A removed pod is only presumed to have failed. */
    pod->ended = kube_pod_terminal(turn->object) && !pod_evicted_as_unreachable(turn->object);
    pod->told = pod->ended && !pod_any_running(pod);
    pod_read_end(pod);
    pod->unmet = kubelet_unmet(pod->kubelet, turn->object);
    if (!pod->sandbox_id && pod->unmet && !pod->ended && !kube_deleting(turn->object))
        tell_unmet(turn);
}

/* A runtime that hangs delays a sync only once. Without its answer, only a new pod has a known state. */
static void observe(struct turn *turn)
{
    struct kubelet_pod *pod = turn->pod;
    int64_t again_us;
    if (turn->is_stale)
        return;
    turn->is_stale = pod_observe(pod, turn->object, &again_us) != 0;
    turn_wake(turn, again_us);
    bool is_new = !pod->has_unread_containers && !json_at(turn->object, "status", "startTime");
    if (pod->observed || (turn->is_stale && !is_new))
        return;
    pod->observed = true;
    pod->has_unread_containers = false;
    read_constants(turn);
}

/* Shows waiting containers as Kubernetes does: a failed pull turns into a back-off, a crash loop is told. */
static void report_waiting(struct turn *turn, const struct pod_plan *plan)
{
    struct kubelet_pod *pod = turn->pod;
    int64_t now = clock_wall_us();
    for (size_t i = 0; i < pod->container_count; i++) {
        struct kubelet_container *c = pod->containers[i];
        if (c->wait_reason && strcmp(c->wait_reason, "ErrImagePull") == 0) {
            if (now < c->pull_failed_us + PULL_ERROR_SHOWN_US) {
                turn_wake(turn, c->pull_failed_us + PULL_ERROR_SHOWN_US);
                continue;
            }
            const char *image = c->pull_failed;
            char *message mem_auto =
                mem_printf("Back-off pulling image \"%s\": ErrImagePull: %s", image, c->wait_message);
            container_set_wait(c, "ImagePullBackOff", message);
            container_event(c, turn->object, EVENT_NORMAL, "BackOff", "Back-off pulling image \"%s\"", image);
            container_event(c, turn->object, EVENT_WARNING, "Failed", "Error: ImagePullBackOff");
        }
        bool initialized = c->kind == POD_CONTAINER_INIT && c->now.exit_code == 0 && !c->now.interrupted;
        if (plan->may_start && c->now.state == POD_STATE_EXITED && c->crashes > 0 && !c->backoff_reported &&
            now < c->now.finished_us + pod_backoff_us(c->crashes) && !initialized) {
            c->backoff_reported = true;
            container_event(c, turn->object, EVENT_WARNING, "BackOff",
                            "Back-off restarting failed container %s in pod %s_%s(%s)", c->name, pod->name,
                            pod->namespace, pod->uid);
        }
    }
}

/* The watch may be behind what a write has answered, and while histories are merged, a spec may be an earlier
 * one for a moment. Neither is worth resizing a pod back and forth. */
static bool read_anew(struct turn *turn)
{
    struct kubelet_pod *pod = turn->pod;
    struct client *client = pod->kubelet->client;
    json_auto_t *object = NULL;
    struct err err;
    if (!merge_gate_is_open(client, GATE_ACT, pod->namespace) ||
        client_get(client, &kube_pods, pod->namespace, pod->name, &object, &err) ||
        strcmp(kube_uid(object), pod->uid) != 0) {
        turn_wake(turn, clock_wall_us() + SECOND);
        return false;
    }
    json_decref(turn->object);
    turn->object = json_incref(object);
    return true;
}

static bool try_resize(struct turn *turn, const struct pod_plan *plan)
{
    struct kubelet_pod *pod = turn->pod;
    if (!pod_resize_propose(pod, turn->object))
        return false;
    if (!turn_tell(turn, plan)) {
        pod_resize_withdraw(pod, turn->object, NULL);
        return false;
    }
    pod_resize_confirm(pod, turn->object);
    pod->volumes_ready = false; /* they may show the size */
    return true;
}

/* Grants what the spec asks for, if it fits; true: there is something new to apply. */
static bool grant_resize(struct turn *turn, const struct pod_plan *plan)
{
    struct kubelet_pod *pod = turn->pod;
    unsigned room_changes = pod->kubelet->room_changes;
    bool wanted = pod_resize_wanted(pod, turn->object), waited = pod->resize.deferred;
    if (wanted && (!turn_is_done(turn, pod_resize_turn(pod, turn->object)) || !read_anew(turn)))
        return false;
    bool granted = try_resize(turn, plan);
    if (wanted || waited)
        pod_resize_tried(pod, room_changes);
    return granted;
}

static void release_devices(struct turn *turn)
{
    struct kubelet_pod *pod = turn->pod;
    struct err err;
    devices_release(pod->kubelet->devices, pod->uid);
    if (!dra_release(pod->kubelet->dra, pod->uid, &err))
        return;
    log_warn("kubelet", "devices of %s/%s: %s", pod->namespace, pod->name, err.message);
    turn_wake(turn, retry_time_us(++pod->claim_failures, SECOND, 120 * SECOND));
}

/* As in Kubernetes, the status does not show the time between such a container and its successor. So a pod
 * without a probe stays ready. */
static bool has_exited_for_change(const struct turn *turn, const struct kubelet_container *c)
{
    return c->now.state == POD_STATE_EXITED && !migrator_start_owed(c) &&
           pod_container_changed(c, turn->object);
}

static bool replaces_container(const struct turn *turn, const struct pod_plan *plan)
{
    for (size_t i = 0; i < plan->action_count; i++)
        if (plan->actions[i].type == POD_ACTION_START &&
            has_exited_for_change(turn, turn->pod->containers[plan->actions[i].index]))
            return true;
    return false;
}

/* The exit may be seen before the call that stops the container has returned. That wakes the pod again. */
static bool is_about_to_replace(const struct turn *turn, const struct pod_plan *plan)
{
    for (size_t i = 0; i < turn->pod->container_count && !plan->over; i++) {
        const struct kubelet_container *c = turn->pod->containers[i];
        pod_lock(c->pod);
        bool is_stopping = c->killing;
        pod_unlock(c->pod);
        if (is_stopping && has_exited_for_change(turn, c))
            return true;
    }
    return false;
}

static bool is_first_sandbox(const struct turn *turn, const struct pod_plan *plan)
{
    return plan->action_count == 1 && plan->actions[0].type == POD_ACTION_CREATE_SANDBOX &&
           !json_str(turn->object, "status", "startTime");
}

static bool make_first_sandbox(struct turn *turn, const struct pod_plan *plan)
{
    struct late_status *late = turn_tell_if_late(turn, plan);
    bool made = turn_act(turn, &plan->actions[0]);
    turn_end_late(turn, late);
    if (!made)
        turn_tell(turn, plan);
    return made;
}

/* Tells the API how things stand, and acts; false: the turn ends here. */
static bool carry_out(struct turn *turn, const struct pod_plan *plan)
{
    if (is_first_sandbox(turn, plan))
        return make_first_sandbox(turn, plan);
    bool tell_later = replaces_container(turn, plan);
    if (!tell_later && !is_about_to_replace(turn, plan) && !(turn->pod->removed && plan->action_count))
        turn_tell(turn, plan);
    bool go_on = plan->action_count > 0;
    for (size_t i = 0; i < plan->action_count && go_on; i++)
        go_on = turn_act(turn, &plan->actions[i]);
    if (tell_later && !go_on)
        turn_tell(turn, plan);
    return go_on;
}

/* For a pod that is deleted without a deletion timestamp, or ends here. */
static void note_stopping(const struct turn *turn)
{
    mem_auto char *dir = turn_deleting(turn) || turn->pod->ended ? kubelet_pod_dir(turn->pod) : NULL;
    if (dir)
        nfs_volume_note_stopping(dir);
}

static void run_rounds(struct turn *turn)
{
    struct kubelet_pod *pod = turn->pod;
    struct pod_plan plan;
    note_stopping(turn);
    if (turn_deleting(turn))
        turn_hurry_kills(turn);
    else if (turn_is_done(turn, suspicion_blocks(pod, turn->object) ? clock_wall_us() + SECOND / 4
                                                                    : pod_admit(pod, turn->object)))
        turn_wake(turn, dra_check(pod, turn->object));
    else
        return;
    for (int round = 0; round < ROUNDS_MAX && !pod->kubelet->stopping; round++) {
        if (round > 0)
            observe(turn);
        turn_refresh_volumes(turn);
        turn_wake(turn, pod_resize_apply(pod, turn->object));
        turn_decide(turn, &plan);
        note_stopping(turn);
        if (plan.over && !pod_any_running(pod)) /* before the status lets the scheduler give them away */
            release_devices(turn);
        if (!plan.over && grant_resize(turn, &plan))
            continue;
        report_waiting(turn, &plan);
        listening_check(turn);
        if (!carry_out(turn, &plan))
            return;
    }
    turn_wake(turn, clock_wall_us());
}

/* 0: *object is the pod's. ERR_EXISTS: it has none, but may be restored. ERR_NOT_FOUND: it is gone. Else it
 * is not known yet. */
static int find_object(struct kubelet_pod *pod, json_t **object)
{
    int rc = client_get(pod->kubelet->client, &kube_pods, pod->namespace, pod->name, object, NULL);
    if (rc && rc != ERR_NOT_FOUND)
        return rc;
    if (!rc && !strcmp(kube_uid(*object), pod->uid))
        return pod->move ? 0 : suspicion_check_binding(*object, pod->kubelet->node_name);
    return suspicion_find_absent(pod, *object) ?: ERR_EXISTS;
}

/* Finds out whether a pod whose object vanished is gone. *again_us: when to look (again); 0: no need to. */
static void look_for_vanished(struct kubelet_pod *pod, int64_t due_us, int64_t *again_us)
{
    *again_us = due_us;
    if (!due_us) {
        pod->suspicion.absent_us = 0;
        return;
    }
    if (clock_mono_us() < due_us) {
        suspicion_find_absent(pod, NULL); /* with a record, before another pod takes its room */
        return;
    }
    if (!merge_gate_is_open(pod->kubelet->client, GATE_DESTROY, pod->namespace)) {
        suspicion_note_twin(pod);
        *again_us = clock_mono_us() + GATE_POLL_US;
        return;
    }
    json_auto_t *object = NULL;
    int rc = find_object(pod, &object);
    bool there = rc == 0, gone = rc == ERR_NOT_FOUND;
    if (there)
        pod->suspicion.absent_us = 0;
    pod_lock(pod);
    *again_us = gone || there ? 0 : clock_mono_us() + VANISH_US;
    if (pod->vanish_due_us == due_us) { /* else the watch knows better */
        pod->vanish_due_us = *again_us;
        pod->gone = pod->gone || gone;
        if (there) {
            json_decref(pod->object);
            pod->object = json_incref(object);
        }
    }
    pod_unlock(pod);
}

/* A pod that only the runtime knows: its object was deleted while no kubelet watched. */
static int64_t remove_orphan(struct kubelet_pod *pod)
{
    if (pod_remove_all(pod, NULL, false))
        return clock_mono_us() + SECOND;
    log_info("kubelet", "removed pod %s/%s, which is no longer in the API", pod->namespace, pod->name);
    kubelet_pod_unlink(pod->kubelet, pod);
    return POOL_RELEASE;
}

/* Only a pod with a ready sandbox is restored, and makes its namesakes wait. */
static int64_t await_object(struct kubelet_pod *pod, int64_t look_us)
{
    int64_t again_us;
    pod_observe(pod, NULL, &again_us);
    return look_us ?: POOL_NEVER;
}

/* Pods of one template are a family. One that is being deleted does not wait for the others. */
static struct quarantine_mark mark_turn(const struct turn *turn)
{
    char family[128];
    const char *owner = json_str(kube_controller(turn->object), "uid");
    snprintf(family, sizeof(family), "%s %s", owner ?: "",
             kube_label(turn->object, "controller-revision-hash") ?: "");
    return quarantine_begin(&(struct quarantine_work){
        "kubelet", &kube_pods, turn->object, .family = owner && !turn_deleting(turn) ? family : NULL});
}

/* A pod that is new here may be one whose end is still to be merged. */
static bool awaits_merge(const struct turn *turn)
{
    const struct kubelet_pod *pod = turn->pod;
    return !pod->containers && !static_pod_file(turn->object) &&
           !merge_gate_is_open(pod->kubelet->client, GATE_ACT, pod->namespace);
}

int64_t pod_sync(struct task *task)
{
    struct kubelet_pod *pod = (struct kubelet_pod *)((char *)task - offsetof(struct kubelet_pod, task));
    struct turn turn = {.pod = pod, .wake_us = INT64_MAX};
    bool unwatched = migrator_unwatched(pod);
    pod_lock(pod);
    if (unwatched && !pod->gone)
        pod->vanish_due_us = clock_mono_us();
    int64_t vanish_due_us = pod->vanish_due_us, look_us;
    pod_unlock(pod);
    look_for_vanished(pod, vanish_due_us, &look_us);
    pod_lock(pod);
    turn.object = json_incref(pod->object);
    turn.gone = pod->gone;
    pod->volumes_outdated |= pod->volumes_dirty; /* together with the object, whose labels may be the cause */
    pod->volumes_dirty = false;
    pod_unlock(pod);
    if (!turn.object)
        return turn.gone ? remove_orphan(pod) : await_object(pod, look_us);
    if (awaits_merge(&turn)) {
        json_decref(turn.object);
        return clock_mono_us() + GATE_POLL_US;
    }
    quarantine_auto struct quarantine_mark mark = mark_turn(&turn);
    if (mark.refused) {
        json_decref(turn.object);
        return clock_mono_us() + QUARANTINE_RETRY_US;
    }
    if (look_us)
        turn_wake(&turn, clock_wall_us() + look_us - clock_mono_us());
    int64_t began_us = clock_mono_us();
    const char *operation = turn_deleting(&turn) ? "kill" : pod->containers ? "sync" : "create";
    pod_containers_add(pod, turn.object);
    observe(&turn);
    if (!pod->observed) {
        json_decref(turn.object);
        return clock_mono_us() + POD_OBSERVE_RETRY_US;
    }
    suspicion_resolve(&turn);
    enum move_verdict verdict = migrator_advance(pod, turn.object, turn_deleting(&turn), &turn.wake_us);
    if (verdict == MOVE_RUN && hibernate_recover(&turn)) {
        run_rounds(&turn);
        hibernate_save(&turn);
        turn_release_volumes(&turn);
        migrator_notice(pod, turn.object, &turn.wake_us);
    }
    kubelet_metrics_pod_synced(operation, began_us);
    /* Nobody refreshes its volumes then. */
    bool over = verdict != MOVE_RUN || turn_deleting(&turn) || pod->sandbox != POD_SANDBOX_READY;
    json_decref(turn.object);
    if (verdict == MOVE_FORGET || (turn.gone && pod->removed)) {
        kubelet_pod_unlink(pod->kubelet, pod);
        return POOL_RELEASE;
    }
    if (pod->volumes_due_us && !over)
        turn_wake(&turn, pod->volumes_due_us);
    if (turn.wake_us == INT64_MAX)
        return POOL_NEVER;
    int64_t delay = turn.wake_us - clock_wall_us();
    return clock_mono_us() + (delay > 0 ? delay : 0);
}

UNCHECKED_LOCKS
void pod_release(struct task *task)
{
    struct kubelet_pod *pod = (struct kubelet_pod *)((char *)task - offsetof(struct kubelet_pod, task));
    pod_cancel_hooks(pod);
    for (size_t i = 0; i < pod->container_count; i++) {
        struct kubelet_container *c = pod->containers[i];
        pool_cancel(pod->kubelet->pool, &c->kill_task);
        pool_cancel(pod->kubelet->pool, &c->post_start_task);
        for (int k = 0; k < PROBE_KINDS; k++)
            pool_cancel(pod->kubelet->pool, &c->probes[k].task);
        instance_clear(&c->now);
        instance_clear(&c->last);
        free(c->name);
        json_decref(c->granted);
        free(c->pull_failed);
        free(c->wait_reason);
        free(c->wait_message);
        free(c->post_start_error);
        free(c->kill_id);
        free(c->kill_message);
        free(c);
    }
    migrator_release(pod);
    json_decref(pod->sleep.ports);
    json_decref(pod->exits);
    free(pod->surplus_sandbox);
    pod_resize_clear(&pod->resize);
    free(pod->containers);
    free(pod->sandbox_id);
    free(pod->ip);
    free(pod->ips);
    free(pod->end_reason);
    free(pod->end_message);
    free(pod->eviction);
    free(pod->uid);
    free(pod->name);
    free(pod->namespace);
    json_decref(pod->object);
    pthread_mutex_destroy(&pod->lock);
    free(pod);
}
