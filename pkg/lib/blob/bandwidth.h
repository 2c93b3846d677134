/*
 * Bandwidth limits and byte counts of bulk transfers (docs/networking/metered-links.md). All transfers in one
 * direction share this node's limit, and all with one peer share that peer's.
 *
 * Any thread; a flow belongs to one.
 */
#ifndef KATENA_BLOB_BANDWIDTH_H
#define KATENA_BLOB_BANDWIDTH_H

#include "blob/peer_rpc.h"

/* In bytes per second; 0: unlimited. */
struct bandwidth_limits {
    int64_t own, peer;
};

/* Set before the first transfer. Each transfer calls it once a second, so that changes apply to it. */
typedef struct bandwidth_limits (*bandwidth_limits_fn)(void *arg, const char *peer);
void bandwidth_limit_by(struct peer_rpc *n, bandwidth_limits_fn fn, void *arg);

/* peer_rpc_ask for a response that is limited and counted. The question is an object, and `node` outlives the
 * call. */
int peer_rpc_ask_bulk(struct peer_rpc *n, const char *node, const char *service, const json_t *question,
                      int patience_s, struct peer_rpc_call **out, struct err *err);
/* bandwidth_piece for such a response. */
size_t peer_rpc_piece(struct peer_rpc_call *call, size_t len);

enum bandwidth_direction { BANDWIDTH_SENT, BANDWIDTH_RECEIVED, BANDWIDTH_DIRECTIONS };

/* One transfer. Its owner sets the first three members. With zeros, nothing is limited or counted. */
struct bandwidth_flow {
    struct peer_rpc *n;
    const char *peer; /* borrowed; NULL: a host outside the cluster */
    enum bandwidth_direction direction;
    struct bandwidth_limits limits;
    int64_t expires_us; /* of limits */
};

/* How many of len bytes to transfer before the next bandwidth_spend. */
size_t bandwidth_piece(struct bandwidth_flow *flow, size_t len);
/* Counts bytes, and waits for as long as the limits require, or until peer_rpc_interrupt. */
void bandwidth_spend(struct bandwidth_flow *flow, size_t len);

/* The first half of that: returns how long to wait. */
int64_t bandwidth_charge(struct bandwidth_flow *flow, size_t len);
/* Has another process of the node keep the accounts. fn gets the argument of bandwidth_limit_by. */
typedef int64_t (*bandwidth_charge_fn)(void *arg, const struct bandwidth_flow *flow, size_t len);
void bandwidth_charge_by(struct peer_rpc *n, bandwidth_charge_fn fn);

void bandwidth_metrics(struct peer_rpc *n, struct buf *out);

#endif
