/*
 * See queue.h. A pod that is due is in its namespace's heap, in scheduling order; any other is in a heap
 * ordered by due time. Heaps are used because all pods of a cluster may be pending at once.
 */
#include "scheduler/queue.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/node_features.h"
#include "object/dra.h"
#include "scheduler/model.h"

#include <search.h>
#include <string.h>

static void pod_free(void *pod)
{
    struct queue_pod *p = pod;
    free(p->key);
    free(p);
}

static struct queue_lane *lane_join(struct queue *q, const char *namespace)
{
    struct queue_lane **at = &q->lanes;
    while (*at && strcmp((*at)->namespace, namespace) != 0)
        at = &(*at)->next;
    if (!*at) {
        *at = mem_zalloc(sizeof(**at));
        (*at)->namespace = mem_strdup(namespace);
    }
    (*at)->count++;
    return *at;
}

static void lane_remove(struct queue *q, struct queue_lane *lane)
{
    struct queue_lane **at = &q->lanes;
    while (*at != lane)
        at = &(*at)->next;
    *at = lane->next;
    free(lane->namespace);
    free(lane->due.pods);
    free(lane);
}

void queue_free(struct queue *q)
{
    tdestroy(q->by_key, pod_free);
    while (q->lanes)
        lane_remove(q, q->lanes);
    free(q->later.pods);
    free(q->parked.pods);
    *q = (struct queue){0};
}

static int compare_keys(const void *a, const void *b)
{
    return strcmp(((const struct queue_pod *)a)->key, ((const struct queue_pod *)b)->key);
}

static struct queue_pod *find(const struct queue *q, const char *key)
{
    struct queue_pod **found = tfind(&(struct queue_pod){.key = (char *)key}, &q->by_key, compare_keys);
    return found ? *found : NULL;
}

/* ---- the heaps ---- */

/* Of two pods in one heap, or two that are due. */
static bool before(const struct queue_pod *a, const struct queue_pod *b)
{
    if (a->heap != &a->lane->due)
        return a->due_us < b->due_us;
    if (a->priority != b->priority)
        return a->priority > b->priority;
    if (a->lane->taken / QUEUE_TURN != b->lane->taken / QUEUE_TURN)
        return a->lane->taken < b->lane->taken;
    if (a->created_us != b->created_us)
        return a->created_us < b->created_us;
    return strcmp(a->key, b->key) < 0;
}

static void put(struct queue_pod *p, size_t place)
{
    p->heap->pods[place] = p;
    p->place = place;
}

/* Fills a hole of its heap with the pod, which then rises or sinks to where it belongs. */
static void sift(struct queue_pod *p, size_t hole)
{
    struct queue_pod **pods = p->heap->pods;
    for (; hole > 0 && before(p, pods[(hole - 1) / 2]); hole = (hole - 1) / 2)
        put(pods[(hole - 1) / 2], hole);
    for (size_t child; (child = 2 * hole + 1) < p->heap->count; hole = child) {
        child += child + 1 < p->heap->count && before(pods[child + 1], pods[child]);
        if (!before(pods[child], p))
            break;
        put(pods[child], hole);
    }
    put(p, hole);
}

/* to NULL: into none. */
static void move(struct queue_pod *p, struct queue_heap *to)
{
    struct queue_pod *last = p->heap ? p->heap->pods[--p->heap->count] : p;
    if (last != p)
        sift(last, p->place);
    p->heap = to;
    if (!to)
        return;
    if (to->count == to->cap) {
        to->cap = to->cap ? to->cap * 2 : 16;
        to->pods = mem_reallocarray(to->pods, to->cap, sizeof(struct queue_pod *));
    }
    sift(p, to->count++);
}

static void set_due(struct queue *q, struct queue_pod *p, int64_t due_us)
{
    p->due_us = due_us;
    move(p, due_us == INT64_MAX ? &q->parked : p->held ? NULL : &q->later);
}

/* ---- pods ---- */

static uint64_t spec_digest(const json_t *pod)
{
    buf_auto struct buf text = BUF_INIT;
    const json_t *parts[] = {json_at(pod, "spec"), json_at(pod, "metadata", "labels")};
    for (size_t i = 0; i < 2; i++)
        json_dump_buf(&text, parts[i] ?: json_null());
    return sched_digest(buf_str(&text));
}

static uint64_t group_of(const json_t *pod, const char *key)
{
    if (dra_entries(pod))
        return QUEUE_GROUP_DEVICES;
    const char *controller = json_str(kube_controller(pod), "uid");
    return sched_digest(controller ? controller : key);
}

void queue_set(struct queue *q, const json_t *pod, int64_t now_us)
{
    char key[KUBE_KEY_MAX];
    kube_key(key, pod);
    uint64_t spec = spec_digest(pod), group = group_of(pod, key);
    struct queue_pod *p = find(q, key);
    if (p && p->uid == sched_digest(kube_uid(pod))) {
        if (p->spec != spec || p->group != group)
            set_due(q, p, now_us);
        p->spec = spec;
        p->group = group;
        return;
    }
    if (p) /* another pod of that name */
        queue_remove(q, key, NULL);
    p = mem_zalloc(sizeof(*p));
    p->key = mem_strdup(key);
    p->lane = lane_join(q, kube_namespace(pod));
    p->uid = sched_digest(kube_uid(pod));
    p->spec = spec;
    p->group = group;
    p->claims = needs_volumes(pod);
    p->created_us = kube_created(pod);
    p->priority = (int)json_int_or(0, pod, "spec", "priority");
    if (!tsearch(p, &q->by_key, compare_keys))
        abort();
    q->count++;
    set_due(q, p, now_us);
}

void queue_remove(struct queue *q, const char *key, const char *uid)
{
    struct queue_pod *p = find(q, key);
    if (!p || (uid && p->uid != sched_digest(uid)))
        return;
    move(p, NULL);
    tdelete(p, &q->by_key, compare_keys);
    q->count--;
    if (--p->lane->count == 0)
        lane_remove(q, p->lane);
    pod_free(p);
}

/* A namespace saves up no turns while it has no pod that is due. */
static void make_due(struct queue *q, struct queue_pod *p)
{
    if (!p->lane->due.count && p->lane->taken / QUEUE_TURN < q->round)
        p->lane->taken = q->round * QUEUE_TURN;
    move(p, &p->lane->due);
}

static struct queue_pod *first_due(const struct queue *q)
{
    struct queue_pod *first = NULL;
    for (const struct queue_lane *lane = q->lanes; lane; lane = lane->next)
        if (lane->due.count && (!first || before(lane->due.pods[0], first)))
            first = lane->due.pods[0];
    return first;
}

char *queue_take(struct queue *q, int64_t now_us, int64_t *next_us)
{
    while (q->later.count && q->later.pods[0]->due_us <= now_us)
        make_due(q, q->later.pods[0]);
    *next_us = q->later.count ? q->later.pods[0]->due_us : INT64_MAX;
    struct queue_pod *p = first_due(q);
    if (!p)
        return NULL;
    uint64_t round = p->lane->taken++ / QUEUE_TURN;
    q->round = round > q->round ? round : q->round;
    p->tried_us = now_us;
    if (!p->attempts++)
        p->first_tried_us = now_us;
    set_due(q, p, INT64_MAX);
    return mem_strdup(p->key);
}

void queue_hold(struct queue *q, const char *key, bool held)
{
    struct queue_pod *p = find(q, key);
    if (!p)
        return;
    p->held = held;
    set_due(q, p, p->due_us);
}

uint64_t queue_group(const struct queue *q, const char *key)
{
    const struct queue_pod *p = find(q, key);
    return p ? p->group : 0;
}

struct queue_tries queue_tries(const struct queue *q, const char *key)
{
    const struct queue_pod *p = find(q, key);
    return p ? (struct queue_tries){p->attempts, p->first_tried_us, p->tried_us} : (struct queue_tries){0};
}

struct queue_counts queue_counts(const struct queue *q, int64_t now_us)
{
    struct queue_counts counts = {0};
    for (const struct queue_lane *lane = q->lanes; lane; lane = lane->next)
        counts.active += lane->due.count;
    for (size_t i = 0; i < q->later.count; i++)
        *(q->later.pods[i]->due_us <= now_us ? &counts.active : &counts.backoff) += 1;
    for (size_t i = 0; i < q->parked.count; i++)
        counts.unschedulable += q->parked.pods[i]->attempts && !q->parked.pods[i]->held;
    return counts;
}

bool queue_has_claims(const struct queue *q, const char *key)
{
    const struct queue_pod *p = find(q, key);
    return p && p->claims;
}

static int64_t backoff_us(int attempts)
{
    int64_t delay = QUEUE_BACKOFF_MIN_US;
    while (attempts-- > 1 && delay < QUEUE_BACKOFF_MAX_US)
        delay *= 2;
    return delay < QUEUE_BACKOFF_MAX_US ? delay : QUEUE_BACKOFF_MAX_US;
}

void queue_park(struct queue *q, const char *key, bool again, int64_t now_us)
{
    struct queue_pod *p = find(q, key);
    /* If it changed, or something was freed, while it was being tried, it stays due. */
    if (p && again && p->due_us == INT64_MAX)
        set_due(q, p, now_us + backoff_us(p->attempts));
}

void queue_leave(struct queue *q, const char *key)
{
    struct queue_pod *p = find(q, key);
    if (!p)
        return;
    if (p->due_us != INT64_MAX) /* woken meanwhile: whose it is has to be asked again */
        set_due(q, p, p->tried_us);
    p->attempts = 0;
}

void queue_postpone(struct queue *q, const char *key, int64_t due_us)
{
    struct queue_pod *p = find(q, key);
    if (!p)
        return;
    p->attempts -= p->attempts > 0;
    set_due(q, p, due_us);
}

void queue_wake(struct queue *q, int64_t now_us)
{
    while (q->parked.count) {
        struct queue_pod *p = q->parked.pods[q->parked.count - 1];
        int64_t due = p->attempts ? p->tried_us + backoff_us(p->attempts) : now_us;
        set_due(q, p, due > now_us ? due : now_us);
    }
}
