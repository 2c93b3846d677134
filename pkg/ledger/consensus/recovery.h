/*
 * A validator whose store was replaced may have lost votes, and blocks that it has acknowledged
 * (docs/internals/consensus.md#a-store-that-was-replaced). As in consensus.h, one thread.
 */
#ifndef KATENA_CONSENSUS_RECOVERY_H
#define KATENA_CONSENSUS_RECOVERY_H

#include "consensus/consensus.h"

/* Before the first step. It casts no checkpoint vote until it has recovered; nor may the caller count it for
 * a quorum. */
void consensus_begin_recovery(struct consensus *c);
bool consensus_is_recovering(const struct consensus *c);

#endif
