/*
 * Shared by the files of leader election. It has three reconcilers, so that none blocks another: `reconciler`
 * decides and writes, `file_writer` reports to this node's pods whether they lead, and `work_handler`
 * delivers their Works.
 */
#ifndef KATENA_LEADER_ELECTION_COMPONENT_INTERNAL_H
#define KATENA_LEADER_ELECTION_COMPONENT_INTERNAL_H

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/worker.h"
#include "leader_election/component.h"
#include "leader_election/plan.h"
#include "reconcile/reconciler.h"

#define COMPONENT_RETRY_US (2 * SECOND_US)

extern const struct client_resource component_works, component_autoscalers;

struct components {
    struct components_options o;
    int64_t started_us;            /* monotonic */
    char process[17];              /* random */
    struct event_recorder *events; /* from the first network on; no pass runs before */
    struct reconciler *reconciler, *file_writer, *work_handler;
    int work_fd;         /* work_handler's: inotify; -1: none yet */
    atomic_bool changed; /* for file_writer: networks or pods have changed */

    pthread_mutex_t lock; /* for the next four, and the voters' members */
    json_t *terms;        /* by namespace and uid of each network: see network_term_holds */
    json_t *leading;      /* the uids of this node's pods that lead */
    json_t *claims;       /* of this node, and … */
    json_t *promises;     /* … what it has promised: see promises_grant */

    int64_t recheck_us, retry_us; /* the reconciler's back-offs */
    struct local_pod *local_pods; /* file_writer's */
    struct voter *voters;         /* file_writer's */
    json_t *attempts;             /* work_handler's: the state of each attempt at a Work */

    pthread_mutex_t blob_lock; /* for writing blobs, and for … */
    json_t *announced;         /* … what work_announce has noted, by shelf */
};

/* ---- component.c; any thread ---- */

/* Notes the term of a network. Returns 0 where it holds, else the one that it has to have. */
int64_t components_check_term(struct components *c, const json_t *network);
/* The Works that have not ended, oldest first. */
int components_open_works(struct components *c, json_t **works, struct err *err);
/* Writes the status of an object if it differs, and leaves it in the object then. */
int components_write_status(struct components *c, const struct client_resource *resource, json_t *object,
                            json_t *status, struct err *err);
/* Records an event about a network or a Work. */
void components_record_event(struct components *c, const json_t *object, bool warning, const char *reason,
                             const char *message);

/* ---- the passes, and what ends them ---- */

int64_t reconciler_pass(void *arg);
int64_t leader_file_pass(void *arg);
void leader_file_end(struct components *c);
int64_t work_dir_pass(void *arg);

/* ---- owned_objects.c, for the reconciler. ERR_INVALID: the network asks for what cannot be ---- */

int owned_objects_service(struct client *client, const json_t *network, const json_t *leader,
                          struct err *err);
int owned_objects_scale(struct client *client, const json_t *network, const json_t *networks,
                        struct err *err);

/* ---- lease.c, for file_writer ---- */

/* Takes claims over. A lease that is missing from them is released, so its leader file must already say
 * false. */
void lease_claim(struct components *c, json_t *claims, const json_t *nodes);
/* Until when, by the monotonic clock, more than half of the voting nodes have granted a claim; 0: they have
 * not. */
int64_t lease_until(struct components *c, const char *key, const char *holder, const json_t *nodes);
/* Appends what a guard is to send once this process is gone: that it relies on the claim no more. */
void lease_release_message(struct components *c, const char *key, const char *holder, const json_t *nodes,
                           struct buf *out);
void lease_end(struct components *c);

/* ---- checkpoints.c, for work_handler; dir is the directory of the Work ---- */

/* Puts the checkpoints of the status there. ERR_GONE, without a message: no node has them any more. */
int checkpoints_restore(struct components *c, const json_t *work, int dir, const json_t *nodes,
                        struct err *err);
/* Stores what is new there, and names it in status. known is what it remembers of the files. */
int checkpoints_store(struct components *c, const json_t *work, int dir, json_t *known, json_t *status,
                      struct err *err);
/* Replicates those of status to a second node, if there is one, and lists the replicas in status. */
int checkpoints_copy(struct components *c, const json_t *work, const json_t *nodes, json_t *status,
                     struct err *err);
/* Removes all that no open Work needs. */
void checkpoints_sweep(struct components *c);
#define CHECKPOINT_SHELF "work-"

/* ---- requests from other nodes ---- */

#define SERVICE_WITNESS "component-witness"
#define SERVICE_LEASE "component-lease"
#define SERVICE_CHECKPOINTS "component-checkpoints"
int reconciler_answer(void *arg, const json_t *question, struct sink answer, struct err *err);
int lease_answer(void *arg, const json_t *question, struct sink answer, struct err *err);
int checkpoints_answer(void *arg, const json_t *question, struct sink answer, struct err *err);

#endif
