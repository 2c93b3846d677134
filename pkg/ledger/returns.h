/* When a member has last become reachable, after which its changes may be merged. */
#ifndef KATENA_LEDGER_RETURNS_H
#define KATENA_LEDGER_RETURNS_H

#include "ledger/ledger.h"

/* By clock_mono_us; the ledger's start counts. It changes before that member's blocks arrive. Any thread. */
int64_t ledger_last_return_us(const struct ledger *ledger);

#endif
