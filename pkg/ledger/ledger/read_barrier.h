/* Waits until this node shows every write that a connected server has acknowledged (consensus/read_index.h).
 */
#ifndef KATENA_LEDGER_READ_BARRIER_H
#define KATENA_LEDGER_READ_BARRIER_H

#include "consensus/read_index.h"
#include "ledger/ledger.h"

/* The caller sets all but `waiter`, and keeps the struct until `passed` is called. waiter.confirmed then says
 * whether enough voters have answered. */
struct ledger_barrier {
    struct read_waiter waiter;
    void (*passed)(struct ledger_barrier *barrier);
    enum read_mode mode; /* as in struct read_demand, ... */
    uint32_t others;     /* ... and so is this */
};

/* False: there is no other voter to ask, so a lenient barrier would pass at once. Takes no lock;
 * any thread. */
bool ledger_needs_barrier(const struct ledger *ledger);

/* Calls barrier->passed once, within the time that its mode allows, perhaps before it returns. It runs on any
 * thread, and must not block. Any thread. */
void ledger_barrier_begin(struct ledger *ledger, struct ledger_barrier *barrier);

/* The same before a response: passes once a quorum has the state that the store shows now. */
void ledger_barrier_end(struct ledger *ledger, struct ledger_barrier *barrier);

#endif
