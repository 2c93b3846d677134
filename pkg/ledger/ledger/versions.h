/*
 * Monotonic reads: the queries with which readers avoid showing an object in an older state than before
 * (docs/internals/requests.md, "Monotonic resource versions"). Any thread; none of them waits for the core.
 */
#ifndef KATENA_LEDGER_VERSIONS_H
#define KATENA_LEDGER_VERSIONS_H

#include "ledger/ledger.h"

/* Whether some of these objects may be older in the chain than they were seen, since a switch of branches is
 * not over for them. key: as for key_encode. told: those do not count that ledger_told knows. The answer
 * holds for snapshots that begin afterwards, as long as ledger_branch is the same. */
bool ledger_withholds(struct ledger *ledger, const struct resource_key *key, bool told);

/* An object is displaced while changes of it that were undone are on their way back, unless a client of this
 * node has written it since. Who must not go by such an object takes ledger_placings, a number that grows
 * when some cease to be displaced, then reads a snapshot or the policy, and then asks whether the object has
 * been displaced since. Key bytes that end before the name stand for all that begin so. */
uint64_t ledger_placings(const struct ledger *ledger);
bool ledger_displaces(struct ledger *ledger, const void *key, size_t key_len, uint64_t since);
/* False: none has been. Takes no lock. */
bool ledger_may_displace(const struct ledger *ledger, uint64_t since);

/* For an object that ledger_told names: older versions lack changes that are on their way back. */
uint64_t ledger_whole_rv(struct ledger *ledger, const struct resource_key *key);

/* The newest odd ledger_branch whose difference was told before its objects were in place; 0: none. */
uint64_t ledger_early_branch(const struct ledger *ledger);

/* The position of the fork of the reorg that was published last, if that was a short fork among connected
 * members; otherwise 0. */
uint64_t ledger_short_fork_rv(const struct ledger *ledger);

/* A version was shown that the chain does not have: what is encoded from now on gets a greater one. */
void ledger_note_shown(struct ledger *ledger, uint64_t rv);

#endif
