/*
 * Whether this server can be current with its cluster. Health checks, requests, watches and connections all
 * go by this. A server that is merely cut off is ready: context/partition.h says what it may do.
 *
 * Any thread; nothing here waits for the core or the disk, unless it says so.
 */
#ifndef KATENA_LEDGER_READINESS_H
#define KATENA_LEDGER_READINESS_H

#include "ledger/ledger.h"

enum ledger_readiness {
    LEDGER_READY,
    LEDGER_CATCHING_UP,  /* it is far behind, or has replaced a damaged store */
    LEDGER_DISK_FAILING, /* full, failing or stalled */
    LEDGER_REMOVED,      /* its chain has members, and it is none of them */
    LEDGER_DIVERGED,     /* it is outdated, and has made blocks final alone, so it can never catch up */
};
enum ledger_readiness ledger_readiness(struct ledger *ledger);

/* Static; it can follow "NAME is not ready: ". */
const char *ledger_readiness_text(enum ledger_readiness readiness);

/* Whether other servers may have changes that this one will not show, so that its clients should leave. */
bool ledger_is_left_behind(struct ledger *ledger);

/* Whether this server is the whole cluster, so that its own state needs no confirmation. One that is joining
 * or has been removed is not, even if there is only one voter. */
bool ledger_is_sole_member(struct ledger *ledger);

/* Whether the cluster has members of which this chain does not know. Such a server is never the majority.
 * Setting it waits for the core. */
void ledger_set_outdated(struct ledger *ledger, bool outdated);
bool ledger_is_outdated(struct ledger *ledger);

/* For an alert: sentences about a server of another cluster with the same origin, which has just made
 * contact. The second returns the latest for some minutes, and while this server is outdated or a peer has
 * diverged. It is the caller's; NULL: there is none. */
void ledger_note_divergence(struct ledger *ledger, const char *description);
char *ledger_divergence(struct ledger *ledger);

#endif
