/*
 * The tunnel to members that have no connection to this node. Traffic asks for a connection. Until there is
 * one, packets are routed through the overlay. Streams wait for it, and if neither end can dial the other,
 * they get a connection whose TLS records are routed through the overlay.
 */
#include "peer/peer_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/neighbour.h"
#include "base/rand.h"

#include <sys/param.h>
#include <unistd.h>

#define WAITING_MAX 512
#define ROUTED_PER_MEMBER_MAX 4 /* one from each end, and those that they replace */
#define WAIT_HEARTBEATS 20
#define ROUTED_IDLE_HEARTBEATS 60

struct waiting_stream {
    struct waiting_stream *next;
    uint8_t key[PEER_KEY_SIZE];
    int fd;
    int64_t route_us, deadline_us;
};

/* A copy of what other threads need of a contact. */
struct target {
    uint8_t key[PEER_KEY_SIZE];
    bool indirect;
    enum peer_way way;
};

static bool find_target(struct peers *peers, const char *node, struct target *out)
{
    if (!peers->overlay)
        return false;
    peers_lock(peers);
    const struct contact *contact = peers->contacts;
    while (contact && !((contact->conn || contact->indirect) && !strcmp(contact->name, node)))
        contact = contact->next;
    if (contact) {
        *out = (struct target){.indirect = contact->indirect, .way = contact->way};
        memcpy(out->key, contact->key, PEER_KEY_SIZE);
    }
    peers_unlock(peers);
    return contact != NULL;
}

/* ---- ways ---- */

static void set_way(struct peers *peers, struct contact *contact, enum peer_way way)
{
    peers->overlay->ways_changed |= contact->way != way;
    contact->unplaced_us = 0;
    peers_lock(peers);
    contact->way = way;
    peers_unlock(peers);
}

/* Sites behind NAT often have the same private subnet, so an address alone does not show that a member is
 * near. In doubt the tunnel is used, and the connection that its first packet asks for decides. */
void overlay_place(struct peers *peers, struct contact *contact, bool near)
{
    struct gossip_route route;
    if (contact->conn || !overlay_route(peers, contact->key, &route))
        return;
    bool tunnels = peers->node_address && *route.address;
    if (tunnels && !neighbour_at(route.address))
        set_way(peers, contact, PEER_WAY_TUNNEL);
    else if (!tunnels || near)
        set_way(peers, contact, PEER_WAY_DIRECT);
    else
        contact->unplaced_us = clock_mono_us() + peers->heartbeat_us;
}

static int64_t ways_tick(struct peers *peers, int64_t now_us)
{
    int64_t next_us = INT64_MAX;
    for (struct contact *contact = peers->contacts; contact; contact = contact->next) {
        if (!contact->unplaced_us || !contact->indirect)
            contact->unplaced_us = 0;
        else if (contact->unplaced_us > now_us)
            next_us = MIN(next_us, contact->unplaced_us);
        else
            set_way(peers, contact, PEER_WAY_TUNNEL);
    }
    if (peers->overlay->ways_changed)
        tunnel_tell_ways(peers);
    peers->overlay->ways_changed = false;
    return next_us;
}

/* ---- packets ---- */

bool overlay_send_packet(struct peers *peers, const char *node, const void *bytes, size_t len)
{
    struct target target;
    if (!find_target(peers, node, &target))
        return false;
    overlay_demand(peers, target.key);
    return target.indirect &&
           overlay_send(peers, target.key, GOSSIP_BULK, &(struct frame){CHANNEL_PACKETS, bytes, len});
}

/* ---- routed connections ---- */

/* stream NULL: any. */
static struct conn *find_routed(const struct peers *peers, const uint8_t *key, const uint64_t *stream)
{
    for (struct conn *conn = peers->conns; conn; conn = conn->next)
        if (conn_is_routed(conn) && conn->relay->hub && !memcmp(conn->relay->key, key, PEER_KEY_SIZE) &&
            (!stream || conn->relay->stream == *stream))
            return conn;
    return NULL;
}

static bool has_room(const struct peers *peers)
{
    return peers->conn_count < CONNS_MAX - UNPROVED_PER_HOST_MAX; /* the rest is for links */
}

static bool has_room_for(const struct peers *peers, const uint8_t *key)
{
    size_t count = 0;
    for (const struct conn *conn = peers->conns; conn; conn = conn->next)
        count += conn_is_routed(conn) && !memcmp(conn->relay->key, key, PEER_KEY_SIZE);
    return count < ROUTED_PER_MEMBER_MAX && has_room(peers);
}

void overlay_send_tunnel_frame(struct peers *peers, const struct tunnel_frame *frame)
{
    buf_auto struct buf bytes = BUF_INIT;
    struct tunnel_frame sent = *frame;
    sent.hop = TUNNEL_HERE;
    tunnel_frame_encode(&bytes, &sent);
    overlay_send(peers, frame->key, GOSSIP_BULK,
                 &(struct frame){CHANNEL_RELAY, (const uint8_t *)bytes.data, bytes.len});
}

void overlay_tunnel_received(struct peers *peers, const struct contact *from, const struct frame *frame)
{
    struct tunnel_frame inner;
    if (frame->channel == CHANNEL_PACKETS)
        tunnel_deliver_packet(peers, from, frame);
    if (frame->channel != CHANNEL_RELAY || !tunnel_frame_decode(&inner, frame->bytes, frame->len))
        return;
    struct conn *conn = find_routed(peers, from->key, &inner.stream);
    if (conn)
        relay_conn_received(conn, &inner);
    else if (inner.type == TUNNEL_OPEN && has_room_for(peers, from->key))
        relay_conn_open(peers, NULL, from->key, inner.stream, false);
}

/* ---- streams ---- */

bool overlay_tunnels_to(struct peers *peers, const char *node)
{
    struct target target;
    return find_target(peers, node, &target) && target.indirect && target.way == PEER_WAY_TUNNEL;
}

void overlay_await_stream(struct peers *peers, const char *node, int fd)
{
    struct target target;
    size_t count = 0;
    for (const struct waiting_stream *w = peers->overlay ? peers->overlay->waiting : NULL; w; w = w->next)
        count++;
    if (count == WAITING_MAX || !find_target(peers, node, &target)) {
        close(fd);
        return;
    }
    int64_t now_us = clock_mono_us();
    struct waiting_stream w = {.next = peers->overlay->waiting,
                               .fd = fd,
                               .route_us = now_us + peers->heartbeat_us,
                               .deadline_us = now_us + WAIT_HEARTBEATS * peers->heartbeat_us};
    memcpy(w.key, target.key, PEER_KEY_SIZE);
    peers->overlay->waiting = mem_dup(&w, sizeof(w));
    overlay_demand(peers, w.key);
}

/* A direct connection would replace a routed one, and end its streams. */
static bool is_connecting(const struct peers *peers, const struct contact *contact)
{
    for (const struct conn *conn = peers->conns; conn; conn = conn->next)
        if (conn->state < CONN_UP && conn->reached && conn->route && conn->route->contact == contact)
            return true;
    return find_routed(peers, contact->key, NULL);
}

/* False: it has been opened or closed. */
static bool keep_waiting(struct peers *peers, struct waiting_stream *w, int64_t now_us)
{
    const struct contact *contact = contact_find(peers, w->key);
    if (contact && contact->conn && contact->conn->reader.tunnels) {
        stream_open_on(contact->conn, w->fd);
        return false;
    }
    if (!contact || !contact->indirect || now_us >= w->deadline_us) {
        close(w->fd);
        return false;
    }
    if (now_us < w->route_us)
        return true;
    w->route_us = now_us + peers->heartbeat_us;
    uint64_t stream;
    rand_bytes(&stream, sizeof(stream));
    if (!is_connecting(peers, contact) && has_room(peers))
        relay_conn_open(peers, NULL, w->key, stream, true);
    return true;
}

/* Keeps the connections that carry streams, and closes routed ones that do not. */
static void conns_tick(struct peers *peers, int64_t now_us)
{
    int64_t idle_us = has_room(peers) && overlay_is_enabled(peers)
                          ? ROUTED_IDLE_HEARTBEATS * peers->heartbeat_us
                          : peers->heartbeat_us;
    for (struct conn *conn = peers->conns; conn; conn = conn->next) {
        if (conn->state != CONN_UP)
            continue;
        if (conn->streams && !conn->relay)
            overlay_demand(peers, conn->key);
        else if (!conn->streams && conn_is_routed(conn) &&
                 now_us - MAX(conn->up_us, conn->relay->used_us) > idle_us)
            conn_refuse(conn, REFUSAL_DUPLICATE, "it is idle");
    }
}

int64_t overlay_tunnel_tick(struct peers *peers, int64_t now_us)
{
    int64_t next_us = ways_tick(peers, now_us);
    for (struct waiting_stream **at = &peers->overlay->waiting, *w; (w = *at);) {
        if (keep_waiting(peers, w, now_us)) {
            next_us = MIN(next_us, w->route_us);
            at = &w->next;
        } else {
            *at = w->next;
            free(w);
        }
    }
    conns_tick(peers, now_us);
    return next_us;
}

void overlay_tunnel_free(struct overlay *overlay)
{
    for (struct waiting_stream *w; (w = overlay->waiting); free(w)) {
        overlay->waiting = w->next;
        close(w->fd);
    }
}
