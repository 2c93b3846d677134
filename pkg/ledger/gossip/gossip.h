/*
 * The overlay of a large cluster (docs/internals/gossip.md). A server keeps a few connections, its links, and
 * floods a signed record that lists them. From all records it computes which members are live and how to
 * reach them. Broadcasts are signed and unicasts are encrypted, so a relay can drop a message, but cannot
 * forge or repeat one. Messages may be lost while links change.
 *
 * Pure: the caller owns the connections and the clock. It reports links and frames, calls gossip_tick by
 * gossip_due_us, and takes the events after each call. Not thread-safe. All arguments are copied.
 */
#ifndef KATENA_GOSSIP_GOSSIP_H
#define KATENA_GOSSIP_GOSSIP_H

#include "base/buf.h"

#include <stdbool.h>
#include <stdint.h>

#define GOSSIP_KEY_SIZE 32
#define GOSSIP_MESH_MAX 15   /* clusters of up to this many servers never use the overlay */
#define GOSSIP_LINKS_MAX 256 /* only a server through which many others behind NAT connect gets near it */
#define GOSSIP_DEMANDS_MAX 32
#define GOSSIP_CHANNELS 8 /* the caller's are 1 to 7 */
#define GOSSIP_ADDRESS_MAX 64
#define GOSSIP_BULK_MAX 60000 /* bytes of a payload that is sent as GOSSIP_BULK */

struct gossip;

struct gossip_time {
    int64_t mono_us, wall_us;
};

enum gossip_priority {
    GOSSIP_NORMAL,
    GOSSIP_BRIEF, /* may be dropped on a congested link */
    GOSSIP_BULK,  /* yields to the others, and may be dropped too */
};

/* None of them may call back. */
struct gossip_ops {
    void *arg;
    /* A frame for gossip_receive at the other end of a link. */
    void (*send)(void *arg, const uint8_t *key, enum gossip_priority priority, const void *bytes, size_t len);
    /* A bare payload, for a linked member that the overlay does not reach yet. */
    void (*send_bare)(void *arg, const uint8_t *key, uint8_t channel, const void *bytes, size_t len);
};

struct gossip_options {
    uint8_t chain_id[32];
    uint8_t secret_key[64];
    uint8_t seed[32];     /* secret, and different at each start */
    uint64_t instance;    /* identifies this process to its links */
    const char *address;  /* of the node; may be NULL */
    int64_t heartbeat_us; /* of the links; the unit of most timeouts */
    struct gossip_ops ops;
};

struct gossip *gossip_new(const struct gossip_options *options, struct gossip_time now);
void gossip_free(struct gossip *g); /* takes NULL */

struct gossip_member {
    uint8_t key[GOSSIP_KEY_SIZE];
    bool votes;
};

/* With `mesh`, the caller connects to all members itself, and no link is opened or closed from here. */
void gossip_set_members(struct gossip *g, const struct gossip_member *members, size_t count, bool mesh);
/* A metered server relays only where there is no other path, and others do not choose it as a link. */
void gossip_set_metered(struct gossip *g, bool metered);
/* A banned member is reported as down although it has a path. It still relays for others. */
void gossip_set_banned(struct gossip *g, const uint8_t *key, bool banned);

/* ---- links ---- */

enum gossip_link_flag {
    GOSSIP_LINK_NEAR = 1,    /* both ends are on one subnet */
    GOSSIP_LINK_METERED = 2, /* used only where there is no other path */
    GOSSIP_LINK_RELAYED = 4, /* it depends on other links, so it is not kept outside a mesh */
};

void gossip_link_up(struct gossip *g, const uint8_t *key, uint64_t instance, struct gossip_time now);
void gossip_link_set_flags(struct gossip *g, const uint8_t *key, uint8_t flags);
void gossip_link_down(struct gossip *g, const uint8_t *key, struct gossip_time now);
/* Asks for a link to a live member, or keeps the existing one, for the next minute. */
void gossip_demand(struct gossip *g, const uint8_t *key, struct gossip_time now);
/* An unreachable member has sent a beacon. A few of the servers that receive it dial. */
void gossip_sighted(struct gossip *g, const uint8_t *key, struct gossip_time now);

/* ---- messages ---- */

enum gossip_scope {
    GOSSIP_ALL,    /* along a tree */
    GOSSIP_VOTERS, /* along the branches of that tree that lead to voters */
    GOSSIP_FLOOD,  /* over all links: about three times the traffic, but independent of routes */
    GOSSIP_SCOPES,
};

struct gossip_payload {
    uint8_t channel;
    const void *bytes;
    size_t len;
};

void gossip_broadcast(struct gossip *g, enum gossip_scope scope, struct gossip_payload payload,
                      struct gossip_time now);
/* False: there is no path. */
bool gossip_send(struct gossip *g, const uint8_t *key, enum gossip_priority priority,
                 struct gossip_payload payload);

/* What a broadcast carries, unverified; of length 0 for any other frame. */
struct gossip_payload gossip_broadcast_payload(const uint8_t *bytes, size_t len);

/* Whether the first byte marks a frame of the overlay. */
static inline bool gossip_is_frame(const void *bytes, size_t len)
{
    return len && (*(const uint8_t *)bytes & 0xf8) == 0xf0;
}

struct gossip_delivery {
    uint8_t origin[GOSSIP_KEY_SIZE];
    struct gossip_payload payload; /* points into the frame, or into `decrypted` */
    struct buf decrypted;          /* the caller's to free */
};

enum gossip_verdict {
    GOSSIP_HANDLED,
    GOSSIP_DELIVER, /* *out is a message for this server */
    GOSSIP_INVALID, /* no honest server sends or relays this */
};

enum gossip_verdict gossip_receive(struct gossip *g, const uint8_t *from, const void *bytes, size_t len,
                                   struct gossip_time now, struct gossip_delivery *out);

/* ---- time and events ---- */

int64_t gossip_due_us(const struct gossip *g); /* monotonic; INT64_MAX in an idle, complete cluster */
void gossip_tick(struct gossip *g, struct gossip_time now);

enum gossip_event_type {
    GOSSIP_DOWN,     /* also between two lives of a member */
    GOSSIP_DIRECT,   /* it is live and linked */
    GOSSIP_INDIRECT, /* it is live without a link */
    GOSSIP_NEAR,     /* a path of near links leads to it; once until it is down */
    GOSSIP_DIAL,     /* try each of its addresses once */
    GOSSIP_CLOSE,    /* close the link */
};

struct gossip_event {
    enum gossip_event_type type;
    uint8_t key[GOSSIP_KEY_SIZE];
};

bool gossip_next_event(struct gossip *g, struct gossip_event *out);

struct gossip_route {
    uint8_t next_hop[GOSSIP_KEY_SIZE];
    uint32_t hops;
    bool metered; /* some link of the path */
    bool votes;   /* the member */
    uint64_t instance;
    char address[GOSSIP_ADDRESS_MAX];
};

/* False: there is no path, although the member may count as live for a moment longer. */
bool gossip_route(const struct gossip *g, const uint8_t *key, struct gossip_route *out);
size_t gossip_link_count(const struct gossip *g);

#endif
