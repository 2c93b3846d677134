/*
 * Shared by the files of leader election. It has three threads, so that none blocks another: the reconciler
 * (`steward`) decides and writes, the leader file thread (`herald`) reports to this node's pods whether they
 * lead, and the work directory thread (`porter`) delivers their Works.
 */
#ifndef KATENA_LEADER_ELECTION_COMPONENT_INTERNAL_H
#define KATENA_LEADER_ELECTION_COMPONENT_INTERNAL_H

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/worker.h"
#include "leader_election/component.h"
#include "leader_election/plan.h"

#define COMPONENT_RETRY_US (2 * SECOND_US)
#define COMPONENT_WATCHES 5

extern const struct client_resource component_works, component_autoscalers;

struct components {
    struct components_options o;
    int64_t started_us; /* monotonic */
    char process[17];   /* random */
    struct client_watch *network_watch, *watches[COMPONENT_WATCHES];
    struct event_recorder *events;
    bool begun; /* the threads run */
    struct worker steward, herald, porter;
    atomic_bool news; /* for the herald: networks or pods have changed */

    pthread_mutex_t lock; /* for the next four, and the voters' members */
    json_t *terms;        /* by namespace and uid of each network: see network_term_holds */
    json_t *leading;      /* the uids of this node's pods that lead */
    json_t *claims;       /* of this node, and … */
    json_t *promises;     /* … what it has promised: see promises_grant */

    int64_t doubt_us, retry_us; /* the steward's pauses */
    struct post *posts;         /* the herald's */
    struct voter *voters;       /* the herald's */
    json_t *carried;            /* the porter's: what it remembers of each attempt at a Work */

    pthread_mutex_t shelf_lock; /* for writing blobs, and for … */
    json_t *announced;          /* … what work_announce has noted, by shelf */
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
void components_tell(struct components *c, const json_t *object, bool warning, const char *reason,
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

/* ---- lease.c, for the herald ---- */

/* Takes claims over. What they no longer have is given up, so its pod must have been told. */
void lease_claim(struct components *c, json_t *claims, const json_t *nodes);
/* Until when, by the monotonic clock, more than half of the voting nodes stand by a claim; 0: they do not. */
int64_t lease_until(struct components *c, const char *key, const char *holder, const json_t *nodes);
/* Appends what a guard is to send once this process is gone: that it relies on the claim no more. */
void lease_release_message(struct components *c, const char *key, const char *holder, const json_t *nodes,
                           struct buf *out);
void lease_end(struct components *c);

/* ---- checkpoints.c, for the porter; dir is the folder of the Work ---- */

/* Puts the checkpoints of the status there. ERR_GONE, without words: no node has them any more. */
int checkpoints_restore(struct components *c, const json_t *work, int dir, const json_t *nodes,
                        struct err *err);
/* Stores what is new there, and names it in status. known is what it remembers of the files. */
int checkpoints_store(struct components *c, const json_t *work, int dir, json_t *known, json_t *status,
                      struct err *err);
/* Sees to it that a second node has those of status, if one is there, and says in status who has. */
int checkpoints_copy(struct components *c, const json_t *work, const json_t *nodes, json_t *status,
                     struct err *err);
/* Removes all that no open Work needs. */
void checkpoints_sweep(struct components *c);
#define CHECKPOINT_SHELF "work-"

/* ---- what other nodes ask ---- */

#define SERVICE_WITNESS "component-witness"
#define SERVICE_LEASE "component-lease"
#define SERVICE_CHECKPOINTS "component-checkpoints"
int reconciler_answer(void *arg, const json_t *question, struct sink answer, struct err *err);
int lease_answer(void *arg, const json_t *question, struct sink answer, struct err *err);
int checkpoints_answer(void *arg, const json_t *question, struct sink answer, struct err *err);

#endif
