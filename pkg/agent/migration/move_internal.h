/*
 * Declarations shared by the files of live migration.
 *
 *     move.c                                          a pod's sync: asks move_plan.h, acts, records
 *     move_api.c                                      the Move and the pod's binding
 *     move_records.c                                  <data-dir>/moves/<uid of the pod>
 *     move_peer.c                                     requests between the two nodes
 *     move_send.c, move_fetch.c                       transfer of the saved state
 *     move_source.c, move_target.c, move_pre_copy.c   the actions
 *
 * A record is JSON: namespace, pod, state, attempt, other (the node), move and moveUID, spec and status (of
 * the Move), deadline and stopped (this node's wall clock), containers (by name: id, upper, restarts, ready,
 * started; or id and ended), folders (that the source sends), images (that the target has), reason, guest
 * (the migrated pod IP, and the sandbox that has it), follow (on the target: paths of replicated volumes at
 * the source), followBytes (on the source), ahead (by container name: the id of the instance that was
 * pre-copied), streams (the source sends while it saves), growing (once the pod is frozen: see move_growing),
 * saved (when saving ended; monotonic).
 *
 * MOVE_SERVICE_FOLDERS responds with a pack (archive) of each folder. MOVE_SERVICE_STREAM begins while the
 * source is saving, and responds with parts, each prefixed with the number of its kind.
 */
#ifndef KATENA_MIGRATION_MOVE_INTERNAL_H
#define KATENA_MIGRATION_MOVE_INTERNAL_H

#include "base/clock.h"
#include "base/mem.h"
#include "blob/peer_rpc.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/move.h"
#include "kubelet/migrator.h"
#include "migration/lent_ips.h"
#include "migration/move_plan.h"
#include "pack/disk_reserve.h"

#define MOVE_SECOND INT64_C(1000000)
#define MOVE_UNFINISHED ".new" /* ends the name of a layer that is being packed */

enum move_part {
    MOVE_PART_NONE,   /* the source is still at it */
    MOVE_PART_STILL,  /* packs of the folders that do not grow */
    MOVE_PART_GROWTH, /* a container's name; 0 for its layer, or the number of criu_pages; a range of that */
    MOVE_PART_REST,   /* the last: the record, with the microseconds of "overlap" with the save; packs of the
                         folders that grew, without the files that have gone whole */
};

struct moves {
    struct kubelet *kubelet;
    struct client *client; /* of MOVE_USER */
    struct peer_rpc *neighbours;
    struct lent_ips *lent_ips;
    char *dir;
    pthread_mutex_t offer_lock; /* one offer at a time; before all other locks */
    pthread_mutex_t lock;       /* of records; after all others */
    pthread_cond_t changed;
    json_t *records; /* by the uids of pods */
};

/* Of a pod that has a record; its task's. */
struct pod_move {
    json_t *record;
    json_t *heard;            /* the other node's, with its clock as "now"; NULL: nothing yet */
    int64_t heard_us;         /* monotonic */
    struct disk_reserve room; /* for the layers that this node has yet to pack, or to unpack */
    bool problem, deleted;
};

/* The members of struct migrator; see kubelet/migrator.h. */
int moves_start(struct kubelet *k, const struct kubelet_options *options, struct err *err);
void moves_free(struct moves *moves);
bool move_unwatched(struct kubelet_pod *pod);
enum move_verdict move_advance(struct kubelet_pod *pod, const json_t *object, bool deleted, int64_t *due_us);
void move_notice(struct kubelet_pod *pod, const json_t *object, int64_t *due_us);
void move_release(struct kubelet_pod *pod);
const char *move_address(const struct kubelet_pod *pod);
void move_notice_sandbox(struct kubelet_pod *pod);
json_t *move_volumes_to_follow(const struct kubelet_pod *pod);
bool move_volumes_expected(const struct kubelet_pod *pod);
int move_start_container(struct kubelet_container *c, struct err *err);
bool move_start_owed(const struct kubelet_container *c);
bool move_has_moved(const struct kubelet_container *c, const char *id);
bool move_restores(const struct kubelet_pod *pod);

/* move_records.c; any thread. Records are copied on their way in and out. */
int move_records_load(struct moves *moves, struct err *err);
json_t *move_record_get(struct moves *moves, const char *uid); /* NULL: there is none */
/* The same, after a second or as soon as it says something else than known. */
json_t *move_record_await(struct moves *moves, const char *uid, struct move_side known);
/* The same, after so long or as soon as it differs in anything from known. */
json_t *move_record_next(struct moves *moves, const char *uid, const json_t *known, int64_t wait_us);
/* Lets other threads see what has changed within a state. */
void move_record_share(struct moves *moves, const char *uid, const json_t *record);
/* Fails, and changes nothing, when a state that must last cannot be written. */
int move_record_put(struct moves *moves, const char *uid, json_t *record, enum move_state state,
                    struct err *err);
void move_records_sweep(struct moves *moves); /* those of pods that are long gone */
struct move_side move_side_of(const json_t *record);
json_t *move_record_new(const json_t *move, const char *other, int64_t attempt); /* other: "from" or "to" */

/* move.c */
enum move_mode move_mode(const struct kubelet_pod *pod);
bool move_keeps(const struct kubelet_pod *pod);               /* its address and connections */
json_t *move_status(const struct kubelet_pod *pod);           /* in its record */
void move_blame(struct kubelet_pod *pod, const char *reason); /* the first one stays */
json_t *move_facts(const struct kubelet_container *c);        /* in the record; NULL: none */
bool move_carries(const struct kubelet_container *c);         /* it is one that runs on */
char *move_path(const struct kubelet_pod *pod, const char *part, const char *container); /* may be "" */
/* The paths of all that travels, in the same order on both nodes. Makes those that are the move's own. */
int move_folders(const struct kubelet_pod *pod, const json_t *object, json_t **out, struct err *err);
/* Those of them that saving writes to: {"layers", "memory"}, the caller's. */
json_t *move_growing(const struct kubelet_pod *pod);
bool move_grows(const json_t *growing, const char *folder);
uint64_t move_layer_bytes(const struct kubelet_container *c); /* of its packed layer; 0: there is none */
/* Makes a part anew, as a tmpfs, and adds its path to folders. */
int move_add_memory(const struct kubelet_pod *pod, const char *part, json_t *folders, struct err *err);
void move_forget_memory(const struct kubelet_pod *pod);

/* move_api.c */
int move_bind(struct kubelet_pod *pod, const char *node, struct err *err);
void move_tell_phase(struct kubelet_pod *pod, const char *phase);
bool move_called_off(struct kubelet_pod *pod);

/* move_peer.c */
void move_serve(struct moves *moves);
void move_withdraw(struct moves *moves);
/* Waits a second for news of the other node. */
int move_listen(struct kubelet_pod *pod, struct err *err);
int move_reach(struct kubelet_pod *pod, struct err *err); /* the same without waiting for news */
void move_hear(struct kubelet_pod *pod, json_t *record);  /* takes the other node's over */
int move_ask(struct kubelet_pod *pod, const char *service, int patience_s, struct peer_rpc_call **out,
             struct err *err);

/* move_send.c; they are peer_rpc_service_fn */
int move_answer_folders(void *moves, const json_t *question, struct sink answer, struct err *err);
int move_answer_stream(void *moves, const json_t *question, struct sink answer, struct err *err);

/* The actions of move_plan.h. Those that cannot be given up can be repeated. */
typedef int move_action_fn(struct kubelet_pod *pod, const json_t *object, struct err *err);
move_action_fn move_survey, move_save, move_give, move_return;
move_action_fn move_prepare, move_fetch, move_restore, move_confirm, move_wake, move_clear;
move_action_fn move_save_ahead, move_fetch_ahead, move_retract;

/* move_pre_copy.c */
char *move_ahead_of(
    const struct kubelet_container *c); /* as checkpoint_restore.h wants it; NULL: nothing was copied */
/* After a save into dir has failed with err: clears the way for a whole one. */
int move_do_without_ahead(const struct kubelet_container *c, const char *dir, struct err *err);

/* move_target.c: probes go on where they were; containers that are new here get their past. */
void move_resume_probes(struct kubelet_container *c, const json_t *object);
void move_inherit(struct kubelet_pod *pod);
move_action_fn move_guard;                    /* waits until the pod's NetworkPolicies are in force here */
void move_note_away(struct kubelet_pod *pod); /* from the stop at the source until now */
bool move_lacks_volumes(const struct kubelet_pod *pod); /* it is here, and they have not followed yet */

#endif
