/* Builds the view of a pod that pod_plan decides on, and notes what the plan says about the pod's end. */
#include "kubelet/pod_sync_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "codec/json.h"
#include "kubelet/container/pod_config.h"
#include "kubelet/migrator.h"
#include "kubelet/partition/fence.h"
#include "kubelet/pod_image.h"
#include "kubelet/pod_records.h"
#include "kubelet/restart_policy.h"
#include "kubelet/sleep/hibernate.h"

#include <string.h>
#include <unistd.h>

#define SECOND INT64_C(1000000)

bool pod_container_changed(const struct kubelet_container *c, const json_t *object)
{
    char hash[17];
    if (migrator_start_owed(c))
        return true;
    if (c->kind == POD_CONTAINER_INIT || c->kind == POD_CONTAINER_EPHEMERAL || !c->now.hash)
        return false;
    pod_config_hash(hash, pod_container_spec(object, c));
    return c->now.outgrown || strcmp(hash, c->now.hash) != 0;
}

/* containerd creates a task and then starts it. Only in the second step may the process have begun to run. */
static bool has_never_run(const struct kubelet_instance *instance)
{
    return instance->state == POD_STATE_EXITED && instance->reason &&
           !strcmp(instance->reason, "StartError") && instance->message &&
           strstr(instance->message, "context canceled") &&
           !strstr(instance->message, "failed to start containerd task");
}

/* What decides whether it starts again once it has exited. */
static struct pod_plan_container view_exit(const struct kubelet_container *c, const json_t *object)
{
    struct pod_plan_container view = {.kind = c->kind,
                                      .state = c->now.state,
                                      .exit_code = c->now.exit_code,
                                      .changed = pod_container_changed(c, object),
                                      .never_ran = has_never_run(&c->now),
                                      .superseded = container_is_superseded(c),
                                      .interrupted = c->now.interrupted || migrator_start_owed(c)};
    if (!c->now.slept) /* after a sleep the pod's policy applies, which is Always */
        restart_policy_own(&view, pod_container_spec(object, c));
    return view;
}

bool pod_container_restarts(const struct kubelet_container *c, const json_t *object)
{
    struct pod_plan_container view = view_exit(c, object);
    return pod_restarts(restart_policy_of(object), &view);
}

/* The count follows from the runtime's records, so a new kubelet continues a restart. Containers that the
 * restart itself stops have the earlier count, and so cause no further one. */
static void count_restarts(struct kubelet_pod *pod, const json_t *object)
{
    for (size_t i = 0; i < pod->container_count; i++) {
        const struct kubelet_container *c = pod->containers[i];
        bool triggers = c->now.state == POD_STATE_EXITED && !c->now.slept && !migrator_start_owed(c) &&
                        restart_policy_restarts_all(pod_container_spec(object, c), c->now.exit_code);
        if (c->now.pod_restarts + triggers > pod->restarts)
            pod->restarts = c->now.pod_restarts + triggers;
    }
}

static void view_container(struct pod_plan_container *out, struct kubelet_container *c, const json_t *object)
{
    *out = view_exit(c, object);
    out->started_us = c->now.started_us;
    out->finished_us = c->now.finished_us;
    out->crashes = c->crashes;
    out->former = c->now.former;
    out->has_post_start = json_at(pod_container_spec(object, c), "lifecycle", "postStart") != NULL;
    out->in_post_start = c->in_post_start;
    out->hook_failed = c->hook_failed;
    out->retry_us = pod_image_may_have_come(c) ? 0 : c->retry_us;
    pod_lock(c->pod);
    out->started = c->started;
    out->unhealthy = c->unhealthy;
    out->killing = c->killing;
    pod_unlock(c->pod);
}

static void end_pod(struct turn *turn, const char *type, struct pod_end end)
{
    struct kubelet_pod *pod = turn->pod;
    pod_record_end(pod, end);
    event_record(pod->kubelet->events, turn->object, type, end.reason, "%s", end.message);
}

/* What disk_pressure.c or memory_pressure.c wants of the pod; returns whether nothing is to stay of it once
 * it has ended. */
static bool take_orders(struct turn *turn)
{
    struct kubelet_pod *pod = turn->pod;
    pod_lock(pod);
    char *eviction mem_auto = pod->eviction;
    pod->eviction = NULL;
    bool evicted = eviction && !pod->ended && !turn_deleting(turn);
    pod->clear = pod->clear || evicted;
    enum eviction_cause cause = pod->eviction_cause;
    bool clear = pod->clear;
    pod_unlock(pod);
    if (evicted) {
        pod->evicted_grace_s = cause == EVICTION_SOFT ? pod->kubelet->settings.soft_pod_grace_s : 0;
        end_pod(turn, EVENT_WARNING,
                (struct pod_end){POD_REASON_EVICTED, eviction, cause != EVICTION_OVER_LIMIT});
    }
    return clear;
}

/* Whether the pod has to halt with its host. One that runs to an end fails by that, whatever it exits with.
 */
static bool take_halt(struct turn *turn)
{
    struct kubelet_pod *pod = turn->pod;
    if (!shutdown_deadline_us(pod->kubelet, turn->object))
        return false;
    if (!pod->ended && !turn_deleting(turn) && pod_any_running(pod) &&
        restart_policy_of(turn->object) != POD_RESTART_ALWAYS)
        end_pod(turn, EVENT_WARNING,
                (struct pod_end){"Terminated", "Pod was terminated in response to imminent node shutdown.",
                                 true});
    pod_lock(pod);
    for (size_t i = 0; i < pod->container_count; i++)
        pod->containers[i]->ready = false;
    pod_unlock(pod);
    return true;
}

/* Until the API shows the end of a pod, only that record keeps the next kubelet from running it again. */
bool turn_needs_end_record(const struct turn *turn)
{
    return turn->pod->end_reason && !turn_deleting(turn) && !kube_pod_terminal(turn->object);
}

static bool is_removed(const struct turn *turn)
{
    mem_auto char *dir = turn->pod->removed ? kubelet_pod_dir(turn->pod) : NULL;
    return dir && (turn_needs_end_record(turn) || access(dir, F_OK));
}

void turn_decide(struct turn *turn, struct pod_plan *plan)
{
    struct kubelet_pod *pod = turn->pod;
    struct pod_plan_container *containers mem_auto =
        mem_calloc(pod->container_count ? pod->container_count : 1, sizeof(*containers));
    count_restarts(pod, turn->object);
    for (size_t i = 0; i < pod->container_count; i++)
        view_container(&containers[i], pod->containers[i], turn->object);
    int64_t deadline_s = json_int_or(0, turn->object, "spec", "activeDeadlineSeconds");
    bool clear = take_orders(turn);
    bool halting = take_halt(turn);
    halting |= fence_holds(turn);
    struct pod_plan_view view = {.restart = restart_policy_of(turn->object),
                                 .deleting = turn_deleting(turn),
                                 .ended = pod->ended,
                                 .clear = clear,
                                 .halting = halting,
                                 .deadline_us = deadline_s > 0 ? pod->start_us + deadline_s * SECOND : 0,
                                 .sandbox = pod->sandbox,
                                 .has_surplus_sandbox = pod->surplus_sandbox != NULL,
                                 .sandbox_retry_us = pod->sandbox_retry_us,
                                 .removed = is_removed(turn),
                                 .containers = containers,
                                 .container_count = pod->container_count,
                                 .now_us = clock_wall_us()};
    hibernate_view(turn, &view);
    pod_plan(plan, &view);
    pod_order_kills(pod, plan->stop_from);
    pod->initialized = plan->initialized || (plan->over && pod->initialized);
    if (plan->deadline_exceeded && !pod->end_reason)
        end_pod(turn, EVENT_NORMAL,
                (struct pod_end){"DeadlineExceeded",
                                 "Pod was active on the node longer than the specified deadline", false});
    if (plan->over && !view.deleting)
        pod->ended = true;
    if (plan->wake_us != INT64_MAX)
        turn_wake(turn, plan->wake_us);
}
