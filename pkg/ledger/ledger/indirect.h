/* Peers that are reached through the gossip overlay. Any thread. */
#ifndef KATENA_LEDGER_INDIRECT_H
#define KATENA_LEDGER_INDIRECT_H

#include "ledger/ledger.h"

/* The peer is live without a connection. This may precede or follow ledger_peer_up. */
void ledger_peer_indirect(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE]);

#endif
