/*
 * What the rest of the peer manager calls in overlay.c and overlay_tunnel.c: on the loop's thread and without
 * the lock, unless noted. All of it does nothing in a cluster that has never used the overlay.
 */
#ifndef KATENA_PEER_OVERLAY_INTERNAL_H
#define KATENA_PEER_OVERLAY_INTERNAL_H

#include "peer/frame.h"
#include "peer/overlay.h"
#include "peer/tunnel_frame.h"

#include <pthread.h>
#include <stdatomic.h>

struct conn;
struct contact;
struct route;

struct overlay {
    pthread_mutex_t lock; /* of `gossip`; taken before the peer manager's */
    struct gossip *gossip;
    atomic_bool enabled;  /* false: the cluster has returned to a full mesh */
    atomic_uint indirect; /* contacts */
    int64_t started_us;
    _Atomic int64_t proof_until_us; /* see peers_require_proof */
    bool dispatching, ways_changed;
    struct waiting_stream *waiting;
};

/* ---- overlay.c ---- */

void overlay_configure(struct peers *peers, const struct buf *members, bool enabled);
void overlay_free(struct peers *peers);
int64_t overlay_tick(struct peers *peers, int64_t now_us);
/* These report a connection to the users, by way of the overlay if there is one. */
void overlay_conn_up(struct conn *conn);
void overlay_conn_down(struct conn *conn);
void overlay_received(struct conn *conn, const struct frame *frame);
bool overlay_allows_dial(const struct peers *peers, const struct route *route, int64_t now_us);
void overlay_sighted(struct peers *peers, const struct contact *contact);

/* From here on: any thread. */
bool overlay_is_enabled(const struct peers *peers);
/* Whether a frame for all needs the overlay. */
bool overlay_is_needed(const struct peers *peers);
void overlay_broadcast(struct peers *peers, enum gossip_scope scope, const struct frame *frame);
bool overlay_send(struct peers *peers, const uint8_t *key, enum gossip_priority priority,
                  const struct frame *frame);
bool overlay_route(struct peers *peers, const uint8_t *key, struct gossip_route *out);
void overlay_demand(struct peers *peers, const uint8_t *key);
/* The latest time at which a member without a connection is known to have been reachable. */
int64_t overlay_heard_us(struct peers *peers, const uint8_t *key);

/* ---- overlay_tunnel.c ---- */

/* Chooses the way to a member that has become reachable, or has turned out to be near. */
void overlay_place(struct peers *peers, struct contact *contact, bool near);
int64_t overlay_tunnel_tick(struct peers *peers, int64_t now_us);
void overlay_tunnel_received(struct peers *peers, const struct contact *from, const struct frame *frame);
void overlay_send_tunnel_frame(struct peers *peers, const struct tunnel_frame *frame);
/* Takes fd, and opens its stream once there is a connection. */
void overlay_await_stream(struct peers *peers, const char *node, int fd);
void overlay_tunnel_free(struct overlay *overlay);
/* Any thread. The first asks for a connection, and routes the packet if there is none yet: then it is true.
 */
bool overlay_send_packet(struct peers *peers, const char *node, const void *bytes, size_t len);
bool overlay_tunnels_to(struct peers *peers, const char *node);

#endif
