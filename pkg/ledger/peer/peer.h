/*
 * The peer manager: connections to the other nodes of the cluster, and their liveness.
 *
 * Peers speak WebSocket over mutually authenticated TLS 1.3 on one port (6444). Both sides present a
 * certificate of the cluster's CA. Then each proves that it holds its node key (Ed25519) by signing the
 * other's nonce together with an identifier of the TLS session, and names its chain. A peer of another
 * cluster, of another chain, with a key that `allowed` does not know (unknown or removed), or with too much
 * clock skew is sent the reason and disconnected. Two nodes keep one connection: of two simultaneous ones,
 * the one that the lower key opened stays, and the node with the lower key decides, so both agree.
 * docs/internals/peers.md has the protocol.
 *
 * Frames: u8 channel | varint length | payload. Channels are 0 (the peer manager's own: hello, heartbeat,
 * addresses) and the users' from 1 on. Frames keep their order within a channel; a lower channel goes first.
 * A frame over PEER_FRAME_MAX closes the connection. Heartbeats are sent when nothing else was; a peer that
 * is silent for a while is down. Heartbeats carry the sender's time: the clock offset is estimated from the
 * fastest round trip and reported, but no clock is adjusted.
 *
 * Addresses come from the options, from the validators' objects in the chain (peers_learn), and from peers.
 * HOST:PORT is resolved again at every attempt, with all A and AAAA records. Attempts back off up to 1 s, and
 * up to 5 s when an address has not responded for five minutes.
 *
 * A node with missing peers also searches for them by multicast. Two nodes that cannot reach each other
 * connect through a third as a relay. See tunnel.h for the other traffic between nodes on different subnets.
 *
 * A large cluster replaces the full mesh with an overlay (overlay.h).
 *
 * One thread of its own runs libwebsockets' loop; callbacks run on it and must not block for long. Everything
 * else may be called from any thread.
 */
#ifndef KATENA_PEER_PEER_H
#define KATENA_PEER_PEER_H

#include "base/buf.h"
#include "base/err.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define PEER_KEY_SIZE 32
#define PEER_NAME_MAX 254
#define PEER_ADDRESS_MAX 272
#define PEER_FRAME_MAX (33u << 20)

enum peer_channel {
    PEER_CHANNEL_CONTROL = 0,
    PEER_CHANNEL_CONSENSUS = 1,
    PEER_CHANNEL_SYNC = 2,
    PEER_CHANNEL_NOTES = 6, /* of 64 KiB at most; programs below level 3 take it for a fault */
};

struct peers;

/* up and down of a key alternate; a connection that takes another's place is told as down, then up. */
struct peers_callbacks {
    void *arg;
    /* Whether a node may be a peer; *reason, which stays as it is until the next call, is told to one that
     * may not. */
    bool (*allowed)(void *arg, const uint8_t key[PEER_KEY_SIZE], const char **reason);
    void (*up)(void *arg, const uint8_t key[PEER_KEY_SIZE]);
    void (*down)(void *arg, const uint8_t key[PEER_KEY_SIZE]);
    void (*frame)(void *arg, const uint8_t key[PEER_KEY_SIZE], enum peer_channel channel, const void *bytes,
                  size_t len);
    /* Another node, which may be a stranger here, does not take this one as a peer: the reason is what
     * `allowed` gave there, or one of clone.h. Returns NULL, or a reason with which that node is refused in
     * turn; it stays as it is until the next callback. May be NULL. */
    const char *(*denied)(void *arg, const uint8_t key[PEER_KEY_SIZE], const char *reason);
    /* With each heartbeat of a peer that is far away or slow, its usual round trip; once 0 when it is no
     * longer. May be NULL. */
    void (*distance)(void *arg, const uint8_t key[PEER_KEY_SIZE], int64_t round_trip_us);
    /* After `up`, and with each heartbeat: how far its host's clock is ahead of this one's. May be NULL. */
    void (*clock)(void *arg, const uint8_t key[PEER_KEY_SIZE], int64_t offset_us, int64_t round_trip_us);
    /* The connection of a peer that is up has become metered (meter.h), or ceased to be. May be NULL. */
    void (*metered)(void *arg, const uint8_t key[PEER_KEY_SIZE], bool metered);
    /* Only with overlay.h: the peer is live without a connection. This may precede or follow `up`. */
    void (*indirect)(void *arg, const uint8_t key[PEER_KEY_SIZE]);
    /* A node with a certificate of the current CA was refused for its chain. May be NULL. */
    void (*other_chain)(void *arg, const char *name);
};

struct peers_options {
    const char *bind_address;
    int port;
    const char *ca_file, *cert_file, *key_file; /* PEM: of the cluster's CA; serves and connects */
    uint8_t chain_id[32];
    uint8_t secret_key[64];       /* of the node */
    const char *name;             /* of the node */
    const char *const *advertise; /* own HOST:PORT addresses, NULL-terminated */
    const char *const *seeds;     /* HOST:PORT addresses to try, NULL-terminated */
    int64_t heartbeat_us;         /* 0: 1 s; silence of three means down */
    int64_t clock_tolerance_us;   /* 0: 500 ms; a larger offset is logged */
    const char *const *hints;     /* as seeds, but tried only while a node is missed */
    bool searches;                /* for missed nodes, by multicast */
    const char *node_address;     /* at which neighbours reach its pods; NULL: it takes no part in tunnels */
    const char *api_address;      /* HOST:PORT in digits, for tunnel_connect of others; may be NULL */
    /* No other node is expected: TLS is set up when one is known or comes, and what fails then is logged. */
    bool alone;
    struct peers_callbacks callbacks;
};

/* *out is set before the first callback comes, which may be before this returns. */
int peers_start(struct peers **out, const struct peers_options *options, struct err *err);
void peers_stop(struct peers *peers);      /* takes NULL; no callback runs afterwards */
int peers_port(const struct peers *peers); /* the one in use, also when options.port was 0 */

/* Queues a frame (copied) for one peer, or for all with key NULL (true when any of them took it). False: not
 * connected, or its queue is full (64 MiB), in which case the connection is closed, for a peer that is told
 * half of it is worse than one that asks again. */
bool peers_send(struct peers *peers, const uint8_t *key, enum peer_channel channel, const void *bytes,
                size_t len);

/* The same for what is worth nothing a moment later: who has so much waiting that it would come late does not
 * get it. On a slow link such frames would fill the queue, and keep what matters from coming at all. */
bool peers_send_brief(struct peers *peers, const uint8_t *key, enum peer_channel channel, const void *bytes,
                      size_t len);

/* Who gets the frames of PEER_CHANNEL_NOTES. NULL: they are dropped, and no call is under way when this
 * returns. */
typedef void (*peers_note_fn)(void *arg, const uint8_t key[PEER_KEY_SIZE], const void *bytes, size_t len);
void peers_on_note(struct peers *peers, peers_note_fn fn, void *arg);
/* The same for a second listener, which alone gets the notes whose first byte is `type`. */
void peers_divert_notes(struct peers *peers, uint8_t type, peers_note_fn fn, void *arg);

/* Begins to write what was queued in a callback now, and not after it: for a callback that takes its time.
 * Elsewhere it does nothing. */
void peers_flush(struct peers *peers);

/* Addresses of a node, as the chain has them. A key that is no longer allowed is disconnected by
 * peers_recheck. */
void peers_learn(struct peers *peers, const uint8_t key[PEER_KEY_SIZE], const char *name,
                 const char *const *addresses, size_t count);
void peers_recheck(struct peers *peers);

/* From now on peers are refused, and closed, whose programs do not say in the chain what they can
 * (peers_say_program); or not any more. */
void peers_require_program(struct peers *peers, bool required);

/* A peer broke the rules: its score rises; with proof, or often, it is closed and refused for a while. */
void peers_blame(struct peers *peers, const uint8_t key[PEER_KEY_SIZE], bool proof, const char *reason);

/* How the pods and the API of a node are reached, as of the latest connection. */
enum peer_way { PEER_WAY_UNKNOWN, PEER_WAY_DIRECT, PEER_WAY_TUNNEL };

struct peer_info {
    uint8_t key[PEER_KEY_SIZE];
    char name[PEER_NAME_MAX];
    char address[PEER_ADDRESS_MAX];
    bool connected;
    bool indirect;     /* connected through the overlay, so its clock and round trip are not measured */
    bool unresponsive; /* indirect, and it does not answer probes */
    enum peer_way way;
    bool metered;            /* the link is marked so */
    bool cannot_meter;       /* it is connected, and its release ignores that mark */
    bool says_program;       /* see peers_say_program */
    int64_t since_us;        /* wall clock: of the connection, or of its end */
    int64_t clock_offset_us; /* of its clock against ours */
    int64_t round_trip_us;
    uint64_t bytes_in, bytes_out, frames_in, frames_out;
    uint32_t faults;          /* rules broken */
    int64_t refused_until_us; /* 0: not refused */
    int64_t clone_seen_us;    /* wall clock: when a second machine with its key was refused; 0: never */
    char clone_address[PEER_ADDRESS_MAX];
    char last_error[160]; /* why it is not connected, or what it did last */
};

/* Fills at most max, returns how many there are. Seeds where nobody has answered yet have a key of zeros. */
size_t peers_list(struct peers *peers, struct peer_info *out, size_t max);

/* Whether a node is connected whose program says in the chain what it can. The first release does not. */
bool peers_say_program(struct peers *peers, const uint8_t key[PEER_KEY_SIZE]);
/* Whether one is connected whose program does not. */
bool peers_runs_first_release(struct peers *peers, const uint8_t key[PEER_KEY_SIZE]);

/* The clock_mono_us at which the last byte came from a peer; 0: none has. */
int64_t peers_heard_us(struct peers *peers, const uint8_t key[PEER_KEY_SIZE]);

/* Prometheus text, with names katena_peer_*. */
void peers_metrics(struct peers *peers, struct buf *out);

/* The command of katena that calls this, with a socket as its standard input (sandbox/helper.h). */
#define PEER_BEACON_COMMAND "beacon-parser"
_Noreturn void peers_run_beacon_parser(void);

#endif
