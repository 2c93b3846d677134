/* What the ledger and the core exchange about the committee. Pure, like consensus.h. */
#ifndef KATENA_CONSENSUS_SEATS_H
#define KATENA_CONSENSUS_SEATS_H

#include "consensus/consensus.h"
#include "validator/registry.h"

/* The validators at the head, ascending by key. Borrowed until the next step. */
const struct registry_validator *consensus_registry(const struct consensus *c, size_t *count);

/* committee_is_in_use, at the head. */
bool consensus_has_committee(const struct consensus *c);

/* A peer whose disk accepts no blocks is connected but cannot vote. The draw counts it as unreachable, and no
 * write waits for it, neither as the producer nor for its copy. This takes effect in the next tick. */
void consensus_set_stuck(struct consensus *c, const uint8_t key[TX_KEY_SIZE], bool stuck);

#endif
