/* Whether a node has to catch up over a metered link. On the core's thread. */
#ifndef KATENA_CONSENSUS_BACKLOG_H
#define KATENA_CONSENSUS_BACKLOG_H

#include "consensus/consensus.h"

/* Whether this metered member has many final blocks that neither this node nor an unmetered peer has. */
bool consensus_has_metered_backlog(const struct consensus *c, const uint8_t key[TX_KEY_SIZE]);

#endif
