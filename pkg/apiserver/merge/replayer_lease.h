/*
 * Leases in a merge. The side that held the leader elections may lose the fork choice: it was the majority by
 * a witness or a taint, or its Lease was exempt. Its takeovers and its last renewals are then replayed, so
 * that the Lease neither goes back to an earlier holder nor looks expired. On the merge's thread.
 */
#ifndef KATENA_MERGE_REPLAYER_LEASE_H
#define KATENA_MERGE_REPLAYER_LEASE_H

#include "merge/replayer_internal.h"

/* Whether the part is such a change, whatever the Lease is now. */
bool orphan_lease_counts(struct api_server *server, const struct orphan_part *part);

/* Leaves *out as it is where the prevailing side has elected another holder, or has a later renewal. */
void orphan_lease_decide(const struct orphan_part *part, const json_t *current, struct replay_decision *out);

#endif
