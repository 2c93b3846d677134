/* Waits until this node shows every write that a connected server has acknowledged (consensus/read_index.h).
 */
#ifndef KATENA_LEDGER_READ_BARRIER_H
#define KATENA_LEDGER_READ_BARRIER_H

#include "consensus/read_index.h"
#include "ledger/ledger.h"

/* The caller sets `passed`, and keeps the struct until that is called. */
struct ledger_barrier {
    struct read_waiter waiter;
    void (*passed)(struct ledger_barrier *barrier);
};

/* False: there is no other voter to ask, so a barrier would pass at once. Takes no lock; any thread. */
bool ledger_needs_barrier(const struct ledger *ledger);

/* Calls barrier->passed once, within READ_INDEX_PATIENCE_US, perhaps before it returns. It runs on any
 * thread, and must not block. Any thread. */
void ledger_barrier_begin(struct ledger *ledger, struct ledger_barrier *barrier);

/* The same before a response: passes once a quorum has the state that the store shows now. */
void ledger_barrier_end(struct ledger *ledger, struct ledger_barrier *barrier);

#endif
