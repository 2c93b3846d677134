/* Which validators have the blocks of this node's chain. Pure, like consensus.h. */
#ifndef KATENA_CONSENSUS_HOLDERS_H
#define KATENA_CONSENSUS_HOLDERS_H

#include "consensus/consensus.h"

/* Whether the validator with this key is this node, or is connected and has said that it has the current
 * chain's block at that height. */
bool consensus_holds(const struct consensus *c, const uint8_t key[TX_KEY_SIZE], uint64_t height);

/* Whether that validator is connected, but has not come close to this node's head since then. And how many
 * voters are such. */
bool consensus_is_returning(const struct consensus *c, const uint8_t key[TX_KEY_SIZE]);
uint32_t consensus_returning_voters(const struct consensus *c);

/* Up to where finality alone shows that a quorum has applied the chain. A staged block is final before that.
 */
uint64_t consensus_quorum_final_height(const struct consensus *c);

/* Whether the current chain's block at that height, or a later one, has BLOCK_MAJORITY. */
bool consensus_claims_majority(const struct consensus *c, uint64_t height);

#endif
