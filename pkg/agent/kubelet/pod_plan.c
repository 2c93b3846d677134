/* See pod_plan.h. */
#include "kubelet/pod_plan.h"

#include <assert.h>

static void add(struct pod_plan *out, enum pod_action_type type, size_t index, enum pod_kill_reason reason)
{
    if (out->action_count < POD_PLAN_ACTIONS_MAX)
        out->actions[out->action_count++] = (struct pod_action){type, index, reason};
}

static void wake(struct pod_plan *out, int64_t at_us)
{
    if (at_us < out->wake_us)
        out->wake_us = at_us;
}

int64_t pod_backoff_us(int crashes)
{
    if (crashes <= 0)
        return 0;
    int64_t delay = POD_BACKOFF_MIN_US;
    for (int i = 1; i < crashes && delay < POD_BACKOFF_MAX_US; i++)
        delay *= 2;
    return delay < POD_BACKOFF_MAX_US ? delay : POD_BACKOFF_MAX_US;
}

bool pod_restarts(enum pod_restart restart, const struct pod_plan_container *container)
{
    if (container->kind == POD_CONTAINER_SIDECAR || container->superseded)
        return true;
    if (container->kind == POD_CONTAINER_EPHEMERAL)
        return false;
    if (container->never_ran || (container->changed && container->interrupted))
        return true;
    if (container->own_restart)
        restart = container->restart;
    bool failed = container->exit_code != 0 || container->interrupted;
    if (container->kind == POD_CONTAINER_INIT)
        return failed && restart != POD_RESTART_NEVER;
    return restart == POD_RESTART_ALWAYS || (restart == POD_RESTART_ON_FAILURE && failed);
}

static bool alive(const struct pod_plan_container *c)
{
    return c->state == POD_STATE_RUNNING;
}

static bool is_unstarted(const struct pod_plan_container *c)
{
    return c->state == POD_STATE_NONE || c->state == POD_STATE_CREATED;
}

/* No wait is longer than the longest back-off: what lies further ahead was noted by a clock that has been set
 * back since. */
static bool is_to_come(const struct pod_plan_view *view, int64_t at_us)
{
    return at_us > view->now_us && at_us - view->now_us <= POD_BACKOFF_MAX_US;
}

static void start_or_wait(struct pod_plan *out, const struct pod_plan_view *view, size_t index)
{
    const struct pod_plan_container *c = &view->containers[index];
    int64_t at = c->retry_us;
    if (out->awaits_hook || c->killing)
        return;
    if (c->state == POD_STATE_EXITED && !c->changed) {
        int64_t backoff_end = c->finished_us + pod_backoff_us(c->crashes);
        at = backoff_end > at ? backoff_end : at;
    }
    if (is_to_come(view, at)) {
        wake(out, at);
        return;
    }
    add(out, POD_ACTION_START, index, POD_KILL_OVER);
    out->awaits_hook = c->has_post_start;
}

/* A running container that has to go before its next instance starts. */
static void kill_if_wrong(struct pod_plan *out, const struct pod_plan_view *view, size_t index)
{
    const struct pod_plan_container *c = &view->containers[index];
    if (c->killing)
        return;
    if (c->former)
        add(out, POD_ACTION_KILL, index, POD_KILL_SANDBOX);
    else if (c->changed)
        add(out, POD_ACTION_KILL, index, POD_KILL_CHANGED);
    else if (c->hook_failed)
        add(out, POD_ACTION_KILL, index, POD_KILL_HOOK_FAILED);
    else if (c->unhealthy)
        add(out, POD_ACTION_KILL, index, POD_KILL_UNHEALTHY);
    else if (c->interrupted)
        add(out, POD_ACTION_KILL, index, POD_KILL_INTERRUPTED);
}

enum init_result { INIT_GOING, INIT_DONE, INIT_FAILED };

static bool is_current(const struct pod_plan_container *c)
{
    return !c->former && !c->superseded;
}

static bool any_app_started(const struct pod_plan_view *view, bool ever)
{
    for (size_t i = 0; i < view->container_count; i++) {
        const struct pod_plan_container *c = &view->containers[i];
        if (c->kind == POD_CONTAINER_APP && c->state != POD_STATE_NONE && (ever || is_current(c)))
            return true;
    }
    return false;
}

/* Goes through the init containers in order, in each sandbox anew: what they have done to its network, or
 * written to memory, has gone with the former one. Later, only the sidecars are still looked after. */
static enum init_result plan_init(struct pod_plan *out, const struct pod_plan_view *view, bool apps_started)
{
    for (size_t i = 0; i < view->container_count; i++) {
        const struct pod_plan_container *c = &view->containers[i];
        if (c->kind == POD_CONTAINER_APP)
            break;
        if (c->kind == POD_CONTAINER_INIT) {
            bool succeeded = c->state == POD_STATE_EXITED && c->exit_code == 0 && !c->interrupted;
            if (apps_started || (succeeded && is_current(c)))
                continue;
            if (c->state == POD_STATE_EXITED && !succeeded && !pod_restarts(view->restart, c))
                return INIT_FAILED;
            if (!alive(c))
                start_or_wait(out, view, i);
            else
                kill_if_wrong(out, view, i);
            return INIT_GOING;
        }
        if (!alive(c))
            start_or_wait(out, view, i);
        else
            kill_if_wrong(out, view, i);
        if (!apps_started && !(c->state == POD_STATE_RUNNING && c->started))
            return INIT_GOING;
    }
    return INIT_DONE;
}

/* Returns whether any app container runs or will run again. */
static bool plan_apps(struct pod_plan *out, const struct pod_plan_view *view)
{
    bool going = false;
    for (size_t i = 0; i < view->container_count; i++) {
        const struct pod_plan_container *c = &view->containers[i];
        if (c->kind != POD_CONTAINER_APP)
            continue;
        if (alive(c)) {
            kill_if_wrong(out, view, i);
            going = true;
        } else if (is_unstarted(c) || pod_restarts(view->restart, c)) {
            start_or_wait(out, view, i);
            going = true;
        }
    }
    return going;
}

static void plan_ephemeral(struct pod_plan *out, const struct pod_plan_view *view)
{
    for (size_t i = 0; i < view->container_count; i++)
        if (view->containers[i].kind == POD_CONTAINER_EPHEMERAL && is_unstarted(&view->containers[i]))
            start_or_wait(out, view, i);
}

/* True while anything is alive. */
static bool plan_kill_all(struct pod_plan *out, const struct pod_plan_view *view, enum pod_kill_reason reason)
{
    bool any = false;
    for (size_t i = 0; i < view->container_count; i++) {
        const struct pod_plan_container *c = &view->containers[i];
        if (!alive(c))
            continue;
        any = true;
        if (c->kind == POD_CONTAINER_APP || c->kind == POD_CONTAINER_SIDECAR)
            out->stop_from = i;
        if (!c->killing)
            add(out, POD_ACTION_KILL, i, reason);
    }
    return any;
}

/* True while any of them is alive. */
static bool plan_kill_superseded(struct pod_plan *out, const struct pod_plan_view *view)
{
    bool any = false;
    for (size_t i = 0; i < view->container_count; i++) {
        const struct pod_plan_container *c = &view->containers[i];
        if (!c->superseded || !alive(c))
            continue;
        any = true;
        if (!c->killing)
            add(out, POD_ACTION_KILL, i, POD_KILL_SUPERSEDED);
    }
    return any;
}

static void plan_over(struct pod_plan *out, const struct pod_plan_view *view)
{
    out->over = true;
    out->may_start = false;
    out->action_count = 0;
    out->wake_us = INT64_MAX;
    if (plan_kill_all(out, view, POD_KILL_OVER))
        return;
    if (view->sandbox == POD_SANDBOX_READY)
        add(out, POD_ACTION_STOP_SANDBOX, 0, POD_KILL_OVER);
    else if ((view->deleting || view->clear) && !view->removed)
        add(out, POD_ACTION_REMOVE, 0, POD_KILL_OVER);
    else if (view->deleting)
        add(out, POD_ACTION_FINISH, 0, POD_KILL_OVER);
}

/* Without a ready sandbox. What ran in a former one has ended with it; where nothing is to run again, no new
 * sandbox is made. */
static void plan_sandbox(struct pod_plan *out, const struct pod_plan_view *view)
{
    if (plan_kill_all(out, view, POD_KILL_SANDBOX))
        return;
    bool fresh = true, wanted = false;
    for (size_t i = 0; i < view->container_count; i++) {
        const struct pod_plan_container *c = &view->containers[i];
        if (c->state != POD_STATE_NONE)
            fresh = false;
        if (c->kind == POD_CONTAINER_APP && (is_unstarted(c) || pod_restarts(view->restart, c)))
            wanted = true;
    }
    if (!fresh && (!wanted || view->restart == POD_RESTART_NEVER))
        plan_over(out, view);
    else if (is_to_come(view, view->sandbox_retry_us))
        wake(out, view->sandbox_retry_us);
    else
        add(out, POD_ACTION_CREATE_SANDBOX, 0, POD_KILL_OVER);
}

static void plan_pod(struct pod_plan *out, const struct pod_plan_view *view)
{
    out->initialized = any_app_started(view, true);
    if (view->deadline_us && !view->ended && !view->deleting) {
        out->deadline_exceeded = view->now_us >= view->deadline_us;
        if (!out->deadline_exceeded)
            wake(out, view->deadline_us);
    }
    if (view->deleting || view->ended || out->deadline_exceeded) {
        plan_over(out, view);
        return;
    }
    if (view->halting) {
        if (!plan_kill_all(out, view, POD_KILL_OVER) && view->sandbox == POD_SANDBOX_READY)
            add(out, POD_ACTION_STOP_SANDBOX, 0, POD_KILL_OVER);
        return;
    }
    if ((view->stopping && plan_kill_all(out, view, POD_KILL_OVER)) || view->asleep)
        return;
    if (view->sandbox != POD_SANDBOX_READY) {
        plan_sandbox(out, view);
        return;
    }
    out->may_start = true;
    plan_ephemeral(out, view);
    for (size_t i = 0; i < view->container_count; i++)
        out->awaits_hook |= view->containers[i].in_post_start;
    if (plan_kill_superseded(out, view))
        return;
    enum init_result init = plan_init(out, view, any_app_started(view, false));
    out->initialized = out->initialized || init == INIT_DONE;
    if (init == INIT_FAILED || (init == INIT_DONE && !plan_apps(out, view)))
        plan_over(out, view);
}

void pod_plan(struct pod_plan *out, const struct pod_plan_view *view)
{
    *out = (struct pod_plan){.wake_us = INT64_MAX};
    plan_pod(out, view);
    if (view->has_surplus_sandbox)
        add(out, POD_ACTION_STOP_SURPLUS_SANDBOX, 0, POD_KILL_OVER);
}
