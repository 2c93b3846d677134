/*
 * Retained volumes: data that a merge would have deleted or replaced, and that waits for a decision
 * (docs/concepts/partitions.md). Pure; what is returned is the caller's.
 *
 * Such a PersistentVolume has the label STORAGE_RETAINED and the reclaim policy Retain. Its annotation
 * RETAINED_RECORD is
 *
 *     "reason"                              RETAINED_DIVERGED …
 *     "claim", "claimUID", "namespaceUID"   the claim that the data belonged to
 *     "node", "time"                        which node retained it, and when
 *     "bytes"                               the size of its files
 *     "changedBytes", "volumeChangedBytes"  since the last common copy: its own, and the other replica's
 *     "reclaimPolicy"                       the policy that is restored after the decision
 *     "keptClass"                           the class of the replicated volume whose replica it was
 *     "volumeCreated"                       that volume's creation: a newer namespace is not its tenant's
 *
 * Releases before 0.4.0 write only the label. Only the volume is trusted, because tenants can write anything
 * on claims.
 */
#ifndef KATENA_REPLICATION_RETAINED_PLAN_H
#define KATENA_REPLICATION_RETAINED_PLAN_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>

#define RETAINED_RECORD "katena.io/retained"
#define RETAINED_SWAP "katena.io/swap" /* annotation: a text that differs for each request */
#define RETAINED_SWAP_ERROR "katena.io/swap-error"

#define RETAINED_DIVERGED "Diverged"
#define RETAINED_STALE "Stale"
#define RETAINED_CLAIM_DELETED "ClaimDeleted"
#define RETAINED_CLAIM_REBOUND "ClaimRebound"
#define RETAINED_SET_ASIDE "SetAside"

bool retained_is(const json_t *volume);
/* Its record, or what can be told without one. */
json_t *retained_record(const json_t *volume);
void retained_set_record(json_t *volume, const json_t *record);

/* Makes a volume a retained one. record: what the volume does not tell; former: the label's value. */
void retained_mark(json_t *volume, const json_t *record, const char *former);
/* Makes it an ordinary one again, with the reclaim policy that it had. */
void retained_unmark(json_t *volume);
/* The same, and binds it to a claim. */
void retained_give_back(json_t *volume, const json_t *claim);

/* The volume that a directory of a kept volume becomes. note: kept_plan.h. */
json_t *retained_replica(const char *path, const json_t *note, const json_t *record);

/* Whether it has got a claim of its own; whether that was deleted since. */
bool retained_has_claim(const json_t *volume);
bool retained_is_given_up(const json_t *volume);
/* Whether a claim may be made for it in this namespace: one that has taken the name may be another tenant's.
 */
bool retained_may_claim(const json_t *volume, const json_t *namespace);
/* A claim of this name that asks for the volume; name NULL: CLAIM-left-…. */
json_t *retained_claim(const json_t *volume, const char *name);
/* The claimRef for a claim. */
json_t *retained_claim_ref(const json_t *claim);

/* Its Conflict, which goes with it. */
json_t *retained_conflict(const json_t *volume, const char *namespace);
char *retained_conflict_name(const json_t *volume);
/* A sentence that says why it is retained. Static. */
const char *retained_explanation(const json_t *record);

/* ERR_INVALID: the volume's directory cannot be moved or exchanged. */
int retained_check_movable(const json_t *volume, struct err *err);

/* A valid name for the claim of a volume whose own claim's name is taken; the caller's. infix begins with a
 * hyphen. */
char *retained_name_beside(const char *claim, const char *infix, const char *volume);

#endif
