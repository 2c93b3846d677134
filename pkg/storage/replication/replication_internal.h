/*
 * Shared by the files of volume replication:
 *
 *     replication.c         watches, and a key for each replicated volume
 *     copy*.c               directories stored as blobs
 *     volume_copy.c         a copy of one moment
 *     convert.c             a directory becomes copy-on-write
 *     kept_plan.c           which node acts, and what happens to a directory
 *     kept.c                one reconcile pass over a replicated volume
 *     kept_primary.c        the primary decides when to copy; kept_round.c makes and sends the copies
 *     kept_group*.c         the volumes of one pod are copied together
 *     kept_flush.c          the final copies of a shutdown
 *     kept_outages.c        when no pod ran on a replica
 *     kept_condition.c      the claim's condition, which shows whether the copies are on time
 *     kept_secondary.c      secondaries store the copies
 *     kept_space.c          whether this node has the disk space for a failover
 *     kept_agents.c         agents as secondaries; replica_records.c and agent_store.c are on their side
 *     kept_rights_plan.c    what agents may do
 *     kept_failover.c       failover to a secondary
 *     kept_backup.c         the backup of a volume whose node has lost its disk
 *     kept_stale.c          a directory that is older than the copies
 *     kept_stray.c          a directory that the volume no longer points to
 *     split_brain*.c        which replica survives a partition, using baseline.c
 *     mount_guard*.c        keeps a merge from deleting a volume that this node has mounted
 *     retained*.c           retained volumes, which wait for a decision, and `katena volume`; diff.c
 *     replication_lookup.c  lookups of objects, members and pods for all of these
 *     snapshots.c           ClaimSnapshots; snapshots_repair.c
 */
#ifndef KATENA_REPLICATION_INTERNAL_H
#define KATENA_REPLICATION_INTERNAL_H

#include "base/deadline.h"
#include "base/thread_pool.h"
#include "blob/scrub.h"
#include "client/event.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/agent_replicas.h"
#include "object/storage.h"
#include "reconcile/reconciler.h"
#include "replication/baseline.h"
#include "replication/copy.h"
#include "replication/kept_group_plan.h"
#include "replication/replication.h"
#include "volume/claim_volume.h"
#include "volume/local/local_volume_plan.h"

#include <pthread.h>

#define REPLICATION_SECOND INT64_C(1000000)
/* When a partition heals, all members connect within this time. */
#define REPLICATION_RECONNECT_US (10 * REPLICATION_SECOND)
/* Nothing waits longer for the end of a merge. */
#define REPLICATION_MERGE_MAX_US (120 * REPLICATION_SECOND)
#define KEPT_LOCKS 2
#define KEPT_GONE (-1)

extern const struct client_resource keep_volumes, keep_claims, replication_snapshots;

struct replication {
    struct client *watcher, *client, *retention, *failover;
    struct replication_cluster cluster;
    enum replication_role role;
    struct mount_guard *guard;
    struct peer_rpc *neighbours;
    struct blobs *blobs;
    struct event_recorder *events;
    char *data_dir, *root, *node;
    struct reconciler *reconciler; /* its keys are the names of volumes */
    struct pool *pool;             /* of the scrubber */
    struct blob_scrubber *scrubber;
    atomic_bool stopping;
    atomic_bool halting; /* the host shuts down, and the pods have had their time */
    pthread_mutex_t lock;
    struct kept *volumes;       /* under lock */
    uint64_t turn, next_ticket; /* under lock: whose turn it is to read a volume */
    pthread_cond_t turn_ended;
    json_t *busy; /* under lock: shelves that somebody writes to */

    atomic_bool snapshots_littered; /* their shelves may have what no snapshot needs */
    atomic_bool snapshots_suspect;  /* their shelves may have lost blobs */
    struct reconciler *snapshots;   /* all below is its own */
    int64_t snapshots_retry_us, snapshots_due_us;
    int64_t sweep_due_us;     /* 0: nothing waits to be removed */
    json_t *snapshots_wanted; /* by shelf, the ids that were wanted at some time since the last sweep */
};

enum kept_flush { KEPT_FLUSH_NONE, KEPT_FLUSH_WANTED, KEPT_FLUSH_OVER };

/* A kept or retained volume, as each node knows it. Times are monotonic; 0: not so. */
struct kept {
    struct replication *keep;
    char *name, *shelf;
    struct deadline *deadline; /* of the holder's next check */
    struct kept *next;         /* under the lock, as are the next three */
    int64_t check_limit_us;    /* 0: this node is not the holder */
    char claim[KUBE_KEY_MAX];
    bool woken;
    atomic_bool over; /* kept_is_over, as the watch has told last: a pass may come when the volume is gone */
    atomic_bool replaced; /* its directory has other contents, which are to be copied now */
    struct claim_volume_lock locks[KEPT_LOCKS]; /* during a swap */
    struct claim_volume_lock conversion_lock;
    bool converts;
    struct copy_memory memory;
    int64_t copied_us, copy_retry_us;
    char problem[512];    /* of the last copy */
    bool at_rest;         /* no pod had it when it was last copied, nor since */
    atomic_bool touched;  /* a pod of its claim has changed since the last pass */
    size_t copies_listed; /* after the last copy */
    int64_t partitioned_us,
        observed_us; /* since when a member is unreachable; when its pods were last looked for */
    int64_t retry_us, failed_us;
    int64_t lost_since_us, wanted_since_us, stray_since_us, spare_since_us;
    char lost_node[256];
    int64_t return_us; /* of the member after which a failover has last waited for the holder */
    int64_t stale_since_us;
    char run[16];        /* of the copies that this process makes (volume/local/kept_lineage.h) */
    struct blob checked; /* the copy that was found whole here */
    atomic_bool suspect; /* its shelf may have lost blobs since */

    enum kept_flush flush; /* under the lock, as are the next five */
    int flush_failures;
    char flush_problem[512];
    json_t *flushed;        /* the volume, as it lists the final copy */
    uint64_t restore_bytes; /* the disk space that a failover to this node would take */
    char restore_from[256]; /* the node whose loss would cause that */

    const char *recipient; /* under the lock: the agent that is being sent a copy, or NULL */
    json_t *agents;        /* a member for each agent that may have a copy from this node */
    bool replaces_agent;   /* a copy was started because an agent has lost its permission */
};

struct kept_pass {
    struct replication *keep;
    struct kept *kept;
    struct copy_place place;
    struct kept_view view;
    struct local_keeping keeping;
    bool flush;     /* it is to make the final copy of a shutdown */
    bool used;      /* on the primary: a pod has the directory */
    bool last;      /* and its copy is the one with which it hands the volume over */
    int64_t due_us; /* of the next one */
};

struct kept_group {
    struct kept_pass *members[KEPT_GROUP_MAX]; /* of the round; the first is the pass that makes it */
    size_t count;
    json_t *volumes; /* the whole group, by their names */
    bool is_busy;    /* one of them could not be taken */
};

struct volume_copy {
    const json_t *volume;
    struct copy_place place;
    struct copy_memory *memory;
    const char *known; /* the id of a copy, or NULL. If all volumes are like theirs, no pod is frozen */
    struct blob index; /* the result */
};

/* ---- replication.c ---- */

bool replication_take_shelf(struct replication *k, const char *shelf); /* false: somebody has it */
void replication_leave_shelf(struct replication *k, const char *shelf);

/* Takes a volume's shelf, and with it what its passes know about its copies. NULL: somebody has it. */
struct kept *replication_take_volume(struct replication *k, const char *name);
void replication_leave_volume(struct kept *kept); /* and asks for a pass */

void replication_wake_all(struct replication *k);
void replication_copy_soon(struct replication *k, const char *volume);
void replication_follow_members(struct replication *k);

/* ---- volume_copy.c and convert.c ---- */

/* Copies up to KEPT_GROUP_MAX volumes of this node as they are at one moment. After a failure, a memory that
 * is not empty is that of a copy of any moment, from which the next attempt can start. */
int replication_copy(struct replication *k, struct volume_copy *copies, size_t count, struct err *err);
/* Whether its failure says that the pods would be frozen for too long. */
bool replication_was_too_slow(const char *problem);
/* For its chunks alone: it is not of one moment. */
int replication_copy_unfrozen(struct replication *k, const struct copy_place *at, const json_t *volume,
                              struct copy_memory *memory, struct blob *index, struct err *err);

/* Between the two, no other volume is read. Turns are given in the order of the calls. */
void replication_begin_turn(struct replication *k);
void replication_end_turn(struct replication *k);

int kept_convert(struct kept_pass *p, struct err *err);

/* ---- replication_lookup.c ---- */

/* As client_get; where there is no such object, *out stays NULL. */
int replication_get(struct replication *k, const struct client_resource *resource, const char *namespace,
                    const char *name, json_t **out, struct err *err);
/* Likewise the volume that a claim is bound to. */
int replication_volume_of(struct replication *k, const char *namespace, const char *claim, json_t **volume,
                          struct err *err);
/* Adds the other volumes of an array of pods to siblings, by their names. ERR_FORBIDDEN: this is an agent,
 * and those that it may not read are missing. */
int replication_siblings(struct replication *k, const json_t *volume, const json_t *pods, json_t *siblings,
                         struct err *err);
/* The pods of this node, in the volume's namespace, that have the directory and have not ended; the caller's.
 */
int replication_pods_at(struct replication *k, const json_t *volume, const char *path, json_t **pods,
                        struct err *err);
/* Whether there is such a pod, or a container that has outlived its pod. True when it cannot tell. */
bool replication_in_use(struct replication *k, const json_t *volume, const char *path);
struct replication_members replication_members(struct replication *k);

/* ---- kept.c ---- */

/* When the next is due; KEPT_GONE: nothing is left of the volume. */
int64_t kept_pass(struct kept *kept);
void kept_pass_init(struct kept_pass *p, struct kept *kept);
void kept_pass_clear(struct kept_pass *p);
int kept_look(struct kept_pass *p, struct err *err); /* fills the view */
bool kept_is_primary(const struct kept_pass *p);     /* this node is, and has the directory */
/* Whether its copies are to go. The provisioner of its holder removes the directory. */
bool kept_is_over(const json_t *volume);
/* Whether so much time has passed since *since_us, which is now at first; else sees to a pass then. */
bool kept_waited(struct kept_pass *p, int64_t *since_us, int64_t us);
/* Write the volume of the view, unless somebody has changed it: as it is, or with the state of the view. */
int replication_write(struct kept_pass *p, struct err *err);
int kept_write(struct kept_pass *p, struct err *err);
/* Logs a message about the volume of that name (volume may be NULL), and records it as an Event of its claim.
 */
void replication_event(struct replication *k, const char *name, const json_t *volume, const char *type,
                       const char *reason, const char *message);
void kept_tell(struct kept_pass *p, const char *type, const char *reason, const char *message);
int kept_delete_pod(struct replication *k, const json_t *pod, struct err *err);

int kept_hold(struct kept_pass *p, struct err *err);
int kept_prepare_copy(struct kept_pass *p, struct err *err); /* for the round of another volume */
int kept_end_lost_pods(struct kept_pass *p, struct err *err);
int kept_mind_copy(struct kept_pass *p, struct err *err);
void kept_drop_copies(struct kept_pass *p);
/* Fetches the copy "id" from the request's "holder", and removes all others except the ids in old. */
int kept_take_copy(const struct copy_place *at, const json_t *question, json_t *old, struct sink answer,
                   struct err *err);
int kept_serve(void *keep, const json_t *question, struct sink answer, struct err *err);
int kept_take_over(struct kept_pass *p, struct err *err);
int kept_end_pods_left_behind(struct kept_pass *p, struct err *err); /* see kept_pod_is_left_behind */
/* For a further directory of the volume on this node; the caller's. */
char *kept_new_path(const struct kept_pass *p);
char *kept_unfinished_path(const struct kept_pass *p); /* for one that is not whole */
int kept_put_in_place(struct kept_pass *p, const char *unfinished, const char *path, const json_t *note,
                      struct err *err);
/* Makes that directory, with its note, from the first of these nodes that has its copy. *copy is borrowed. */
int kept_restore(struct kept_pass *p, const json_t *sources, const char *path, const json_t **copy,
                 struct err *err);

/* ---- kept_group.c and kept_round.c ---- */

/* Adds the volumes of the group to an object. */
int kept_find_group(struct kept_pass *p, json_t *group, struct err *err);
/* On one server: keeps "gather" in the volume's state correct. */
int kept_gather(struct kept_pass *p, struct err *err);
/* The group has to be left also after a failure. */
int kept_group_take(struct kept_group *g, struct kept_pass *p, struct err *err);
void kept_group_leave(struct kept_group *g);
int kept_round(const struct kept_group *g, const json_t *keepers, struct err *err);

/* ---- kept_flush.c ---- */

bool kept_flush_is_wanted(struct kept *kept);
void kept_flush_secured(struct kept_pass *p); /* the view's volume lists the final copy on another node */
/* Ends one attempt at the final copy. problem NULL: it has succeeded. */
void kept_flush_end(struct kept_pass *p, const char *problem, bool may_retry);
void kept_flush_skip(struct kept_pass *p); /* this node has nothing to copy */

/* ---- kept_outages.c ---- */

/* Records in a directory's note, but not on the disk, whether a pod runs on it now. */
void kept_observe_pods(json_t *note, const char *path);
/* For the primary. used: a pod has the directory. */
int kept_record_service(struct kept_pass *p, bool used, struct err *err);

/* ---- kept_space.c ---- */

/* For a node that is not the primary: keeps its entry of "lacking" in the volume's state correct. */
int kept_check_space(struct kept_pass *p, struct err *err);
void kept_release_space(struct kept *kept); /* the volume will not fail over to this node */

/* ---- kept_agents.c ---- */

int kept_send_to_agent(struct kept_pass *p, const char *agent, const json_t *question, struct err *err);
/* For the primary, before it copies: moves replicas away from agents that have lost their permission. */
int kept_reconcile_agents(struct kept_pass *p, struct err *err);
/* From those agents once the volume no longer lists them; from all if the volume is gone. */
void kept_delete_from_agents(struct kept_pass *p);
int kept_serve_agent_blobs(void *keep, const json_t *question, struct sink answer, struct err *err);
int kept_serve_agent_check(void *keep, const json_t *question, struct sink answer, struct err *err);

/* ---- kept_backup.c ---- */

char *kept_backup_path(const struct kept_pass *p); /* the caller's */
/* For a volume without its directory: lists the backup as this node's copy, unless a member has a newer one.
 */
int kept_use_backup(struct kept_pass *p, struct err *err);
/* Removes the backup once the volume has a directory on this or a live node, or is gone. */
int kept_drop_backup(struct kept_pass *p, struct err *err);

/* ---- kept_stale.c ---- */

/* Records a copy in the directory's note, before another node gets it. newest_file: kept_lineage_newest from
 * before the copy was made. */
int kept_record_copy(struct kept_pass *p, json_t *copy, json_t *newest_file, struct err *err);
int kept_replace_stale(struct kept_pass *p, struct err *err);

/* ---- kept_condition.c ---- */

/* How long after one check the next has to be finished. */
int64_t kept_check_limit_us(int64_t every_us);
int kept_show(struct kept_pass *p, struct err *err);
void kept_show_missing_directory(struct kept_pass *p);
void kept_show_failed_failover(struct kept_pass *p, const char *why);
int kept_show_overdue(struct replication *k, const char *name); /* touches nothing that a pass may hang on */

/* ---- kept_stray.c ---- */

/* The notes beside this node's directories of a volume (NULL: of all), by their paths; the caller's. A disk
 * that has failed has none, so that no replica on it can become the volume. */
json_t *kept_notes(const char *root, const char *volume);
int kept_note_write(const char *path, const json_t *note, struct err *err);
char *kept_id_of(struct kept_pass *p,
                 const char *path); /* as a copy; the caller's. NULL: it cannot be read */
int kept_end_pods_here(struct kept_pass *p, struct err *err);
int kept_mind_strays(struct kept_pass *p, struct err *err);

/* ---- split_brain.c ---- */

/* Writes the baseline of a directory that no pod has had yet. */
void split_brain_prepare(struct replication *k, const char *path);
/* Appends the baseline that base names: {"volume", "node", "path"}. */
int split_brain_fetch_baseline(struct replication *k, const json_t *base, struct progress *progress,
                               struct buf *out, struct err *err);
/* Afterwards the view is outdated. */
int split_brain_decide(struct kept_pass *p, struct err *err);
int split_brain_serve_replicas(void *keep, const json_t *question, struct sink answer, struct err *err);
int split_brain_serve_baseline(void *keep, const json_t *question, struct sink answer, struct err *err);
int split_brain_serve_changes(void *keep, const json_t *question, struct sink answer, struct err *err);

/* ---- split_brain_baselines.c ---- */

/* Fetches the holder's baseline, unless it is here. origin (may be NULL): from the holder's note. A failure
 * is logged, and the next copy tries again. */
void split_brain_keep_baseline(struct replication *k, const json_t *volume, const json_t *origin,
                               struct sink waiting);
/* The notes of those that are here, by their paths; the caller's. */
json_t *split_brain_baselines(const struct replication *k, const char *volume);
void split_brain_drop_baselines(const struct replication *k, const char *volume);

/* ---- mount_guard.c, mount_guard_cascade.c ---- */

struct mount_guard *mount_guard_new(struct replication *k);
void mount_guard_start(struct mount_guard *g);
void mount_guard_stop(struct mount_guard *g); /* it may still be woken */
void mount_guard_free(struct mount_guard *g); /* after the pool has stopped */
void mount_guard_wake(struct mount_guard *g);
/* Whether the volume's data has to stay, at least until a merge has ended. Any thread. */
bool mount_guard_holds(struct mount_guard *g, const char *volume);
/* Of the namespace in which this node has mounted it, the caller's; NULL: not known. Any thread. */
json_t *mount_guard_namespace_uid(struct mount_guard *g, const char *volume);
int mount_guard_cascades(struct replication *k, const json_t *claim, bool *goes, struct err *err);

/* ---- retained*.c ---- */

json_t *retained_record_new(const struct replication *k, const char *reason); /* the caller's */
void retained_announce(struct replication *k, const json_t *volume);
int retained_mind(struct kept_pass *p, struct err *err);
int retained_mind_objects(struct kept_pass *p, struct err *err); /* its claim and its Conflict */
int retained_follow_pods(struct kept_pass *p, struct err *err);
int retained_fetch(struct kept_pass *p, struct err *err);
int retained_swap(struct kept_pass *p, struct err *err);
void retained_unlock(struct kept *kept);
/* The owners of the pods make new ones, which wait for the lock. *stopped: nobody has the directory. */
int retained_stop_pods(struct kept_pass *p, const json_t *volume, struct claim_volume_lock *lock,
                       bool *stopped, struct err *err);
bool retained_failure_lasts(int rc); /* other failures are tried again */
int retained_serve_pack(void *keep, const json_t *question, struct sink answer, struct err *err);
int retained_serve_listing(void *keep, const json_t *question, struct sink answer, struct err *err);
int retained_serve_diff(void *keep, const json_t *question, struct sink answer, struct err *err);

/* ---- snapshots.c ---- */

int64_t snapshots_run(void *replication);
void snapshots_tidy(struct replication *k);
/* Of an array of snapshots, repairs those on this node that have lost blobs, or marks them as not ready. */
int snapshots_repair(struct replication *k, const json_t *snapshots, struct err *err);
int snapshots_fill(void *keep, const json_t *claim, const char *folder, struct err *err);

#endif
