/*
 * Gates the start of pods during a partition, for a controller or the scheduler: applies start_plan.h, and
 * remembers the owners whose pods wait. When nodes return, those wait a little longer, since the other side
 * may have done their work. While all members are reachable and nothing has waited, the only objects read are
 * the Job of a pod that is to be bound, and its pods.
 *
 * Threads: any thread may use a gate, but only one a check. Calls with a client block, and return its errors.
 */
#ifndef KATENA_HELPERS_START_GATE_H
#define KATENA_HELPERS_START_GATE_H

#include "helpers/partition/start_plan.h"

#include <pthread.h>

struct start_gate {
    pthread_mutex_t lock;
    json_t *held;        /* by the uid of an owner: the verdict by which its pods wait */
    uint32_t reachable;  /* members, while they waited */
    int64_t rejoined_us; /* clock_mono_us at which more were first seen; 0: not yet */
};
void start_gate_init(struct start_gate *gate);
void start_gate_free(struct start_gate *gate);

/* The pods of one owner at one moment. Begins as {0}. */
struct start_check {
    enum start_verdict verdict; /* of the first pod that has to wait */
    bool news;                  /* the owner did not wait for that reason before */

    struct start_gate *gate;
    struct client *client;
    const json_t *owner;
    struct start_case facts;
    bool merging;
    json_t *nodes, *away;
};
void start_check_free(struct start_check *check);
#define start_check_auto __attribute__((cleanup(start_check_free)))

/* owner: a Job, a CronJob or a StatefulSet, borrowed until the check is freed. */
int start_check_begin(struct start_check *check, struct start_gate *gate, struct client *client,
                      const json_t *owner, struct err *err);
/* pod may be a template. */
int start_check_pod(struct start_check *check, const json_t *pod, bool *starts, struct err *err);
/* After how long to ask again, beside on client_on_members; 0: no pod waits. */
int64_t start_check_again_us(const struct start_check *check);

/* Both steps for a pod that exists. *owner, which the caller frees after the check, is NULL where none
 * matters. */
int start_check_binding(struct start_check *check, struct start_gate *gate, struct client *client,
                        const json_t *pod, json_t **owner, struct err *err);

/* *volumes: the PersistentVolumes of the claims that a pod names, the caller's, also after a failure. */
int start_read_volumes(struct client *client, const char *namespace, const json_t *pod, json_t **volumes,
                       struct err *err);

#endif
