/* The state of meter.c, and what the rest of the peer manager calls in it. On the loop's thread and without
 * the lock, unless noted. */
#ifndef KATENA_PEER_METER_INTERNAL_H
#define KATENA_PEER_METER_INTERNAL_H

#include "peer/control.h"
#include "peer/meter.h"

#include <stdatomic.h>

#define METER_PIECE_MAX 2800     /* a TLS record is read only as a whole, so it has to arrive quickly */
#define METER_CONNECT_US 4500000 /* instead of CONNECT_US */

struct conn;
struct contact;
struct gossip_route;
struct parcel;
struct route;

struct conn_meter {
    bool ours, theirs; /* which end has asked for it */
    bool on;           /* changed under the lock */
    atomic_bool probe_due;
    _Atomic int64_t used_us; /* this and the next as in meter_plan.h */
    int64_t awaited_us;
    _Atomic uint64_t sync_bytes;
};

/* Of the overlay's path to a contact, as of the last peers_heard_us. By the lock. */
struct meter_path {
    bool metered, votes;
    int64_t pinged_us;
    uint32_t unanswered; /* probes in a row */
};

struct peers_meter {
    struct buf keys; /* by the lock */
    atomic_bool changed;
    atomic_bool self;        /* see peers_set_self_metered */
    atomic_bool used;        /* some connection is metered, or has been */
    _Atomic int64_t lost_us; /* when such a connection has last timed out; 0: never */
    _Atomic compress_segment_fn segment_end;
};

/* ---- negotiation ---- */

void meter_offer(struct control *hello);
bool meter_is_offered(const struct control *hello);
void meter_announce(struct conn *conn); /* to a peer that has proved its key */
void meter_requested(struct conn *conn, bool metered);
void meter_apply_marks(struct peers *peers); /* if they have changed */

/* ---- frames ---- */

/* The compressed form of a message for one peer, or for all with key NULL. NULL: there is no use for one. Any
 * thread. */
struct parcel *meter_compress(struct peers *peers, const uint8_t *key, const struct frame *message);
/* Notes that a message is about to be queued, and returns the form to use. Any thread, with the lock. */
struct parcel *meter_sending(struct conn *conn, struct parcel *plain, struct parcel *compressed);
void meter_received(struct conn *conn, uint8_t channel);
/* So many bytes of a frame were read. whole: that frame, or NULL while it is incomplete. */
void meter_count(struct conn *conn, const struct frame *whole, size_t len);

/* ---- time ---- */

/* Replaces the timers of an unmetered connection, which may be silent for silence_us. Returns when to look
 * again. */
int64_t meter_tick(struct conn *conn, int64_t silence_us, int64_t now_us);
/* A connection that was up has ended, metered or not. steady: it had lasted for a while. */
void meter_peer_lost(const struct conn *conn, bool steady);
/* The least pauses before the next attempt at an address, and before the next beacon. */
int64_t meter_dial_pause_us(const struct peers *peers, const struct route *route, int64_t now_us);
int64_t meter_beacon_pause_us(const struct peers *peers, int64_t searched_us);

/* ---- meter_path.c ---- */

/* Whether a path to it does not show that it is reachable. This and the next need the lock. */
bool meter_path_needs_proof(const struct peers *peers, const struct contact *contact);
bool meter_path_is_unresponsive(const struct peers *peers, const struct contact *contact);
/* Returns meter_path_needs_proof for this route; with route NULL, for the last one. Any thread. */
bool meter_path_update(struct peers *peers, const uint8_t *key, const struct gossip_route *route);
/* For each message that the overlay delivers. True: it was a probe or its answer. */
bool meter_path_received(struct peers *peers, struct contact *from, const struct frame *frame);
/* peers_probe_idle for the voters behind such paths. Any thread. */
bool meter_path_probe(struct peers *peers, int64_t idle_us);

#endif
