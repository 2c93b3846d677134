/* Carries out the actions of pod_plan, one at a time. */
#include "kubelet/pod_sync_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "codec/json.h"
#include "kubelet/device/dra.h"
#include "kubelet/metrics/metrics.h"
#include "kubelet/migrator.h"
#include "kubelet/partition/fence.h"
#include "kubelet/partition/pod_commit.h"
#include "kubelet/pod_records.h"
#include "kubelet/restart_policy.h"
#include "kubelet/sleep/hibernate.h"
#include "kubelet/static_pod_plan.h"

#include <string.h>

#define SECOND INT64_C(1000000)

/* A deletion or an eviction leaves at least a second for the preStop hook. */
static int64_t kill_grace(const struct turn *turn)
{
    if (turn->gone)
        return 1;
    int64_t grace = json_int_or(30, turn->object, "spec", "terminationGracePeriodSeconds");
    if (turn->pod->evicted)
        grace = grace < turn->pod->evicted_grace_s ? grace : turn->pod->evicted_grace_s;
    else
        grace = json_int_or(grace, turn->object, "metadata", "deletionGracePeriodSeconds");
    if (!grace && (turn->pod->evicted || turn_deleting(turn)))
        grace = 1;
    int64_t halt_us = shutdown_deadline_us(turn->pod->kubelet, turn->object);
    int64_t left = (halt_us - clock_mono_us()) / SECOND;
    return halt_us && left < grace ? left : grace;
}

/* Only where it decides about a restart, since the record costs a sync of the disk. */
static void record_interruption(const struct turn *turn, struct kubelet_container *c,
                                enum pod_kill_reason reason)
{
    struct pod_plan_container view = {.kind = c->kind};
    restart_policy_own(&view, pod_container_spec(turn->object, c));
    enum pod_restart restart = view.own_restart ? view.restart : restart_policy_of(turn->object);
    if ((restart == POD_RESTART_ON_FAILURE || reason == POD_KILL_CHANGED) && !turn->pod->ended && !turn->gone)
        pod_record_interruption(c);
}

static void kill_container(struct turn *turn, const struct pod_action *action)
{
    struct kubelet_container *c = turn->pod->containers[action->index];
    int64_t grace = kill_grace(turn);
    char message[320];
    const char *init = c->kind == POD_CONTAINER_INIT ? "Init container" : "Container";
    if (action->reason == POD_KILL_UNHEALTHY) {
        pod_lock(c->pod);
        enum probe_kind kind = c->started ? PROBE_LIVENESS : PROBE_STARTUP;
        pod_unlock(c->pod);
        const json_t *spec = pod_container_spec(turn->object, c);
        grace = json_int_or(grace, spec, kind == PROBE_LIVENESS ? "livenessProbe" : "startupProbe",
                            "terminationGracePeriodSeconds");
        snprintf(message, sizeof(message), "%s %s failed %s probe, will be restarted", init, c->name,
                 kind == PROBE_LIVENESS ? "liveness" : "startup");
    } else if (action->reason == POD_KILL_HOOK_FAILED) {
        snprintf(message, sizeof(message), "FailedPostStartHook");
    } else if (action->reason == POD_KILL_CHANGED && c->now.outgrown) {
        snprintf(message, sizeof(message), "Container %s resize requires restart", c->name);
    } else if (action->reason == POD_KILL_CHANGED) {
        snprintf(message, sizeof(message), "%s %s definition changed, will be restarted", init, c->name);
    } else if (action->reason == POD_KILL_SUPERSEDED) {
        grace = 0;
        snprintf(message, sizeof(message), "Stopping container %s to restart all containers", c->name);
    } else {
        snprintf(message, sizeof(message), "Stopping container %s", c->name);
    }
    record_interruption(turn, c, action->reason);
    pod_kill_container(turn->pod, turn->object, c, grace, message);
}

/* Deletes the API object, now that nothing of the pod is left. */
static void finish(struct turn *turn)
{
    struct kubelet_pod *pod = turn->pod;
    struct err err;
    if (turn->gone)
        return;
    json_auto_t *options =
        json_pack("{s:i, s:{s:s}}", "gracePeriodSeconds", 0, "preconditions", "uid", pod->uid);
    int rc = client_delete(pod->kubelet->client, &kube_pods, pod->namespace, pod->name, options, &err);
    if (rc && rc != ERR_NOT_FOUND && rc != ERR_CONFLICT) {
        log_warn("kubelet", "delete %s/%s: %s", pod->namespace, pod->name, err.message);
        turn_wake(turn, clock_wall_us() + SECOND);
    }
}

static void start_container(const struct turn *turn, struct kubelet_container *c)
{
    json_auto_t *granted = pod_resize_granted(turn->pod, turn->object);
    pod_start_container(turn->pod, granted, c);
}

static bool create_sandbox(struct turn *turn)
{
    if (!pod_create_sandbox(turn->pod, turn->object))
        return true;
    bool planned = turn->pod->sandbox_retry_us > clock_wall_us();
    turn_wake(turn, planned ? turn->pod->sandbox_retry_us : clock_wall_us() + SECOND);
    return false;
}

/* A listing may still show it as ready afterwards. */
static bool stop_sandbox(struct turn *turn, const char *id)
{
    struct kubelet_pod *pod = turn->pod;
    struct err err;
    if (turn->has_stopped_sandbox) {
        turn_wake(turn, clock_wall_us() + SECOND / 4);
        return false;
    }
    turn->has_stopped_sandbox = true;
    if (!pod_stop_sandbox(pod->kubelet, id, &err) || err.code == ERR_NOT_FOUND)
        return true;
    log_warn("kubelet", "stop sandbox of %s/%s: %s", pod->namespace, pod->name, err.message);
    turn_wake(turn, clock_wall_us() + 2 * SECOND);
    return false;
}

/* Carries one action out; false: the turn ends here. */
bool turn_act(struct turn *turn, const struct pod_action *action)
{
    struct kubelet_pod *pod = turn->pod;
    if (turn->is_stale && action->type != POD_ACTION_KILL)
        return false;
    switch (action->type) {
    case POD_ACTION_CREATE_SANDBOX:
        pod->removed = false; /* a merge has dropped its deletion */
        return !pod->unmet && turn_is_done(turn, pod_commit_wait(pod, turn->object)) &&
               turn_prepare_volumes(turn) && turn_is_done(turn, dra_prepare(pod, turn->object)) &&
               create_sandbox(turn);
    case POD_ACTION_START:
        if (!turn_ensure_volumes(turn))
            return false;
        start_container(turn, pod->containers[action->index]);
        return true;
    case POD_ACTION_KILL:
        kill_container(turn, action);
        return true;
    case POD_ACTION_STOP_SANDBOX:
        return stop_sandbox(turn, pod->sandbox_id);
    case POD_ACTION_STOP_SURPLUS_SANDBOX:
        return stop_sandbox(turn, pod->surplus_sandbox);
    case POD_ACTION_REMOVE:
        pod->removed = pod_remove_all(pod, turn->object, turn_needs_end_record(turn)) == 0;
        if (!pod->removed)
            turn_wake(turn, clock_wall_us() + 2 * SECOND);
        return pod->removed;
    case POD_ACTION_FINISH:
        finish(turn);
        return false;
    }
    return false;
}

bool pod_prepare(struct kubelet_pod *pod, const json_t *object)
{
    json_auto_t *copy = json_deep_copy(object);
    struct turn turn = {.pod = pod, .object = copy, .wake_us = INT64_MAX};
    return turn_act(&turn, &(struct pod_action){.type = POD_ACTION_CREATE_SANDBOX}) &&
           pod->sandbox == POD_SANDBOX_READY;
}

/* The object was deleted at once (grace 0) while a container was being stopped with more patience. */
void turn_hurry_kills(struct turn *turn)
{
    struct kubelet_pod *pod = turn->pod;
    int64_t grace = kill_grace(turn);
    for (size_t i = 0; i < pod->container_count; i++) {
        struct kubelet_container *c = pod->containers[i];
        pod_lock(pod);
        bool hurry = c->killing && c->kill_grace_s > grace && grace <= 1;
        if (hurry)
            c->kill_grace_s = grace;
        char *id = hurry ? mem_strdup(c->kill_id) : NULL;
        pod_unlock(pod);
        if (id)
            pod_stop_container(pod->kubelet, id, 0, NULL);
        free(id);
    }
}
