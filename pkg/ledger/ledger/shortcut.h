/*
 * A shortcut: a node that is far behind a metered peer takes a snapshot, because that is fewer bytes than the
 * blocks (docs/internals/metered-links.md). The ledger saves the plan in chain/shortcut and reports that it
 * needs a snapshot. Its store stays usable until the snapshot is complete. Any thread.
 */
#ifndef KATENA_LEDGER_SHORTCUT_H
#define KATENA_LEDGER_SHORTCUT_H

#include "ledger/ledger.h"
#include "ledger/sync.h"

bool shortcut_is_planned(const char *data_dir);

/* Reads the plan and removes its file, while the ledger is closed. ERR_EXPIRED: it no longer applies. */
int shortcut_take_plan(const char *data_dir, struct buf *plan, struct ledger_sync_range *range,
                       struct err *err);

/* Before the store is set aside: makes orphans of exactly those transactions that the peer's chain lacks. */
int shortcut_leave_chain(const char *data_dir, const struct buf *plan, struct err *err);

/* Plans no shortcut for ten minutes, so that a node does not restart again and again. */
void shortcut_pause(struct ledger *ledger);

#endif
