/* Whether this node reaches a quorum, and whether a quorum has a transaction. */
#ifndef KATENA_LEDGER_QUORUM_H
#define KATENA_LEDGER_QUORUM_H

#include "ledger/ledger.h"

#define LEDGER_ABSENT_MAX 16

struct ledger_reach {
    uint32_t members, reachable; /* voters and standby servers; this node is reachable */
    uint32_t voters, voters_reachable;
    bool has_self; /* among those members, which it is not while it joins */
    bool quorum;
    bool committee; /* is in use */
    /* Monotonic; 0: never. When this node last regained a quorum, a start included, and when a member last
     * became reachable. */
    int64_t regained_us, returned_us;
    int64_t reseated_us; /* the same for when the voters of a committee last changed */
    /* The first four bytes of the keys of the unreachable members, or of so many of them. */
    uint32_t absent[LEDGER_ABSENT_MAX], absent_count;
    uint64_t absent_changes; /* grows with that list, before a member that has returned is sent a block */
};
/* Current when a submission is answered. Cheap; any thread. */
struct ledger_reach ledger_reach(struct ledger *ledger);

/* Whether this side has no quorum, but is the majority by a witness or a taint. Its branch then prevails in
 * the merge, from PROGRAM_LEVEL_MAJORITY on. Takes no lock; any thread. */
void ledger_set_majority(struct ledger *ledger, bool majority);
bool ledger_has_majority_without_quorum(const struct ledger *ledger);

/* Whether a staged transaction (struct tx) was given up for want of a quorum. It may still take effect. */
bool ledger_is_unconfirmed(const struct ledger_result *result);

/* Only from a ledger_done_fn whose transaction was included. Calls fn once, perhaps before it returns: with
 * true as soon as so many voting members have the transaction (holders 0: a quorum; otherwise it must also be
 * on a branch that claims the majority, if one can); with false when fewer are reachable, when the
 * transaction is lost in a switch of branches, or after 15 s. Peers acknowledge a block to the signers of its
 * transactions anyway, so this sends nothing and does not wait for finality. */
typedef void (*ledger_confirmed_fn)(void *arg, bool confirmed);
void ledger_confirm(struct ledger *ledger, const uint8_t id[TX_ID_SIZE], uint32_t holders,
                    ledger_confirmed_fn fn, void *arg);

#endif
