/*
 * The wire format of a response is a sequence of frames: a number (flow.h) and that many bytes. The last
 * frame has the number FRAME_END, the service's error code without its sign, and its message as a text.
 */
#ifndef KATENA_BLOB_PEER_RPC_INTERNAL_H
#define KATENA_BLOB_PEER_RPC_INTERNAL_H

#include "blob/bandwidth.h"

#include <pthread.h>
#include <stdatomic.h>

#define FRAME_END UINT64_MAX
#define BULK_FOR "bulkFor" /* in the question of a bulk transfer: the node that asks */

struct bandwidth_account {
    struct bandwidth_account *next;
    char *peer;
    uint64_t bytes[BANDWIDTH_DIRECTIONS];
    int64_t busy_until_us[BANDWIDTH_DIRECTIONS];
};

struct peer_rpc {
    char *own_name;
    peer_rpc_dial_fn dial;
    void *dial_arg;
    atomic_bool started, interrupted;
    pthread_mutex_t lock;
    pthread_cond_t answered;
    struct peer_rpc_service *services;               /* under lock */
    struct bandwidth_account own_account, *accounts; /* under lock */
    peer_rpc_dial_fn fallback;                       /* under lock, with its argument */
    void *fallback_arg;
    bandwidth_limits_fn limits;
    bandwidth_charge_fn charge;
    void *limits_arg;
};

/* Until fd is ready. ERR_TIMEOUT; ERR_UNAVAILABLE: interrupted. */
int peer_rpc__wait(struct peer_rpc *n, int fd, short events, int ms, struct err *err);

void bandwidth__free(struct peer_rpc *n);

#endif
