/* Which pods a Job needs: how many, with which indexes, and when failures allow the next ones. */
#include "controller/batch/job_internal.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "controller/pod_allowance.h"

#include <stdlib.h>
#include <string.h>

/* A pod that follows failures waits 10 s, 20 s, 40 s, … after the last one. */
#define BACKOFF_US 10000000LL
#define BACKOFF_US_MAX 600000000LL

void job_note_due(int64_t *due_us, int64_t at_us)
{
    if (!*due_us || at_us < *due_us)
        *due_us = at_us;
}

static int64_t backoff_us(int64_t failures)
{
    int64_t delay_us = BACKOFF_US;
    for (; failures > 1 && delay_us < BACKOFF_US_MAX; failures--)
        delay_us *= 2;
    return !failures ? 0 : delay_us < BACKOFF_US_MAX ? delay_us : BACKOFF_US_MAX;
}

/* ---- The pods that there are ---- */

static bool has_place(const struct job_view *view, const json_t *pod)
{
    return kube_pod_active(pod) || (view->only_ended && job_pod_terminating(pod));
}

/* Of three steps: it has a node, its kubelet has taken it on, it runs. */
static int progress(const json_t *pod)
{
    return (*json_str_or_empty(pod, "spec", "nodeName") != '\0') +
           (json_at(pod, "status", "startTime") != NULL) +
           (strcmp(json_str_or_empty(pod, "status", "phase"), "Running") == 0);
}

/* Those with the most work done come first: so an original stays, and its replacement goes. Readiness does
 * not count, since a pod loses that while its node is unreachable. */
static int compare_work(const json_t *a, const json_t *b)
{
    int64_t created = kube_created(a), other = kube_created(b);
    return progress(a) != progress(b) ? progress(b) - progress(a)
           : created != other         ? (created > other) - (created < other)
                                      : strcmp(kube_name(a), kube_name(b));
}

/* When failures since the last success allow a further pod. */
static int64_t ready_us(const struct job_view *view)
{
    int64_t success_us = 0, failure_us = 0, failures = 0;
    size_t i;
    json_t *pod;
    json_array_foreach(view->pods, i, pod)
    {
        int64_t at_us = job_pod_succeeded(pod) ? job_pod_ended_us(pod, view->now_us) : 0;
        if (at_us > success_us)
            success_us = at_us;
    }
    json_array_foreach(view->pods, i, pod)
    {
        bool spare = kube_deleting(pod) && !job_pod_tracked(pod);
        int64_t at_us = job_pod_failed(view, pod) && !spare ? job_pod_ended_us(pod, view->now_us) : 0;
        failures += at_us > success_us;
        if (at_us > failure_us)
            failure_us = at_us;
    }
    return failures ? failure_us + backoff_us(failures) : 0;
}

/* The pods of an index: the one that has its place, and the last that failed. */
struct slot {
    int64_t index;
    json_t *holder, *failed;
};

/* Those of all indexes that have pods, in order. */
struct slots {
    struct slot *items;
    size_t count;
};

static int compare_slots(const void *x, const void *y)
{
    const struct slot *a = x, *b = y;
    if (a->index != b->index)
        return (a->index > b->index) - (a->index < b->index);
    return a->holder && b->holder ? compare_work(a->holder, b->holder) : !a->holder - !b->holder;
}

/* One slot for each pod in this order, before those of one index become one. */
static struct slots list_slots(const struct job_view *view, json_t *spare)
{
    struct slots slots = {mem_calloc(json_array_size(view->pods) + 1, sizeof(*slots.items)), 0};
    size_t i;
    json_t *pod;
    json_array_foreach(view->pods, i, pod)
    {
        int64_t index = job_pod_index(pod);
        bool known = index >= 0 && index < view->completions, holds = has_place(view, pod);
        if (known && (holds || job_pod_failed(view, pod)))
            slots.items[slots.count++] = (struct slot){index, holds ? pod : NULL, holds ? NULL : pod};
        else if (kube_pod_active(pod))
            json_array_append(spare, pod);
    }
    qsort(slots.items, slots.count, sizeof(*slots.items), compare_slots);
    return slots;
}

static void join_slot(struct slot *to, const struct slot *from, json_t *spare)
{
    if (from->failed &&
        (!to->failed || job_pod_failures(from->failed, true) >= job_pod_failures(to->failed, true)))
        to->failed = from->failed;
    if (from->holder && !to->holder)
        to->holder = from->holder;
    else if (from->holder && kube_pod_active(from->holder))
        json_array_append(spare, from->holder);
}

/* Pods that have no index of the Job, or one that another pod has, are spare. The caller frees the items. */
static struct slots find_slots(const struct job_view *view, json_t *spare)
{
    struct slots slots = list_slots(view, spare);
    size_t count = 0;
    for (size_t i = 0; i < slots.count; i++) {
        if (count && slots.items[count - 1].index == slots.items[i].index)
            join_slot(&slots.items[count - 1], &slots.items[i], spare);
        else
            slots.items[count++] = slots.items[i];
    }
    slots.count = count;
    return slots;
}

/* ---- What to do ---- */

static int64_t wanted(const struct job_view *view, const struct job_tally *tally)
{
    if (json_bool_at(view->spec, "suspend"))
        return 0;
    if (view->completions < 0) /* after a success, those that run may end, and no more begin */
        return tally->succeeded && tally->active < view->parallelism ? tally->active : view->parallelism;
    int64_t left = view->completions - tally->succeeded - indexes_size(&tally->failed_indexes);
    return left < view->parallelism ? (left > 0 ? left : 0) : view->parallelism;
}

static int compare_pods(const void *x, const void *y)
{
    return compare_work(*(json_t *const *)x, *(json_t *const *)y);
}

/* Chooses as many of the active pods as there are too many. */
static void add_surplus(json_t *spare, const json_t *pods, int64_t keep)
{
    mem_auto json_t **active = mem_calloc(json_array_size(pods) + 1, sizeof(*active));
    size_t count = 0, i;
    json_t *pod;
    json_array_foreach(pods, i, pod)
    {
        if (kube_pod_active(pod))
            active[count++] = pod;
    }
    if ((int64_t)count > keep)
        qsort(active, count, sizeof(*active), compare_pods);
    for (; (int64_t)count > keep && json_array_size(spare) < JOB_BURST; count--)
        json_array_append(spare, active[count - 1]);
}

static bool is_done(const struct job_tally *tally, int64_t index)
{
    return indexes_has(&tally->completed, index) || indexes_has(&tally->failed_indexes, index);
}

/* Whether the index may have a new pod now; notes when, if it has to wait. */
static bool is_due(const struct job_view *view, const json_t *failed, int64_t *due_us)
{
    if (view->index_limit < 0 || !failed)
        return true;
    int64_t at_us = job_pod_ended_us(failed, view->now_us) + backoff_us(job_pod_failures(failed, true) + 1);
    if (at_us > view->now_us)
        job_note_due(due_us, at_us);
    return at_us <= view->now_us;
}

/* Whether the plan may have one more of the pods that are wanted. */
static bool has_room(struct job_plan *out, size_t allowed)
{
    out->held_back = json_array_size(out->create) == allowed;
    return !out->held_back && json_array_size(out->create) < JOB_BURST;
}

/* Makes pods for the first indexes that need one. */
static void fill(struct job_plan *out, const struct job_view *view, const struct job_tally *tally,
                 const struct slots *slots, int64_t count)
{
    size_t next = 0, allowed = pod_allowance(view->job, view->pods, view->now_us);
    for (int64_t i = 0; i < view->completions && count > 0 && has_room(out, allowed); i++) {
        while (next < slots->count && slots->items[next].index < i)
            next++;
        const struct slot *slot =
            next < slots->count && slots->items[next].index == i ? &slots->items[next] : &(struct slot){0};
        if (slot->holder || is_done(tally, i) || !is_due(view, slot->failed, &out->due_us))
            continue;
        json_array_append_new(out->create, job_new_indexed_pod(view, i, slot->failed));
        count--;
    }
}

static void arrange_indexed(struct job_plan *out, const struct job_view *view, const struct job_tally *tally,
                            int64_t want, bool may_create)
{
    json_auto_t *kept = json_array();
    struct slots slots = find_slots(view, out->spare);
    int64_t held = 0;
    for (size_t i = 0; i < slots.count; i++) {
        json_t *holder = slots.items[i].holder;
        bool done = is_done(tally, slots.items[i].index);
        held += holder && !done;
        if (holder && kube_pod_active(holder))
            json_array_append(done ? out->spare : kept, holder);
    }
    add_surplus(out->spare, kept, want);
    if (may_create)
        fill(out, view, tally, &slots, want - held);
    free(slots.items);
}

static void arrange_plain(struct job_plan *out, const struct job_view *view, int64_t want, bool may_create)
{
    int64_t held = 0;
    size_t i;
    json_t *pod;
    json_array_foreach(view->pods, i, pod) held += has_place(view, pod);
    add_surplus(out->spare, view->pods, want);
    size_t allowed = pod_allowance(view->job, view->pods, view->now_us);
    for (; may_create && held < want && has_room(out, allowed); held++)
        json_array_append_new(out->create, job_new_pod(view));
}

void job_arrange(struct job_plan *out, const struct job_view *view, const struct job_tally *tally)
{
    if (kube_deleting(view->job))
        return;
    int64_t want = wanted(view, tally);
    int64_t at_us = view->index_limit < 0 ? ready_us(view) : 0;
    bool may_create = at_us <= view->now_us;
    if (!may_create && want > tally->active)
        job_note_due(&out->due_us, at_us);
    if (view->indexed)
        arrange_indexed(out, view, tally, want, may_create);
    else
        arrange_plain(out, view, want, may_create);
}
