/*
 * Decides whether the pods of two nodes in one subnet are routed directly, or through the tunnel
 * (docs/internals/peers.md#probes-of-direct-routes). Both have to use the same path. Pure.
 */
#ifndef KATENA_PROXY_PATH_PLAN_H
#define KATENA_PROXY_PATH_PLAN_H

#include <stdbool.h>
#include <stdint.h>

enum path_message {
    PATH_NOTHING,
    /* On the direct route: */
    PATH_PING,
    PATH_VERIFIED_PING, /* the sender's last round has succeeded */
    PATH_PONG,
    /* Through the tunnel: */
    PATH_ASK, /* to use it */
    PATH_AGREE,
};

/* Begins as zeros: direct, with a round that is due. */
struct path {
    bool tunnel;
    bool verified;   /* the last round has succeeded */
    bool asked;      /* the other node waits for the end of this round */
    unsigned pings;  /* of this round */
    unsigned rounds; /* that have succeeded */
    int64_t due_us, backoff_us;
};

struct path_action {
    enum path_message send;
    bool full_size;
};

/* interval_us: between two rounds. */
struct path_action path_tick(struct path *path, int64_t now_us, int64_t interval_us);
/* For a PATH_PONG, the caller has checked that it answers this round. It sizes a PATH_PONG like its ping. */
struct path_action path_receive(struct path *path, enum path_message message, int64_t now_us,
                                int64_t interval_us);

#endif
