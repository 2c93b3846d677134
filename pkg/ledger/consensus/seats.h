/* What the ledger and the core exchange about the committee. Pure, like consensus.h. */
#ifndef KATENA_CONSENSUS_SEATS_H
#define KATENA_CONSENSUS_SEATS_H

#include "consensus/consensus.h"

/* committee_is_in_use, at the head. */
bool consensus_has_committee(const struct consensus *c);

/* A peer whose disk accepts no blocks is connected but cannot vote, so the draw counts it as unreachable.
 * This takes effect in the next step. */
void consensus_set_stuck(struct consensus *c, const uint8_t key[TX_KEY_SIZE], bool stuck);

#endif
