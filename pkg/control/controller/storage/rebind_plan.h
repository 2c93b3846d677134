/*
 * Binds a claim to another volume. The claim is never deleted: one update changes its volume and its class.
 * Until that update any failure leaves the old volume in service, and after it the steps only go forward.
 * Each step is one write that follows from the present objects, so a crash between two changes nothing.
 *
 * An administrator requests it with the annotation REBIND_RECORD on the claim's volume, which has
 *
 *     "id"       random for each request, and one of
 *     "class"    a conversion: a temporary claim of that class is filled from a snapshot, and is deleted
 *                afterwards. The old volume is released
 *     "claim"    a swap: that claim of the same namespace gets the old volume in exchange for its own
 *
 * The controller adds
 *
 *     "other"    the uid of that other claim
 *     "pods"     the uids of the pods that may have got a volume before the annotation was there
 *     "volume"   the new volume. Its annotation is {"id", "replaces": the old one, "claim", "uid"}
 *
 * Pure. All objects of a view may be NULL, which means that there is none.
 */
#ifndef KATENA_CONTROLLER_REBIND_PLAN_H
#define KATENA_CONTROLLER_REBIND_PLAN_H

#include "controller/storage/volume_plan.h"

struct rebind_view {
    const json_t *volume, *claim;     /* the one with the request, and the claim that its claimRef names */
    const json_t *other, *new_volume; /* rebind_other_name and rebind_new_volume_name */
    const json_t *class, *snapshot;   /* of a conversion; the snapshot has the other claim's name */
    const json_t *pods;               /* of the namespace */
    const json_t *failures;           /* the other claim's Events ProvisioningFailed */
    bool majority;                    /* this side of a partition is */
    const char *refusal;              /* of the step that this view has led to, by the API; NULL: none */
};

enum rebind_verb { REBIND_WAIT, REBIND_CREATE, REBIND_UPDATE, REBIND_DELETE };
enum rebind_kind { REBIND_VOLUME, REBIND_CLAIM, REBIND_SNAPSHOT, REBIND_POD };

struct rebind_step {
    enum rebind_verb verb;
    enum rebind_kind kind;
    json_t *object;
    struct volume_news news; /* for the claim, once the write has succeeded */
};
void rebind_step_free(struct rebind_step *step);

/* The caller's; NULL: it has none, or a damaged one. */
json_t *rebind_record(const json_t *volume);
/* The caller's. */
char *rebind_other_name(const json_t *record);
/* Borrowed; "": not known yet. */
const char *rebind_new_volume_name(const json_t *record, const json_t *other);

/* For a volume with a request. */
struct rebind_step rebind_decide(const struct rebind_view *v);

/* What is left when a request has ended, or was withdrawn: of a new volume, whose record names `old` and
 * `claim`; and of a temporary claim, which names `old` and `volume`. */
struct rebind_step rebind_clean_volume(const json_t *volume, const json_t *old, const json_t *claim);
struct rebind_step rebind_clean_claim(const json_t *claim, const json_t *old, const json_t *volume);
bool rebind_is_temporary(const json_t *claim);

#endif
