/*
 * Whether a claim or a ClaimSnapshot that is being deleted has to stay, because its data has not been taken
 * yet. Only the present objects decide, so the protection ends when the last one that needs it is complete,
 * has failed for good, or is deleted. Pure; the lists are those of the namespace, and results are borrowed.
 */
#ifndef KATENA_CONTROLLER_SOURCE_PLAN_H
#define KATENA_CONTROLLER_SOURCE_PLAN_H

#include <jansson.h>
#include <stdbool.h>

/* A ClaimSnapshot of the claim that is still to be made, or a clone that has none yet; NULL: nothing waits.
 * volume: the one that the claim names, or NULL. */
const json_t *source_claim_awaited_by(const json_t *claim, const json_t *volume, const json_t *snapshots,
                                      const json_t *claims, const json_t *classes);

/* Whether the claim is still to be filled from a ClaimSnapshot that it does not own. */
bool source_awaits_snapshot(const json_t *claim);
bool source_snapshot_is_needed(const json_t *snapshot, const json_t *claims);

#endif
