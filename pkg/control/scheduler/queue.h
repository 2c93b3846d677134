/*
 * The scheduling queue: pending pods, ordered by priority, then by age. Within one priority, namespaces are
 * served round-robin, QUEUE_TURN pods at a time, so that thousands of pods in one do not delay another. Pure;
 * the owner does the locking and passes the time.
 */
#ifndef KATENA_SCHEDULER_QUEUE_H
#define KATENA_SCHEDULER_QUEUE_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define QUEUE_BACKOFF_MIN_US 1000000LL
#define QUEUE_BACKOFF_MAX_US 10000000LL
#define QUEUE_TURN 32
/* The group of all pods that claim devices: two schedulers would both pick the first that is free. */
#define QUEUE_GROUP_DEVICES 1

struct queue_pod {
    char *key;
    struct queue_lane *lane;
    uint64_t uid;  /* digest */
    uint64_t spec; /* digest of what a decision depends on */
    uint64_t group;
    bool claims;
    bool held; /* a thread is at it */
    int64_t created_us;
    int priority;
    int attempts;   /* without success */
    int64_t due_us; /* not before; INT64_MAX: parked until something changes that could help */
    int64_t tried_us, first_tried_us;
    struct queue_heap *heap; /* NULL: it is held, and due */
    size_t place;            /* in that */
};

struct queue_heap {
    struct queue_pod **pods;
    size_t count, cap;
};

/* A namespace with pods in the queue. */
struct queue_lane {
    struct queue_lane *next;
    char *namespace;
    size_t count;
    struct queue_heap due;
    uint64_t taken; /* divided by QUEUE_TURN: the round that it is in */
};

/* Begins as {0}, and stays where it is. */
struct queue {
    void *by_key; /* a tree */
    size_t count;
    struct queue_lane *lanes;
    uint64_t round; /* the latest in which a pod was taken */
    struct queue_heap later, parked;
};

void queue_free(struct queue *q);

/* Adds a pod, or takes note of its change: one that has become another is tried again. */
void queue_set(struct queue *q, const json_t *pod, int64_t now_us);
/* uid NULL: whichever pod has the key. */
void queue_remove(struct queue *q, const char *key, const char *uid);

/* The key of the next pod that is due (a copy, the caller's), which counts as tried; NULL: none, and *next_us
 * is when one will be (INT64_MAX: never). */
char *queue_take(struct queue *q, int64_t now_us, int64_t *next_us);

/* A pod that is held is not taken, even if it becomes due. */
void queue_hold(struct queue *q, const char *key, bool held);

/* What the pod is placed together with, by one scheduler: the pods of its controller, or itself alone. 0: no
 * pod has the key. */
uint64_t queue_group(const struct queue *q, const char *key);

/* The attempts at a pod, with the one under way, and when the first and the latest began. */
struct queue_tries {
    int count; /* 0: no pod has the key */
    int64_t first_us, latest_us;
};
struct queue_tries queue_tries(const struct queue *q, const char *key);

/* The pods that wait, without those that are being tried or were left (queue_leave). */
struct queue_counts {
    size_t active, backoff, unschedulable;
};
struct queue_counts queue_counts(const struct queue *q, int64_t now_us);

/* Whether the pod has claims, with which schedulers of older releases place none. */
bool queue_has_claims(const struct queue *q, const char *key);

/* The pod that was taken fits nowhere, or (again) something failed that passes by itself. */
void queue_park(struct queue *q, const char *key, bool again, int64_t now_us);

/* The pod that was taken is another node's to place: it is kept as if it had never been tried, until
 * queue_wake. */
void queue_leave(struct queue *q, const char *key);

/* The pod that was taken was not tried after all: it comes again at due_us. */
void queue_postpone(struct queue *q, const char *key, int64_t due_us);

/* Something changed that may help: parked pods come again, each not before its back-off. */
void queue_wake(struct queue *q, int64_t now_us);

#endif
