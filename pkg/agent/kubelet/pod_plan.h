/*
 * Decides the next actions for a pod. It is a pure function of the pod's spec, of what pod_observe.c has
 * found in the runtime, in the pod's status and on the disk, of the results of hooks and probes, and of the
 * time. pod_sync.c carries the actions out and asks again.
 *
 * Rules (Kubernetes' pod lifecycle):
 *   - one sandbox at a time; without a ready one nothing else starts;
 *   - init containers run in sequence, each until it succeeds; a restartable one ("sidecar") is awaited only
 *     until it has started, and is then kept running;
 *   - then all app containers start at once; one that exits is restarted according to the restart policy:
 *     the first time without delay, then with a back-off of 10 s that doubles up to 5 min;
 *   - a container that the kubelet has stopped has not succeeded, whatever it exits with;
 *   - while a postStart hook runs, only ephemeral containers start;
 *   - after a restart rule with RestartAllContainers has matched, all are stopped, and the sequence begins
 *     again in the same sandbox;
 *   - ephemeral containers start once, as soon as there is a sandbox, regardless of the others;
 *   - when a pod ends (all app containers exited for good, an init container failed for good, its deadline
 *     passed, it was evicted, or it is being deleted), all preStop hooks begin. Within one grace period, its
 *     app containers are stopped, and then its sidecars in reverse order. Its sandbox follows; if it is being
 *     deleted, or disk space is needed, everything is also removed.
 */
#ifndef KATENA_KUBELET_POD_PLAN_H
#define KATENA_KUBELET_POD_PLAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define POD_PLAN_ACTIONS_MAX 64
#define POD_BACKOFF_MIN_US (10 * INT64_C(1000000))
#define POD_BACKOFF_MAX_US (300 * INT64_C(1000000))
/* A container that ran for so long starts its back-off anew. */
#define POD_BACKOFF_RESET_US (600 * INT64_C(1000000))

enum pod_restart { POD_RESTART_ALWAYS, POD_RESTART_ON_FAILURE, POD_RESTART_NEVER };
enum pod_container_kind {
    POD_CONTAINER_INIT,
    POD_CONTAINER_SIDECAR,
    POD_CONTAINER_APP,
    POD_CONTAINER_EPHEMERAL, /* added to a running pod, to look into it */
};
enum pod_container_state { POD_STATE_NONE, POD_STATE_CREATED, POD_STATE_RUNNING, POD_STATE_EXITED };
enum pod_sandbox_state { POD_SANDBOX_NONE, POD_SANDBOX_READY, POD_SANDBOX_NOT_READY };

/* Times are microseconds of one clock. */
struct pod_plan_container {
    enum pod_container_kind kind;
    enum pod_container_state state; /* of its newest instance */
    int exit_code;
    bool own_restart; /* it is restarted by a policy of its own, not by the pod's */
    enum pod_restart restart;
    int64_t started_us;
    int64_t finished_us;
    int crashes;      /* restarts that count for the back-off */
    bool started;     /* running, and its startup probe has succeeded or there is none */
    bool unhealthy;   /* a liveness or startup probe has failed for good */
    bool changed;     /* has to start again, for another image or size */
    bool former;      /* it ran in a sandbox that another one has replaced */
    bool superseded;  /* it is from before a restart of all containers */
    bool killing;     /* is being stopped; its next instance waits for the end of that */
    bool interrupted; /* the kubelet has begun to stop it, perhaps before a crash */
    bool never_ran;   /* a crash of the kubelet has cancelled its start */
    bool has_post_start, in_post_start, hook_failed;
    int64_t retry_us; /* the last attempt to start it failed: not before this time; 0: none */
};

struct pod_plan_view {
    enum pod_restart restart;
    bool deleting;       /* deletion requested, or the API object is gone */
    bool ended;          /* recorded as over before: never start anything again */
    bool halting;        /* the host goes down, or it is fenced: all is stopped, but it is not over */
    bool asleep;         /* nothing is started */
    bool stopping;       /* for a sleep: the containers are stopped, and the sandbox stays */
    bool clear;          /* once it has ended, nothing of it is to stay on the host */
    int64_t deadline_us; /* activeDeadlineSeconds; 0: none */
    enum pod_sandbox_state sandbox;
    bool has_surplus_sandbox;
    int64_t sandbox_retry_us;
    bool removed;                                /* nothing of it is left in the runtime and on the host */
    const struct pod_plan_container *containers; /* init and sidecars in order, apps, ephemeral ones */
    size_t container_count;
    int64_t now_us;
};

enum pod_action_type {
    POD_ACTION_CREATE_SANDBOX,
    POD_ACTION_START, /* container `index`: a new instance, or the one that is only created */
    POD_ACTION_KILL,  /* container `index` */
    POD_ACTION_STOP_SANDBOX,
    POD_ACTION_STOP_SURPLUS_SANDBOX,
    POD_ACTION_REMOVE, /* containers, sandbox, volumes, directories */
    POD_ACTION_FINISH, /* the API object can go */
};

enum pod_kill_reason {
    POD_KILL_OVER,
    POD_KILL_UNHEALTHY,
    POD_KILL_HOOK_FAILED,
    POD_KILL_INTERRUPTED, /* an earlier stop has not been completed */
    POD_KILL_CHANGED,
    POD_KILL_SANDBOX,
    POD_KILL_SUPERSEDED
};

struct pod_action {
    enum pod_action_type type;
    size_t index;
    enum pod_kill_reason reason;
};

struct pod_plan {
    struct pod_action actions[POD_PLAN_ACTIONS_MAX];
    size_t action_count;
    size_t stop_from; /* a sidecar before this index gets no signal until its grace period ends */
    int64_t wake_us;  /* when to decide again if nothing happens before; INT64_MAX: never */
    bool over;        /* the pod has ended or is being deleted */
    bool may_start;   /* it has a ready sandbox, and is neither over, halting nor asleep */
    bool deadline_exceeded;
    bool initialized; /* all init containers are done */
    bool awaits_hook; /* further containers start after a postStart hook */
};

void pod_plan(struct pod_plan *out, const struct pod_plan_view *view);

/* The delay before a restart that follows so many counted restarts: 0, 10 s, 20 s, … 5 min. */
int64_t pod_backoff_us(int crashes);

/* Whether an ended container is started again. */
bool pod_restarts(enum pod_restart restart, const struct pod_plan_container *container);

#endif
