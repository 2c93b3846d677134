/*
 * One undo, from its target to its writes:
 *
 *   target.c     finds what the caller means, and selects its writes (unit.h)
 *   effects.c    adds what controllers have written because of them
 *   operators.c  adds the deletions that followed, also those by operators
 *   steps.c      makes one step for each object, decides it (step_plan.h), and checks the permissions
 *   relations.c  revises the steps that depend on other objects
 *   volumes.c    finds the data of claims, and binds it again
 *   apply.c      writes
 *   recovery.c   replaces the pods that keep the change, and checks the workloads (workloads.h)
 *   describe.c   puts the plan and its result into JSON
 */
#ifndef KATENA_UNDO_INTERNAL_H
#define KATENA_UNDO_INTERNAL_H

#include "base/fingerprint.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "undo/stale_plan.h"
#include "undo/step_plan.h"
#include "undo/undo.h"
#include "undo/unit.h"

#include <string.h>

#define UNDO_MANAGER "katena-undo"
#define UNDO_SYSTEM_USER "system:apiserver"

enum volume_state {
    VOLUME_NONE,     /* the step is not of a claim that lacks its volume */
    VOLUME_RELEASED, /* its PersistentVolume still exists */
    VOLUME_IN_TRASH,
    VOLUME_UNKNOWN, /* its node does not answer, or has not finished deleting it */
    VOLUME_GONE,
    VOLUME_DELETED,  /* its PersistentVolume was deleted under the policy Retain, which leaves the data */
    VOLUME_RETAINED, /* its node has retained it as `volume`, which is in use or has a new name */
    VOLUME_BESIDE,   /* the claim `beside` has it already */
};

struct step {
    const struct write *write; /* the object's first selected one */
    struct step_facts facts;   /* owns its objects */
    struct step_decision decision;
    struct reversal reversal; /* owns its objects; see undo_load_reversal */
    int rank;
    bool hidden;  /* it is left to its controller, because the caller has no permission for it */
    bool implied; /* another step deletes its namespace or definition */
    bool orphans; /* its deletion leaves the objects that it owns */
    enum volume_state volume_state;
    json_t *volume;     /* the claim's PersistentVolume, as it was last seen */
    char *volume_error; /* why the trash does not offer its data */
    char *beside;       /* the claim that gets the data, since another has taken the name; or NULL */
    char *earlier_data; /* tells of an earlier claim of that name whose data is in the trash; or NULL */
    char *note;         /* for the user, about the result */
    char *error;        /* why it has failed */
    bool queued;        /* apply.c has yet to write it */
};

/* Whether the claim cannot get its data from this undo. */
static inline bool step_lacks_data(const struct step *step)
{
    return step->volume_state == VOLUME_GONE || step->volume_state == VOLUME_UNKNOWN ||
           step->volume_state == VOLUME_RETAINED || step->volume_state == VOLUME_DELETED;
}

struct undo {
    const struct undo_caller *caller;
    struct history *history;
    const struct kind_set *kinds;
    struct client *system; /* for what katena does in its own name */

    /* The target: a transaction, or else a namespace and a time. */
    struct history_entry *anchor;
    char *namespace;
    int64_t to_us;
    char *session; /* "undo:RANDOM:TARGET" */
    bool resumed;  /* an unfinished undo has made writes with this session */

    const char *warning; /* a constant, or NULL */
    bool leaves_effects; /* the caller may not revert what a controller has done */

    struct write_log log;
    int64_t read_us; /* the log has all writes up to this time */
    struct step *steps;
    size_t step_count, loaded_bytes;
    json_t *uids;                         /* old -> new */
    char transaction[2 * TX_ID_SIZE + 1]; /* the ID of its last write; "": none */

    json_t *pod_steps;    /* for stale pods, as the plan shows them */
    json_t *scratch_pods; /* the UIDs of those for which the user's plan warns of lost emptyDir data */
    bool replaces_pods;
    uint64_t restored_rv; /* of its last write other than of a pod, or REVERSAL_PENDING; 0: it makes none */
};

#define undo_each_step(undo, step)                                                                     \
    for (size_t step##_at = 0; step##_at < (undo)->step_count && ((step) = &(undo)->steps[step##_at]); \
         step##_at++)

int undo_select_target(struct undo *undo, const json_t *input, struct err *err);
int undo_select_effects(struct undo *undo, struct err *err);
int undo_select_deletions(struct undo *undo, struct err *err);
int undo_make_steps(struct undo *undo, struct err *err);
void undo_free_steps(struct undo *undo);
void undo_relate_steps(struct undo *undo);
int undo_find_volumes(struct undo *undo, struct err *err);
int undo_bind_volume(struct undo *undo, struct step *step, const json_t *claim, struct err *err);
void undo_write_steps(struct undo *undo);
int undo_plan_pods(struct undo *undo, struct err *err);
int undo_recover_workloads(struct undo *undo, json_t **out, struct err *err);
json_t *undo_describe(const struct undo *undo);
void undo_fingerprint(char out[FINGERPRINT_MAX], const struct undo *undo);

/* The object as it is stored now; the caller's. NULL: there is none. */
json_t *undo_read_live(struct api_server *server, const struct resource_key *key);
/* The served kind of an object or an owner reference; NULL: there is none. */
const struct schema_kind *undo_kind_of(const struct undo *undo, const json_t *object);
/* The key of the owner that a reference of an object names, borrowing from both. False: its kind is unknown.
 */
bool undo_owner_key(struct resource_key *out, const struct undo *undo, const json_t *object,
                    const json_t *reference);
/* Whether a deletion has not finished, so that the plan is not known yet. */
bool undo_is_waiting(const struct undo *undo);
/* NULL: the object has no step. */
struct step *undo_step_of(const struct undo *undo, const struct resource_key *key);
/* Whether the step creates, updates or deletes its object. */
bool step_writes(const struct step *step);
bool step_is_claim(const struct step *step);
/* Whether a session is that of any undo of the same change. */
bool undo_has_target_of(const struct undo *undo, const char *session);
/* Whether the change may have affected a workload. */
bool undo_has_workloads(struct undo *undo);
/* In the caller's name. It is no error if the pod is gone. */
int undo_delete_pod(struct undo *undo, const json_t *pod, struct err *err);
/* How to get the data of the claim `beside` into use; the caller's. */
char *undo_advise_swap(const struct step *step);
/* {group, resource, namespace, name}, the caller's. */
json_t *undo_describe_key(const struct resource_key *key);
/* Any version of a step's object; borrowed. */
const json_t *step_sample(const struct step *step);
/* Sleeps a little. False: the monotonic deadline has passed, or the caller has left. */
bool undo_pause(const struct undo *undo, int64_t deadline_us);
/* {group, resource, namespace, name, transaction, time, verb}, and the user if the caller may see that. */
json_t *undo_describe_change(const struct undo_caller *caller, struct history *history,
                             const struct history_entry *entry, size_t output);

#endif
