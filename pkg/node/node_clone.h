/*
 * Cloned nodes: when peers refuse a node because another machine has its key (peer/clone.h), decides which of
 * the two has to stop. Pure; times are monotonic.
 */
#ifndef KATENA_NODE_CLONE_H
#define KATENA_NODE_CLONE_H

#include "validator/registry.h"

struct clone_refusal {
    uint8_t key[TX_KEY_SIZE];
    int64_t last_us;
    int64_t proved_since_us; /* 0: the peer is still probing */
};

/* The peers that refuse this node, and are not connected to it. Begins as zeros. */
struct clone_refusals {
    struct clone_refusal by[REGISTRY_MAX];
    size_t count;
    int api_port;                     /* of the last of them */
    char other[REGISTRY_ADDRESS_MAX]; /* where it sees the other machine */
};

/* False: the reason is not about a clone. */
bool clone_refusals_add(struct clone_refusals *refusals, const uint8_t key[TX_KEY_SIZE], const char *reason,
                        int64_t now_us);
void clone_refusals_remove(struct clone_refusals *refusals, const uint8_t key[TX_KEY_SIZE]);

enum clone_verdict {
    CLONE_NONE,
    CLONE_SUSPECTED, /* as after a quick restart */
    CLONE_DISPUTED,  /* there are two machines */
    CLONE_YIELDS,    /* and this one has to stop */
};
/* The machine that more peers are connected to stays, as their branch prevails; of equally many, the one with
 * the peer that has the lowest key. lowest_connected: NULL when none is. Forgets refusals that have ended. */
enum clone_verdict clone_judge(struct clone_refusals *refusals, size_t connected,
                               const uint8_t *lowest_connected, int64_t now_us);

#endif
