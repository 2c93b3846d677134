/* Connects the overlay's logic (gossip/gossip.h) to connections and users. See overlay.h. */
#include "peer/peer_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/rand.h"

#include <sodium.h>
#include <sys/param.h>

#define UNMARKED_MAX 2 /* peers of a metered server: those that are just joining or leaving */
#define BULK_QUEUED_MAX (1u << 20)
/* How long ago a member may have failed while there is still a path to it, and while it still counts as live.
 */
#define PATH_STALE_HEARTBEATS (SILENT_HEARTBEATS + 1)
#define LIVE_STALE_HEARTBEATS (PATH_STALE_HEARTBEATS + 3)

static struct gossip_time now(void)
{
    return (struct gossip_time){clock_mono_us(), clock_wall_us()};
}

static struct gossip *enter(const struct peers *peers)
{
    pthread_mutex_lock(&peers->overlay->lock);
    return peers->overlay->gossip;
}

static void leave(const struct peers *peers)
{
    pthread_mutex_unlock(&peers->overlay->lock);
}

bool overlay_is_enabled(const struct peers *peers)
{
    return peers->overlay && peers->overlay->enabled;
}

bool overlay_is_needed(const struct peers *peers)
{
    return peers->overlay && peers->overlay->indirect;
}

/* ---- sending ---- */

static bool has_room_for_bulk(struct peers *peers, const uint8_t *key)
{
    peers_lock(peers);
    const struct contact *contact = contact_find(peers, key);
    bool room =
        contact && contact->conn && contact->conn->out.channels[PEER_CHANNEL_NOTES].bytes < BULK_QUEUED_MAX;
    if (room)
        contact->conn->bulk_us = clock_mono_us();
    peers_unlock(peers);
    return room;
}

static void send_on_link(void *peers, const uint8_t *key, enum gossip_priority priority, const void *bytes,
                         size_t len)
{
    if (priority != GOSSIP_BULK)
        peers_queue(peers, key, PEER_CHANNEL_CONSENSUS, bytes, len, priority == GOSSIP_BRIEF);
    else if (has_room_for_bulk(peers, key))
        peers_queue(peers, key, PEER_CHANNEL_NOTES, bytes, len, false);
}

static void send_bare(void *peers, const uint8_t *key, uint8_t channel, const void *bytes, size_t len)
{
    peers_queue(peers, key, channel, bytes, len, false);
}

static struct gossip_payload payload_of(const struct frame *frame)
{
    return (struct gossip_payload){frame->channel, frame->bytes, frame->len};
}

void overlay_broadcast(struct peers *peers, enum gossip_scope scope, const struct frame *frame)
{
    gossip_broadcast(enter(peers), scope, payload_of(frame), now());
    leave(peers);
}

bool overlay_send(struct peers *peers, const uint8_t *key, enum gossip_priority priority,
                  const struct frame *frame)
{
    if (!peers->overlay)
        return false;
    bool sent = gossip_send(enter(peers), key, priority, payload_of(frame));
    leave(peers);
    return sent;
}

void peers_send_voters(struct peers *peers, enum peer_channel channel, const void *bytes, size_t len)
{
    if (overlay_is_needed(peers))
        overlay_broadcast(peers, GOSSIP_VOTERS, &(struct frame){(uint8_t)channel, bytes, len});
    else
        peers_queue(peers, NULL, channel, bytes, len, true);
}

void peers_send_connected(struct peers *peers, enum peer_channel channel, const void *bytes, size_t len)
{
    peers_queue(peers, NULL, channel, bytes, len, false);
}

/* ---- events ---- */

static void set_state(struct peers *peers, struct contact *contact, enum gossip_event_type state)
{
    bool indirect = state == GOSSIP_INDIRECT, was_down = !contact->live;
    if (state == GOSSIP_DOWN && contact->indirect)
        log_info("peer", "lost %s: no path leads to it", contact_label(contact));
    peers_lock(peers);
    peers->overlay->indirect += indirect - contact->indirect;
    contact->indirect = indirect;
    contact->live = state != GOSSIP_DOWN;
    if (was_down || !contact->live)
        contact->since_us = clock_wall_us();
    contact->path.unanswered = 0;
    if (!contact->metered && !meter_path_needs_proof(peers, contact))
        contact->last_in_us =
            MAX(contact->last_in_us, clock_mono_us() - LIVE_STALE_HEARTBEATS * peers->heartbeat_us);
    peers_unlock(peers);
    if (indirect && (was_down || !contact->way))
        overlay_place(peers, contact, false);
}

static void want_routes(struct peers *peers, const struct contact *contact)
{
    for (struct route *route = peers->routes; route; route = route->next)
        route->wanted |= route->contact == contact;
    net_rearm(peers);
}

static void report(const struct peers_callbacks *users, const struct gossip_event *event)
{
    if (event->type == GOSSIP_DOWN)
        users->down(users->arg, event->key);
    else if (event->type == GOSSIP_DIRECT)
        users->up(users->arg, event->key);
    else if (event->type == GOSSIP_INDIRECT)
        users->indirect(users->arg, event->key);
}

static void apply(struct peers *peers, struct contact *contact, enum gossip_event_type type)
{
    if (type == GOSSIP_DIAL)
        want_routes(peers, contact);
    else if (type == GOSSIP_NEAR)
        overlay_place(peers, contact, true);
    else if (type != GOSSIP_CLOSE)
        set_state(peers, contact, type);
    else if (contact->conn)
        conn_refuse(contact->conn, REFUSAL_DUPLICATE, "the overlay does not need this connection");
}

static bool next_event(const struct peers *peers, struct gossip_event *event)
{
    bool found = gossip_next_event(enter(peers), event);
    leave(peers);
    return found;
}

/* An event may close a connection, which adds more of them. */
static void dispatch(struct peers *peers)
{
    if (peers->overlay->dispatching)
        return;
    peers->overlay->dispatching = true;
    for (struct gossip_event event; next_event(peers, &event);) {
        struct contact *contact =
            event.type == GOSSIP_DOWN ? contact_find(peers, event.key) : contact_get(peers, event.key, NULL);
        if (contact)
            apply(peers, contact, event.type);
        report(&peers->callbacks, &event);
    }
    peers->overlay->dispatching = false;
}

/* ---- connections ---- */

static bool is_link(const struct conn *conn)
{
    return conn->state == CONN_UP && !conn_is_routed(conn);
}

void overlay_conn_up(struct conn *conn)
{
    struct peers *peers = conn->peers;
    if (!peers->overlay) {
        peers->callbacks.up(peers->callbacks.arg, conn->key);
    } else if (!conn_is_routed(conn)) {
        gossip_link_up(enter(peers), conn->key, conn->instance, now());
        leave(peers);
        dispatch(peers);
    }
}

void overlay_conn_down(struct conn *conn)
{
    struct peers *peers = conn->peers;
    if (!peers->overlay) {
        peers->callbacks.down(peers->callbacks.arg, conn->key);
    } else if (!conn_is_routed(conn)) {
        for (struct route *route = peers->routes; route; route = route->next)
            route->wanted &= route->contact != conn->contact;
        gossip_link_down(enter(peers), conn->key, now());
        leave(peers);
        dispatch(peers);
    }
}

/* A server behind NAT may be able to reach only those through which it has joined. */
bool overlay_allows_dial(const struct peers *peers, const struct route *route, int64_t now_us)
{
    if (!overlay_is_enabled(peers) || route->wanted)
        return true;
    return route->sources & ROUTE_HINT && !peers->overlay->indirect &&
           now_us - peers->overlay->started_us > peers->heartbeat_us;
}

void overlay_sighted(struct peers *peers, const struct contact *contact)
{
    if (!overlay_is_enabled(peers))
        return;
    gossip_sighted(enter(peers), contact->key, now());
    leave(peers);
    dispatch(peers);
}

void overlay_demand(struct peers *peers, const uint8_t *key)
{
    if (!overlay_is_enabled(peers))
        return;
    struct gossip *g = enter(peers);
    int64_t due_us = gossip_due_us(g);
    gossip_demand(g, key, now());
    bool earlier = gossip_due_us(g) < due_us;
    leave(peers);
    if (earlier)
        peers_wake(peers);
}

bool overlay_route(struct peers *peers, const uint8_t *key, struct gossip_route *out)
{
    if (!peers->overlay)
        return false;
    bool found = gossip_route(enter(peers), key, out);
    leave(peers);
    return found;
}

int64_t overlay_heard_us(struct peers *peers, const uint8_t *key)
{
    struct gossip_route route;
    bool found = overlay_route(peers, key, &route);
    if (meter_path_update(peers, key, found ? &route : NULL))
        return 0;
    if (!found)
        return clock_mono_us() - LIVE_STALE_HEARTBEATS * peers->heartbeat_us;
    peers_lock(peers);
    const struct contact *hop = contact_find(peers, route.next_hop);
    int64_t heard_us = hop ? hop->last_in_us : 0;
    peers_unlock(peers);
    return heard_us - PATH_STALE_HEARTBEATS * peers->heartbeat_us;
}

/* ---- receiving ---- */

static void deliver(struct peers *peers, const struct gossip_delivery *delivery)
{
    struct contact *from = contact_find(peers, delivery->origin);
    struct frame frame = {delivery->payload.channel, delivery->payload.bytes, delivery->payload.len};
    if (!from || score_refused(&from->score, clock_mono_us()) || meter_path_received(peers, from, &frame))
        return;
    peers_flush(peers); /* the next hop does not wait for this node's disk */
    if (frame.channel == PEER_CHANNEL_CONSENSUS || frame.channel == PEER_CHANNEL_SYNC)
        peers->callbacks.frame(peers->callbacks.arg, from->key, frame.channel, frame.bytes, frame.len);
    else if (frame.len <= FRAME_CONTROL_MAX && frame.channel == PEER_CHANNEL_NOTES)
        peers_deliver_note(peers, from->key, &frame);
    else if (frame.len <= FRAME_CONTROL_MAX)
        overlay_tunnel_received(peers, from, &frame);
}

void overlay_received(struct conn *conn, const struct frame *frame)
{
    struct peers *peers = conn->peers;
    struct gossip_delivery delivery;
    struct gossip *g = enter(peers);
    int64_t due_us = gossip_due_us(g);
    enum gossip_verdict verdict = gossip_receive(g, conn->key, frame->bytes, frame->len, now(), &delivery);
    bool earlier = gossip_due_us(g) < due_us;
    leave(peers);
    if (verdict == GOSSIP_INVALID)
        conn_fault(conn, "a frame of the overlay is malformed or forged");
    else if (verdict == GOSSIP_DELIVER)
        deliver(peers, &delivery);
    buf_free(&delivery.decrypted);
    dispatch(peers);
    if (earlier)
        net_rearm(peers);
}

/* ---- time ---- */

static uint8_t flags_of(const struct conn *conn)
{
    bool near = conn->near && conn->contact->way == PEER_WAY_DIRECT;
    return (near ? GOSSIP_LINK_NEAR : 0) | (conn->relay ? GOSSIP_LINK_RELAYED : 0) |
           (conn->meter.on ? GOSSIP_LINK_METERED : 0);
}

void peers_set_self_metered(struct peers *peers, bool metered)
{
    peers->meter.self = metered;
}

/* A server whose mark is "zone" may still have many unmetered links. */
static bool has_few_unmarked(const struct peers *peers)
{
    size_t marked = 0;
    for (const struct contact *contact = peers->contacts; contact; contact = contact->next)
        marked += contact->metered;
    return marked + UNMARKED_MAX >= peers->contact_count && marked > UNMARKED_MAX;
}

int64_t overlay_tick(struct peers *peers, int64_t now_us)
{
    if (!peers->overlay)
        return INT64_MAX;
    struct gossip *g = enter(peers);
    for (const struct conn *conn = peers->conns; conn; conn = conn->next)
        if (is_link(conn))
            gossip_link_set_flags(g, conn->key, flags_of(conn));
    gossip_set_metered(g, peers->meter.self && has_few_unmarked(peers));
    for (const struct contact *contact = peers->contacts; contact; contact = contact->next)
        gossip_set_banned(g, contact->key, score_refused(&contact->score, now_us));
    gossip_tick(g, now());
    int64_t due_us = gossip_due_us(g);
    leave(peers);
    dispatch(peers);
    peers_flush(peers);
    int64_t tunnel_us = overlay_tunnel_tick(peers, now_us);
    return MIN(due_us, tunnel_us);
}

/* ---- lifecycle ---- */

static void start(struct peers *peers)
{
    struct gossip_options options = {.instance = peers->instance,
                                     .address = peers->node_address,
                                     .heartbeat_us = peers->heartbeat_us,
                                     .ops = {peers, send_on_link, send_bare}};
    memcpy(options.chain_id, peers->chain_id, sizeof(options.chain_id));
    memcpy(options.secret_key, peers->secret_key, sizeof(options.secret_key));
    rand_bytes(options.seed, sizeof(options.seed));
    struct overlay *overlay = mem_zalloc(sizeof(*overlay));
    pthread_mutex_init(&overlay->lock, NULL);
    overlay->gossip = gossip_new(&options, now());
    overlay->started_us = clock_mono_us();
    sodium_memzero(&options, sizeof(options));
    for (const struct conn *conn = peers->conns; conn; conn = conn->next) {
        if (!is_link(conn))
            continue;
        gossip_link_up(overlay->gossip, conn->key, conn->instance, now());
        conn->contact->live = true;
    }
    while (gossip_next_event(overlay->gossip, &(struct gossip_event){0}))
        continue; /* the users know of these connections */
    peers->overlay = overlay;
}

void overlay_configure(struct peers *peers, const struct buf *members, bool enabled)
{
    if (!peers->overlay && !enabled)
        return;
    if (!peers->overlay)
        start(peers);
    if (atomic_exchange(&peers->overlay->enabled, enabled) != enabled)
        log_info("peer", "%s", enabled ? "using the gossip overlay" : "returning to a full mesh");
    gossip_set_members(enter(peers), (const void *)members->data, members->len / sizeof(struct gossip_member),
                       !enabled);
    leave(peers);
    net_rearm(peers);
}

void peers_set_overlay(struct peers *peers, const struct gossip_member *members, size_t count, bool enabled)
{
    struct command *command = mem_zalloc(sizeof(*command));
    command->type = enabled ? COMMAND_OVERLAY : COMMAND_MESH;
    buf_append(&command->members, members, count * sizeof(*members));
    peers_command(peers, command);
}

void overlay_free(struct peers *peers)
{
    struct overlay *overlay = peers->overlay;
    if (!overlay)
        return;
    overlay_tunnel_free(overlay);
    gossip_free(overlay->gossip);
    pthread_mutex_destroy(&overlay->lock);
    free(overlay);
}
