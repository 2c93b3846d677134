/*
 * Declarations shared by the files of the peer manager.
 *
 *   peer.c                     starting, stopping, and what other threads may call
 *   address_book.c             contacts (nodes, by key) and routes (addresses)
 *   conn.c                     the lifecycle of one connection: receiving, sending, timeouts, closing
 *   session.c                  control frames: the handshake, heartbeats and addresses
 *   clone.c                    two processes with one key
 *   meter.c                    metered connections
 *   dial.c                     which address to try when
 *   search.c                   multicast discovery of missing nodes
 *   relay.c, relay_conn.c      connections that a third node relays
 *   tunnel.c, tunnel_stream.c  packets and API connections between nodes on different subnets
 *   overlay.c, overlay_tunnel.c  the gossip overlay of a large cluster
 *   report.c                   reports to users and operators
 *   net_alone.c                the loop of a node that knows no peer
 *   net_loop.c                 libwebsockets' context, its callbacks and its timer
 *   net_listen.c, net_tls.c    the listening socket, TLS
 *
 * One thread, the loop, owns everything here. It changes the data that other threads read (contacts, routes,
 * counters, queues) only under the lock, and reads it without. Users' callbacks run without the lock. Other
 * threads put frames into queues and commands into a list, under the lock, and wake the loop.
 */
#ifndef KATENA_PEER_INTERNAL_H
#define KATENA_PEER_INTERNAL_H

#include "peer/address.h"
#include "peer/control.h"
#include "peer/estimate.h"
#include "peer/frame.h"
#include "peer/meter_internal.h"
#include "peer/outgoing.h"
#include "peer/overlay_internal.h"
#include "peer/pause.h"
#include "peer/peer.h"
#include "peer/resolve.h"
#include "peer/score.h"
#include "peer/tunnel.h"
#include "peer/tunnel_frame.h"

#include <libwebsockets.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <stdatomic.h>

#define CONTACTS_MAX 4096
#define ROUTES_MAX 8192
#define CONNS_MAX 256
#define UNPROVED_MAX 64          /* connections from others that have not proved who they are */
#define UNPROVED_PER_HOST_MAX 16 /* of these, from one address */
#define UNPROVED_BYTES_MAX 16384 /* what such a connection may send */
#define HANDSHAKE_US 5000000     /* from the first packet to the WebSocket, and again to `up` */
#define CONNECT_US 1500000       /* for TCP: a second SYN after one second, then a new attempt */
#define LINGER_US 1000000        /* for the one who was refused to read why */
#define STALE_US 2000000         /* an older connection that the other side does not know of is dead */
#define PIECE_MAX (16384 - 14)   /* with the longest WebSocket header one TLS record */
#define BRIEF_US 250000          /* what is to come soon or not at all waits for so long at most */
#define SILENT_HEARTBEATS 3
#define SILENT_ROUND_TRIPS 16 /* a slow link loses packets, and TCP takes longer to send them again … */
#define SILENT_FACTOR 4       /* … but nobody waits longer than so many times the three heartbeats */

#define ROUTE_SEED 1u
#define ROUTE_LEARNED 2u /* from the chain */
#define ROUTE_CLAIMED 4u /* by the node itself, or by another peer */
#define ROUTE_HEARD 8u   /* in a beacon */
#define ROUTE_HINT 16u
#define ROUTE_PUBLISHED 32u /* in DNS */
#define ROUTE_RECENT (ROUTE_HEARD | ROUTE_PUBLISHED)

struct conn;

/* A descriptor that the loop watches; the first member of what waits for it. */
struct net_source {
    int fd;
    void (*ready)(struct net_source *source);
};

struct contact {
    struct contact *next;
    uint8_t key[PEER_KEY_SIZE];
    char name[PEER_NAME_MAX];
    char address[PEER_ADDRESS_MAX]; /* of the latest connection */
    struct conn *conn;              /* the one that is up */
    bool says_program;              /* its process; see instance.h */
    int64_t since_us;               /* wall clock */
    int64_t last_in_us;             /* monotonic: of the last byte on a connection that was up */
    struct score score;
    int64_t clock_offset_us, round_trip_us;
    uint64_t bytes_in, bytes_out, frames_in, frames_out;
    uint64_t connected; /* how often */
    int64_t clock_warned_us;
    struct meter_path path;
    bool metered;         /* the link is marked so, by either end */
    uint64_t bytes_saved; /* by compressing what was sent */
    enum peer_way way;
    int64_t heard_us;      /* the time in its latest beacon */
    int64_t relay_due_us;  /* monotonic: of an attempt by way of a hub; 0: there is none to make */
    int64_t clone_seen_us; /* monotonic: when a second machine with its key was refused; 0: never */
    char clone_address[PEER_ADDRESS_MAX];
    bool live, indirect; /* as the overlay has reported */
    int64_t unplaced_us; /* monotonic: when to settle for the tunnel; 0: the way is decided */
    bool relay_tried;    /* since it was connected last */
    char last_error[CONTROL_REASON_MAX];
};

struct route {
    struct route *next;
    struct address address;
    char text[PEER_ADDRESS_MAX];
    struct contact *contact; /* NULL: nobody has answered there yet */
    unsigned sources;
    bool wanted; /* by the overlay, for one round of attempts */
    bool self;   /* our own key was at the other end */

    int64_t due_us;  /* monotonic: of the next attempt */
    int64_t turn_us; /* and not before this, even if it is hurried */
    struct backoff backoff;
    bool refused; /* the last attempt failed after TLS */
    struct resolution *resolution;
    struct resolved resolved;
    size_t resolved_next;
    struct conn *conn; /* the attempt, or the connection that came of it */
    int64_t logged_us;
    char last_error[CONTROL_REASON_MAX];
};

enum conn_state {
    CONN_OPENING,  /* TCP, TLS, WebSocket */
    CONN_GREETING, /* HELLO is out */
    CONN_PROVING,  /* theirs came, AUTH is out */
    CONN_WAITING,  /* theirs holds: for READY */
    CONN_UP,
    CONN_CLOSING,
};

/* What a connection by way of a hub has in place of a socket. */
struct relay {
    struct conn *hub;           /* NULL: it has ended, and goes with the next sweep */
    uint8_t key[PEER_KEY_SIZE]; /* of the other end, as the hub says */
    uint64_t stream;
    bool routed;     /* through the overlay; `hub` is then the connection itself */
    int64_t used_us; /* monotonic: when its latest stream ended */
    SSL *tls;
    size_t sent, got; /* without a credit for it yet */
};

/* Whether a connection's process still runs, since another instance with its key has come. */
struct probe {
    uint64_t instance;            /* the other one */
    int64_t sent_us, answered_us; /* monotonic; 0: not yet */
};

struct conn {
    struct peers *peers;
    struct conn *next;
    struct lws *wsi;
    bool setting_up; /* inside the call that makes wsi: it may be gone when that returns */
    bool wsi_gone;
    int accepted_fd;
    int fd; /* from `open` on; for asking the kernel */

    enum conn_state state;
    bool dialed;
    bool reached;    /* dialed: TCP is there */
    bool open;       /* the WebSocket is there: frames may be written */
    bool overflowed; /* by the lock: its queue was full */
    struct route *route;
    struct contact *contact; /* once it has proved its key */
    uint8_t key[PEER_KEY_SIZE];
    uint64_t instance;
    bool former_ca;                /* see net_tls_has_former_ca */
    bool other_live;               /* it says that another connection between us works */
    char remote[PEER_ADDRESS_MAX]; /* host and port in digits */
    size_t remote_host_len;

    int64_t created_us, deadline_us, up_us; /* monotonic */
    int64_t last_in_us, last_out_us;
    int64_t last_stamp_us; /* that was sent */
    size_t unproved_bytes;
    struct bucket control_bucket;
    struct buf hello_ours, hello_theirs;
    struct estimate estimate;
    struct probe probe;
    struct conn_meter meter;
    bool far; /* as it was told last */
    struct frame_reader reader;
    struct outgoing out;          /* by the lock */
    enum control_refusal refusal; /* what one side said to the other; 0: nothing */
    char error[CONTROL_REASON_MAX];

    struct relay *relay; /* NULL: it is direct */
    struct buf reaches;  /* the keys of those to whom the other side passes frames on */
    struct stream *streams;
    size_t stream_count;
    bool near;       /* the other side is a neighbour, as far as this one sees */
    int64_t bulk_us; /* by the lock: when the tunnel queued a large frame last */
};

static inline bool conn_is_routed(const struct conn *conn)
{
    return conn->relay && conn->relay->routed;
}

enum command_type {
    COMMAND_LEARN,
    COMMAND_PUBLISHED,
    COMMAND_RECHECK,
    COMMAND_BLAME,
    COMMAND_STREAM,
    COMMAND_OVERLAY,
    COMMAND_MESH
};

struct command {
    struct command *next;
    enum command_type type;
    struct control_node node; /* LEARN, PUBLISHED; BLAME: its key; STREAM: its name */
    int fd;                   /* STREAM; owned */
    struct buf members;       /* OVERLAY, MESH: an array of struct gossip_member */
    bool proof;
    char reason[CONTROL_REASON_MAX];
};

struct peers {
    struct peers_callbacks callbacks;
    char *bind_address, *ca_file, *cert_file, *key_file;
    int port;
    uint8_t chain_id[32];
    uint8_t secret_key[64];
    struct control_node self;
    uint64_t instance;
    int64_t heartbeat_us, clock_tolerance_us;
    bool searches;
    char *node_address;
    struct address api;

    pthread_t thread;
    atomic_bool stopping;
    atomic_bool requires_program; /* peers_require_program */
    atomic_bool woken;
    atomic_bool opened; /* net_open has succeeded; until then alone_fd wakes the loop */
    int alone_fd;
    int listen_fd;
    int sources_fd; /* an epoll of net_sources */
    struct lws_context *context;
    struct lws_vhost *vhost;
    SSL_CTX *client_tls;
    lws_sorted_usec_list_t timer;
    struct pause pause;
    struct peers_meter meter;
    bool hurried;   /* the loop's: something became due */
    bool unflushed; /* the loop's: something was queued in a callback */
    struct resolver *resolver;
    struct overlay *_Atomic overlay; /* NULL: it has never been used */

    pthread_mutex_t listener_lock; /* held during its calls, and taken before the lock */
    struct tunnel_listener listener;
    peers_note_fn on_note;
    void *note_arg;
    peers_note_fn on_diverted; /* gets the notes of diverted_type instead */
    void *diverted_arg;
    uint8_t diverted_type;

    pthread_mutex_t lock;
    struct command *commands, **commands_tail; /* by the lock */
    struct contact *contacts;
    size_t contact_count;
    struct route *routes;
    size_t route_count;
    uint64_t refusals[REFUSAL_COUNT]; /* that we told others */
    uint64_t dials, dials_failed, accepted, turned_away, faults, overflows;

    struct conn *conns; /* the loop's alone, as all below */
    size_t conn_count;
    struct search *search; /* NULL: nobody is missed */
    int64_t slow_turn_us;  /* the next free turn for a route whose attempt has failed slowly */
    int64_t hurry_us;      /* when all addresses were made due */
    struct bucket log_bucket;
    uint64_t log_dropped;
    uint8_t staging[LWS_PRE + PIECE_MAX];
};

/* ---- peer.c ---- */

void peers_wake(struct peers *peers);
bool peers_in_loop(const struct peers *peers);
void peers_command(struct peers *peers, struct command *command); /* takes it over */
/* Queues a frame on the connection to one peer, or with key NULL on all. Any thread. */
bool peers_queue(struct peers *peers, const uint8_t *key, enum peer_channel channel, const void *bytes,
                 size_t len, bool brief);
void peers_deliver_note(struct peers *peers, const uint8_t *key, const struct frame *frame);
/* What other threads left. */
void peers_run_commands(struct peers *peers);
/* A warning that others can provoke: at most a few a minute. */
void peers_warn(struct peers *peers, const char *format, ...) __attribute__((format(printf, 2, 3)));

static inline void peers_lock(struct peers *peers)
{
    pthread_mutex_lock(&peers->lock);
}

static inline void peers_unlock(struct peers *peers)
{
    pthread_mutex_unlock(&peers->lock);
}

/* ---- address_book.c ---- */

struct contact *contact_find(const struct peers *peers, const uint8_t key[PEER_KEY_SIZE]);
/* Makes it when it is new; NULL: there are too many. */
struct contact *contact_get(struct peers *peers, const uint8_t key[PEER_KEY_SIZE], const char *name);
/* Name, or the beginning of the key. In a static buffer of the calling thread. */
const char *contact_label(const struct contact *contact);
const char *key_label(const uint8_t key[PEER_KEY_SIZE]);
/* Whether it is connected, and not by way of another node; and whether any node is not. */
bool contact_is_direct(const struct contact *contact);
bool address_book_misses(const struct peers *peers);

struct route *route_add(struct peers *peers, const char *text, struct contact *contact, unsigned source);
/* The addresses of a node from one source are these and no others. */
void routes_replace(struct peers *peers, struct contact *contact, const struct control_node *node,
                    unsigned source);
void routes_describe(const struct peers *peers, const struct contact *contact, struct control_node *out);
/* Whether there is one that the chain does not have. */
bool routes_are_news(const struct peers *peers, const struct contact *contact);
/* Those of a contact, at once. */
void routes_hurry(struct peers *peers, const struct contact *contact, int64_t now_us);
/* Nodes that are no longer allowed are closed, or forgotten. */
void address_book_recheck(struct peers *peers);
void address_book_free(struct peers *peers);

/* ---- conn.c ---- */

struct conn *conn_make(struct peers *peers, bool dialed, const char *host, int port);
void conn_free(struct conn *conn);
void conn_send(struct conn *conn, const struct control *control);
/* The end, with the reason for list and log. */
void conn_close(struct conn *conn, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* The end, and the other side is told why. */
void conn_refuse(struct conn *conn, enum control_refusal refusal, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* The other side broke the rules of the protocol. */
void conn_fault(struct conn *conn, const char *format, ...) __attribute__((format(printf, 2, 3)));
void conn_received(struct conn *conn, const uint8_t *bytes, size_t len);
/* Fills bytes with what is to be sent next, which counts as sent. */
size_t conn_take(struct conn *conn, uint8_t *bytes, size_t size, bool *more);
int conn_writable(struct conn *conn); /* nonzero: close */
/* Deadlines, silence, heartbeats; returns when to look again (monotonic). */
int64_t conn_tick(struct conn *conn, int64_t now_us);

/* ---- session.c ---- */

void session_open(struct conn *conn);
void session_control(struct conn *conn, const uint8_t *bytes, size_t len);
/* What still comes when this node has refused the other one. */
void session_last_word(struct conn *conn, const uint8_t *bytes, size_t len);
/* Whether its program is one that is not admitted any more; the connection is refused then. */
bool session_program_refused(struct conn *conn);
/* Whether the node here has the lower key, and so the say. */
bool session_decides(const struct conn *conn);
void session_heartbeat(struct conn *conn, enum control_type type);

/* ---- clone.c ---- */

/* Whether another instance with the key of this connection is up; it is refused then. */
bool clone_refused(struct conn *conn);
void clone_note_stamp(struct conn *conn, const struct control_stamp *stamp);

/* ---- dial.c ---- */

int64_t dial_tick(struct peers *peers, int64_t now_us);
/* An attempt, or the connection that came of it, has ended. */
void dial_ended(struct conn *conn, bool was_up);
void dial_hurry(struct peers *peers);
void dial_answered(struct conn *conn); /* the other end has proved its key */

/* ---- search.c ---- */

int64_t search_tick(struct peers *peers, int64_t now_us);
void search_end(struct peers *peers);

/* ---- tunnel.c, tunnel_stream.c ---- */

void tunnel_up(struct conn *conn);
void tunnel_down(struct conn *conn);
void tunnel_received(struct conn *conn, const struct frame *outer);
void tunnel_deliver_packet(struct peers *peers, const struct contact *from, const struct frame *frame);
void tunnel_tell_ways(struct peers *peers);
/* Queues a frame. A connection that has no room for it is closed, but not within this call. */
void tunnel_send(struct conn *conn, const struct tunnel_frame *frame);
/* The same unless so many bytes wait; nothing is closed. */
bool tunnel_offer(struct conn *conn, const struct tunnel_frame *frame, size_t waiting_max);
/* The connection to a node that is no neighbour, or NULL. Other threads need the lock. */
struct conn *tunnel_to(const struct peers *peers, const char *node);

void stream_open(struct peers *peers, const char *node, int fd); /* takes fd */
void stream_open_on(struct conn *conn, int fd);
void stream_received(struct conn *conn, const struct tunnel_frame *frame);
void streams_end(struct conn *conn);

/* ---- relay.c, relay_conn.c ---- */

void relay_hub_up(struct conn *hub);
void relay_hub_down(struct conn *hub);
void relay_received(struct conn *conn, const struct tunnel_frame *frame);
int64_t relay_tick(struct peers *peers, int64_t now_us);
void relay_sweep(struct peers *peers); /* frees the connections that have ended */

/* hub NULL: through the overlay. */
void relay_conn_open(struct peers *peers, struct conn *hub, const uint8_t key[PEER_KEY_SIZE], uint64_t stream,
                     bool dialed);
void relay_conn_received(struct conn *conn, const struct tunnel_frame *frame);
void relay_conn_flush(struct conn *conn);
void relay_conn_kill(struct conn *conn);

/* ---- net_*.c ---- */

int net_listen(struct peers *peers, struct err *err);
void net_accept(struct peers *peers);
int net_own_end(int fd, char host[RESOLVE_TEXT_MAX]);         /* returns the port */
int net_tls_find(const struct peers *peers, struct err *err); /* whether its files can be read */
int net_tls_open(struct peers *peers, struct err *err);
void net_tls_serve(struct peers *peers, SSL_CTX *context);
void net_tls_verdict(struct conn *conn, X509_STORE_CTX *store);
/* 32 bytes that only the two ends of this TLS session know; false: it is not as it must be, *why says. */
bool net_tls_export(const struct conn *conn, uint8_t out[32], const char **why);
/* Whether the peer's verified certificate is from a CA that this node has replaced, and a thief may have. */
bool net_tls_has_former_ca(const struct conn *conn);
bool net_is_alone(const struct peers *peers);
/* Runs commands until another node is known or comes, and calls net_open then. False: the peers stop. */
bool net_await_others(struct peers *peers);
int net_open(struct peers *peers, struct err *err); /* may be tried again */
void net_wake(struct peers *peers);                 /* any thread */
void net_close(struct peers *peers);
void net_dial(struct conn *conn, const char *host, int port); /* conn_close follows on failure */
void net_adopt(struct conn *conn, int fd);
void net_tune(const struct peers *peers, int fd);
bool net_watch(struct peers *peers, struct net_source *source, uint32_t events); /* of epoll */
void net_unwatch(struct peers *peers, const struct net_source *source);
void net_want_write(struct conn *conn);
void net_flush(struct conn *conn);
void net_kill(struct conn *conn);
/* How long what waits takes to leave, as fast as it went last; peers_lock is held. */
int64_t net_backlog_us(const struct conn *conn);
int64_t net_silence_us(const struct conn *conn); /* since the last byte came, read or not */
void net_rearm(struct peers *peers);             /* the timer, after something is due earlier */
void net_tick(struct peers *peers);

#endif
