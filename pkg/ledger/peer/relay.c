/*
 * Relaying: nodes that cannot reach each other connect through a third node, the relay (`hub` in the code).
 * Each node announces to its peers which nodes it reaches, and forwards frames without keeping any state for
 * them. relay_conn.c handles their contents.
 */
#include "peer/peer_internal.h"

#include "base/rand.h"

#define PASSED_MAX (16u << 20) /* bytes of others that wait for one peer */
#define PATIENCE_HEARTBEATS 2  /* for a direct connection, and between attempts */

static bool is_hub(const struct conn *conn)
{
    return conn->state == CONN_UP && conn->reader.tunnels && !conn->relay;
}

/* ---- who reaches whom ---- */

static void tell(struct conn *conn, enum tunnel_type type, const uint8_t *key)
{
    tunnel_send(conn, &(struct tunnel_frame){.type = type, .bytes = key, .len = PEER_KEY_SIZE});
}

static char *find_reached(const struct conn *hub, const uint8_t *key)
{
    for (size_t at = 0; at < hub->reaches.len; at += PEER_KEY_SIZE)
        if (!memcmp(hub->reaches.data + at, key, PEER_KEY_SIZE))
            return hub->reaches.data + at;
    return NULL;
}

/* key NULL: to anybody. */
static void close_through(const struct conn *hub, const uint8_t *key)
{
    for (struct conn *conn = hub->peers->conns; conn; conn = conn->next) {
        if (!conn->relay || conn->relay->hub != hub ||
            (key && memcmp(conn->relay->key, key, PEER_KEY_SIZE) != 0))
            continue;
        conn_close(conn, "the relay through %.100s has closed", contact_label(hub->contact));
        relay_conn_kill(conn);
    }
}

void relay_hub_up(struct conn *hub)
{
    for (struct conn *conn = hub->peers->conns; conn; conn = conn->next) {
        if (conn == hub || !is_hub(conn))
            continue;
        tell(conn, TUNNEL_REACHES, hub->key);
        tell(hub, TUNNEL_REACHES, conn->key);
    }
}

void relay_hub_down(struct conn *hub)
{
    close_through(hub, NULL);
    for (struct conn *conn = hub->peers->conns; conn; conn = conn->next)
        if (is_hub(conn))
            tell(conn, TUNNEL_LOST, hub->key);
}

static void on_reach(struct conn *hub, const struct tunnel_frame *frame)
{
    struct buf *keys = &hub->reaches;
    char *known = find_reached(hub, frame->bytes);
    if (frame->type == TUNNEL_REACHES && !known && keys->len / PEER_KEY_SIZE < CONNS_MAX)
        buf_append(keys, frame->bytes, PEER_KEY_SIZE);
    if (frame->type == TUNNEL_LOST && known) {
        keys->len -= PEER_KEY_SIZE;
        memmove(known, keys->data + keys->len, PEER_KEY_SIZE);
        close_through(hub, frame->bytes);
    }
    net_rearm(hub->peers);
}

/* ---- frames ---- */

static void turn_down(struct conn *conn, const struct tunnel_frame *frame)
{
    enum tunnel_hop back = frame->hop == TUNNEL_TO ? TUNNEL_FROM : TUNNEL_TO;
    if (frame->type != TUNNEL_CLOSE)
        tunnel_offer(conn, &(struct tunnel_frame){TUNNEL_CLOSE, back, frame->key, frame->stream, NULL, 0},
                     PASSED_MAX);
}

static void pass_on(struct conn *from, const struct tunnel_frame *frame)
{
    const struct contact *to = contact_find(from->peers, frame->key);
    struct tunnel_frame passed = *frame;
    passed.hop = TUNNEL_FROM;
    passed.key = from->key;
    if (!to || !to->conn || !is_hub(to->conn) || !tunnel_offer(to->conn, &passed, PASSED_MAX))
        turn_down(from, frame);
}

static void on_passed(struct conn *hub, const struct tunnel_frame *frame)
{
    size_t unproved = 0;
    for (struct conn *conn = hub->peers->conns; conn; conn = conn->next) {
        const struct relay *relay = conn->relay;
        if (!relay || relay->hub != hub)
            continue;
        if (relay->stream == frame->stream && !memcmp(relay->key, frame->key, PEER_KEY_SIZE)) {
            relay_conn_received(conn, frame);
            return;
        }
        unproved += !conn->dialed && conn->state != CONN_UP;
    }
    if (frame->type == TUNNEL_OPEN && unproved < UNPROVED_PER_HOST_MAX && hub->peers->conn_count < CONNS_MAX)
        relay_conn_open(hub->peers, hub, frame->key, frame->stream, false);
    else
        turn_down(hub, frame);
}

void relay_received(struct conn *conn, const struct tunnel_frame *frame)
{
    if (frame->hop == TUNNEL_TO)
        pass_on(conn, frame);
    else if (frame->hop == TUNNEL_FROM)
        on_passed(conn, frame);
    else
        on_reach(conn, frame);
}

/* ---- when to go that way ---- */

/* The nearest; after a failure any, since a hub may promise what it does not keep. NULL: there is none, or a
 * connection is under way. */
static struct conn *choose_hub(const struct peers *peers, const struct contact *contact)
{
    struct conn *best = NULL;
    uint32_t count = 0;
    for (struct conn *conn = peers->conns; conn; conn = conn->next) {
        if (conn->relay && !memcmp(conn->relay->key, contact->key, PEER_KEY_SIZE) && conn->dialed)
            return NULL;
        if (!is_hub(conn) || !find_reached(conn, contact->key))
            continue;
        count++;
        if (!best || (contact->relay_tried ? !rand_below(count)
                                           : conn->contact->round_trip_us < best->contact->round_trip_us))
            best = conn;
    }
    return best;
}

/* The node with the lower key opens it. Returns when to look again. */
static int64_t try_contact(struct peers *peers, struct contact *contact, int64_t now_us)
{
    const char *reason;
    int64_t later_us = now_us + PATIENCE_HEARTBEATS * peers->heartbeat_us;
    bool wanted = !contact->conn && memcmp(peers->self.key, contact->key, PEER_KEY_SIZE) < 0;
    struct conn *hub = wanted ? choose_hub(peers, contact) : NULL;
    contact->relay_tried &= wanted;
    if (!hub) {
        contact->relay_due_us = 0;
        return INT64_MAX;
    }
    if (!contact->relay_due_us) /* one that was no neighbour will hardly be one now */
        contact->relay_due_us = contact->way == PEER_WAY_TUNNEL && !contact->relay_tried
                                    ? now_us + peers->heartbeat_us / 4
                                    : later_us;
    if (now_us < contact->relay_due_us)
        return contact->relay_due_us;
    if (peers->conn_count < CONNS_MAX && !score_refused(&contact->score, now_us) &&
        peers->callbacks.allowed(peers->callbacks.arg, contact->key, &reason)) {
        uint64_t stream;
        rand_bytes(&stream, sizeof(stream));
        contact->relay_tried = true;
        relay_conn_open(peers, hub, contact->key, stream, true);
    }
    return contact->relay_due_us = later_us;
}

void relay_sweep(struct peers *peers)
{
    for (struct conn *conn = peers->conns, *next; conn; conn = next) {
        next = conn->next;
        if (conn->relay && !conn->relay->hub)
            conn_free(conn);
    }
}

int64_t relay_tick(struct peers *peers, int64_t now_us)
{
    int64_t next = INT64_MAX;
    relay_sweep(peers);
    if (overlay_is_enabled(peers))
        return next;
    for (struct contact *contact = peers->contacts; contact; contact = contact->next) {
        int64_t due = try_contact(peers, contact, now_us);
        next = due < next ? due : next;
    }
    return next;
}
