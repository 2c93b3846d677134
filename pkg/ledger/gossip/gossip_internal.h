/*
 * Declarations shared by the files of the overlay.
 *
 *   gossip.c           members, links, the timer and events
 *   gossip_record.c    link-state records: signing, flooding, and the exchange on a new link
 *   gossip_graph.c     paths and liveness
 *   gossip_topology.c  which links to open and to close
 *   gossip_message.c   broadcasts and unicasts
 *
 * On the wire a member is named by its id, the first eight bytes of its key. Here it is named by its index,
 * which stays the same for the life of the process.
 */
#ifndef KATENA_GOSSIP_INTERNAL_H
#define KATENA_GOSSIP_INTERNAL_H

#include "chain/wire.h"
#include "gossip/gossip.h"

#include <sys/param.h>

#define SELF 0
#define NOBODY UINT32_MAX
#define NEVER INT64_MAX
#define SIGNATURE_SIZE 64
#define CHANNEL_CALL 0 /* asks the receiver to dial the sender, who may be unable to dial it */

enum frame_type { FRAME_DIGEST = 0xf0, FRAME_RECORDS, FRAME_BROADCAST, FRAME_UNICAST };

struct record_link {
    uint64_t id, instance;
    uint32_t member; /* NOBODY: not known here */
    uint8_t flags;
};

/* What a member has signed about itself. One allocation, which includes the bytes. */
struct record {
    uint64_t sequence, instance;
    const uint8_t *session_key; /* X25519, of this instance */
    const char *address;
    const uint8_t *bytes;
    size_t len;
    bool metered;
    uint32_t link_count;
    struct record_link links[];
};

/* State that is shared with one instance of a member. */
struct session {
    uint64_t instance;
    uint64_t broadcasts[GOSSIP_SCOPES], unicasts[GOSSIP_CHANNELS]; /* the highest serials accepted */
    bool has_key;
    uint8_t key[32];
};

struct member {
    uint64_t id;
    struct record *record; /* NULL: none has arrived */
    bool registered, votes, linked, banned;
    bool has_path;
    bool near;                    /* GOSSIP_NEAR was reported */
    enum gossip_event_type state; /* as last reported: DOWN, DIRECT or INDIRECT */
    int64_t grace_until_us;       /* it is live without a path until then; 0: it needs no grace */
    int64_t lost_us;              /* when the link to it failed; 0: it is not redialed */
    int64_t demanded_until_us;
    int64_t dialed_us;
    uint32_t attempts;   /* to dial it, since it became reachable or had a lasting link */
    uint32_t dropped_by; /* the member that last removed it from its record */
    int64_t dropped_us;
    uint64_t instance; /* that `state` is about */
    uint8_t key[GOSSIP_KEY_SIZE];
    struct session *session; /* NULL until needed */
};

struct link {
    uint32_t member;
    uint64_t instance;
    uint8_t flags;
    bool speaks; /* the other end uses the overlay too */
    int64_t since_us;
    int64_t close_us;    /* it is retired: not in the record, and to be closed then; 0: it is in use */
    int64_t answered_us; /* a leaky bucket for the answers to its digests, which is empty at this time */
    bool answer_owed;
    struct buf unsent; /* a FRAME_RECORDS */
};

struct edge {
    uint32_t to;
    uint8_t flags;
};

/* The links that both ends list, as adjacency arrays. */
struct graph {
    uint32_t count;  /* members that were added later are not in it */
    uint32_t *first; /* count + 1 offsets into edges */
    struct edge *edges;
};

/* The paths from one member. */
struct tree {
    uint32_t *parent; /* NOBODY: no path; the root is its own parent */
    uint32_t *order;  /* the members with a path, each after its parent */
    uint32_t count;
};

/* The search for unreachable members. */
struct probing {
    uint32_t missing;
    int64_t since_us, last_us; /* of the latest failure, and of the latest probe */
    uint32_t in_vain;          /* probes since the last new link */
    uint32_t jitter_percent;
    uint64_t cursor;
};

struct gossip {
    struct gossip_options options;
    char address[GOSSIP_ADDRESS_MAX];
    uint8_t session_public[32], session_secret[32];
    struct gossip_time now;
    uint64_t random, sequence, serial;
    bool mesh, metered;

    struct member *members;
    uint32_t count;
    uint32_t *by_id; /* a hash table of indexes plus one */
    uint32_t by_id_size;
    struct link *links;
    uint32_t link_count;
    uint32_t demands;

    struct graph graph;
    struct tree routes;
    struct probing probing;
    bool changed;       /* the graph is out of date, or records are unsent */
    bool record_stale;  /* this server's own */
    bool missed_record; /* of a member that was not known yet */
    int64_t outbid_us;  /* when to supersede a record that another instance has signed with this key */
    int64_t ticked_us, due_us;

    struct buf events;
    size_t events_taken; /* bytes */
};

/* ---- gossip.c ---- */

uint32_t gossip_find_id(const struct gossip *g, uint64_t id);
uint32_t gossip_find(const struct gossip *g, const uint8_t *key);
struct link *gossip_link(const struct gossip *g, uint32_t member); /* NULL: none */
void gossip_emit(struct gossip *g, enum gossip_event_type type, uint32_t member);
void gossip_set_state(struct gossip *g, uint32_t member, enum gossip_event_type state, uint64_t instance);
void gossip_transmit(const struct gossip *g, uint32_t member, enum gossip_priority priority,
                     const void *bytes, size_t len);
/* Whether that time has come. If not, a tick is scheduled for it. */
bool gossip_is_due(struct gossip *g, int64_t at_us);
/* Appends the signature of the bytes; checks the one at their end. */
void gossip_sign(const struct gossip *g, enum frame_type type, struct buf *bytes);
bool gossip_verify(const struct gossip *g, enum frame_type type, uint32_t signer, const uint8_t *bytes,
                   size_t len);

static inline int64_t heartbeats(const struct gossip *g, double count)
{
    return (int64_t)(count * (double)g->options.heartbeat_us);
}

/* ---- gossip_record.c ---- */

const struct record_link *gossip_record_find(const struct record *record, uint32_t member); /* takes NULL */
void gossip_record_resolve(const struct gossip *g, struct record *record);
void gossip_record_publish(struct gossip *g);
void gossip_records_flush(struct gossip *g);
bool gossip_records_receive(struct gossip *g, const struct link *from, struct wire_reader *in);
void gossip_digest_send(const struct gossip *g, const struct link *link);
void gossip_digests_tick(struct gossip *g);
bool gossip_digest_receive(struct gossip *g, struct link *from, struct wire_reader *in);

/* ---- gossip_graph.c ---- */

/* Whether a path may use an edge. */
typedef bool (*edge_filter)(const struct gossip *g, uint32_t from, struct edge edge, uint64_t arg);

/* filter may be NULL. */
struct tree gossip_tree(const struct gossip *g, uint32_t root, edge_filter filter, uint64_t arg);
void gossip_tree_free(struct tree *tree);
#define tree_auto __attribute__((cleanup(gossip_tree_free)))
void gossip_graph_update(struct gossip *g);
void gossip_liveness_update(struct gossip *g);

/* ---- gossip_topology.c ---- */

void gossip_topology_update(struct gossip *g);
void gossip_called(struct gossip *g, uint32_t member);

/* ---- gossip_message.c ---- */

enum gossip_verdict gossip_broadcast_receive(struct gossip *g, uint32_t from, const uint8_t *bytes,
                                             size_t len, struct gossip_delivery *out);
enum gossip_verdict gossip_unicast_receive(struct gossip *g, uint32_t from, const uint8_t *bytes, size_t len,
                                           struct gossip_delivery *out);
void gossip_session_end(struct member *member);

#endif
