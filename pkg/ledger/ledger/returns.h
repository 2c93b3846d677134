/*
 * The last time that a member returned, after which its changes may be merged. A member returns when it
 * becomes reachable, or when its transactions arrive through another member, which can happen before its own
 * connection is up. No event announces the latter.
 */
#ifndef KATENA_LEDGER_RETURNS_H
#define KATENA_LEDGER_RETURNS_H

#include "ledger/ledger.h"

/* By clock_mono_us; the ledger's start counts. It changes before that member's blocks arrive. Any thread. */
int64_t ledger_last_return_us(const struct ledger *ledger);

/* For the ledger, on the thread that has the core, before the block can be read. */
struct block;
void ledger_note_signers(struct ledger *ledger, const struct block *block);
/* Likewise, before a rewind. */
void ledger_note_rewind(struct ledger *ledger);

#endif
