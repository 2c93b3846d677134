/* A view of the members and of finality for the ledger's callbacks, which must not wait for the core. */
#ifndef KATENA_LEDGER_MEMBER_VIEW_H
#define KATENA_LEDGER_MEMBER_VIEW_H

#include "ledger/ledger.h"
#include "validator/registry.h"

struct member_view_member {
    char name[REGISTRY_NAME_MAX]; /* "": the first node, before it has registered */
    uint8_t key[TX_KEY_SIZE];
    bool self, acting, standby, live;
    bool returning;         /* it is live, but has not caught up with this node since it connected */
    uint32_t level;         /* of its binary; 0: it has not reported one */
    uint64_t common_height; /* the newest block of this node's branch that it has acknowledged */
};

struct member_view {
    struct member_view_member *members; /* registered at the head; the caller frees them */
    size_t count;
    uint32_t quorum;
    bool committee; /* is in use */
    bool given_up;  /* this node has asked the others to count it as down, for its disk */
};

/* Only in a callback of the ledger, or of ledger_with_core. */
struct member_view ledger_member_view(struct ledger *ledger);

/* Runs fn like a callback of the ledger, and waits for it. Not from such a callback. */
void ledger_with_core(struct ledger *ledger, void (*fn)(void *arg), void *arg);

/* The newest final block. Unlike ledger_state it includes the block whose callbacks are running. Any thread.
 */
uint64_t ledger_final_height(struct ledger *ledger);

/* Whether a resourceVersion is a position in a final block, or older than all blocks here. Any thread. */
bool ledger_is_final(struct ledger *ledger, uint64_t rv);

#endif
