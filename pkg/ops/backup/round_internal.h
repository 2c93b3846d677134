/*
 * A backup round creates the next restore point (point.h). An item that cannot be copied does not block the
 * others: its previous copy stays, and the first failure is reported at the end.
 */
#ifndef KATENA_BACKUP_ROUND_INTERNAL_H
#define KATENA_BACKUP_ROUND_INTERNAL_H

#include "backup/backup.h"
#include "backup/catalog.h"
#include "backup/copy.h"
#include "cri/runtime.h"

#include <pthread.h>

#define ROUND_ALL_VOLUMES "" /* in the problems of a round that has copied none */

/* What the search for damage leaves from one round to the next. Begins as zeros. */
struct round_memory {
    char cursor[CHUNK_NAME_MAX]; /* the chunk that was scrubbed last */
    int64_t part_cursor;         /* the same among the parts of the newest run */
    uint64_t fingerprint;        /* of the chunks that the last round left intact; 0: unknown */
    json_t *unrepaired;          /* the damaged chunks that report is about, as members */
    char *report;                /* which restore points they spoil; NULL: none */
    json_t *subvolumes; /* by volume, of its last snapshot: {"version", "pack", "files" of copy_snapshot} */
};
void round_memory_free(struct round_memory *memory);

struct round {
    const struct backup_setup *setup;
    struct cri_runtime *runtime; /* NULL: the node runs no pods */
    int stop_fd;
    pthread_mutex_t *node_lock; /* see round_hold_node */
    struct chunks chunks;
    json_t *point; /* the one before at first */
    struct err failure;
    json_t *problems; /* by volume: why this round has no copy of it */
    bool requested;   /* somebody waits for it */
    bool final;       /* of a shutdown: the pods have exited, and there is time only for the volumes */
    const _Atomic int64_t *final_us; /* not 0: a shutdown waits for its final round */

    struct round_agents *agents;
    const json_t *only_agents; /* not NULL: it copies no agents but these members, which have asked for it */
    json_t *agent_copies;      /* by volume: the newest */
    json_t *agent_outcomes;    /* by agent: {"NAMESPACE/CLAIM": why it has no new copy, or ""} */
    json_t *absent_agents;     /* gets those that are not connected, and have a volume without a copy */

    struct round_memory *memory;
    json_t *damaged; /* the chunks that were recorded as such at its start, as members */
    bool suspects;   /* the point before may refer to chunks that are damaged or gone */
};

static inline void round_failed(struct round *round, const struct err *err)
{
    if (!round->failure.code)
        round->failure = *err;
}

static inline void round_failed_for_all(struct round *round, const struct err *err)
{
    round_failed(round, err);
    json_object_set_new(round->problems, ROUND_ALL_VOLUMES, catalog_text(err->message));
}

/* A round that hangs on a volume outlives its node. So it uses the client and the ledger only between these
 * two, and does not wait for files there. After an error nothing is held. */
static inline int round_hold_node(struct round *round, struct err *err)
{
    pthread_mutex_lock(round->node_lock);
    int rc = repository_may_go_on(round->chunks.vault, err);
    if (rc)
        pthread_mutex_unlock(round->node_lock);
    return rc;
}

static inline void round_release_node(struct round *round)
{
    pthread_mutex_unlock(round->node_lock);
}

/* At a shutdown. problem NULL: the volume has its copy. */
void round_log_final(const char *claim, const char *problem);

/* Each brings its member of the point up to date. */
void round_volumes(struct round *round);
void round_folders(struct round *round);
void round_images(struct round *round);
/* The part of round_volumes that an agent does, for the volumes that its server names. */
void round_copy_volumes(struct round *round, const json_t *volumes, const json_t *node);

/* ---- round_agents.c ---- */

/* Both arguments outlive it. */
struct round_agents *round_agents_new(const struct backup_setup *setup, const atomic_bool *give_up);
void round_agents_stop(struct round_agents *agents); /* after give_up and peer_rpc_interrupt */
void round_agents_free(struct round_agents *agents);
/* The tags of the chunks that are being written, as members of a new object. */
json_t *round_agents_tags(struct round_agents *agents);

/* Before and after round_volumes. The second takes what the first returns, which stays the caller's. */
json_t *round_agents_begin(struct round *round);
void round_agents_end(struct round *round, json_t *orders);

/* ---- round_damage.c ---- */

/* Scrubs a share of the backup, and takes the damaged chunks out of those that count as stored. */
int round_find_damage(struct round *round, struct err *err);
/* Whether a file of the point before (copy.h) can be taken over without being read. */
bool round_may_reuse(struct round *round, const char *file);
/* After the point is written: forgets the damage that is repaired, and updates the memory's report.
 * ERR_STALE: the round has come across further damage, so another should follow at once. */
int round_settle_damage(struct round *round, struct err *err);

/* ---- round_gaps.c ---- */

/* Sets the condition BACKUP_CLAIM_CONDITION on the claims of the whole cluster, and adds to the array `gaps`
 * those volumes that have no copy (gaps_plan.h). */
int round_report_gaps(struct round *round, json_t *gaps, struct err *err);
/* For a node that no longer has a backup. The other nodes set again what still applies. */
void round_withdraw_gaps(struct client *client);

#endif
