/* What the rest of the ledger calls in shortcut.c and shortcut_advice.c. See shortcut.h. */
#ifndef KATENA_LEDGER_SHORTCUT_INTERNAL_H
#define KATENA_LEDGER_SHORTCUT_INTERNAL_H

#include "blockstore/blockstore.h"
#include "ledger/sync_frame.h"

struct ledger;
struct message;

enum shortcut_phase { SHORTCUT_IDLE, SHORTCUT_ESTIMATING, SHORTCUT_COMPARING, SHORTCUT_PLANNED };

struct shortcut {
    enum shortcut_phase phase;
    _Atomic int64_t next_us; /* monotonic: no new COMPARE before, and no ADVICE is awaited after */
    uint8_t peer[TX_KEY_SIZE];
    uint8_t request[HASH_SIZE]; /* the id of the COMPARE */
    uint8_t head[HASH_SIZE];    /* when it was sent */
};

/* ---- the node that is behind; the caller has the core ---- */

void shortcut_consider(struct ledger *ledger, const uint8_t peer[TX_KEY_SIZE]);
void shortcut_peer_down(struct ledger *ledger, const uint8_t peer[TX_KEY_SIZE]);
void shortcut_receive_advice(struct ledger *ledger, const uint8_t peer[TX_KEY_SIZE], const struct buf *bytes);
/* Whether the core must not get this message, because it would change the chain that is being compared. */
bool shortcut_withholds(const struct ledger *ledger, const struct message *message);

/* ---- its peer; any thread ---- */

/* Measures a snapshot, which reads the whole state. False: none can be made. */
typedef bool (*shortcut_measure_fn)(void *arg, uint64_t *bytes);

/* Returns the ADVICE for a COMPARE. It borrows `known`, which is overwritten. */
struct sync_frame shortcut_advise(struct blockstore *store, const struct sync_frame *request,
                                  shortcut_measure_fn measure, void *arg, struct buf *known);

#endif
