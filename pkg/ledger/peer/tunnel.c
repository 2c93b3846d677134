/*
 * See tunnel.h. Determines whether two nodes are on the same subnet, and forwards packets. Each node sends
 * the other its addresses (TUNNEL_PLACE) and gets a verdict. They count as on the same subnet only if both
 * verdicts say so, so both use the same path.
 */
#include "peer/peer_internal.h"

#include "base/clock.h"
#include "base/ip.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/neighbour.h"
#include "chain/wire.h"

#include <sys/socket.h>

#define PACKETS_MAX (256u << 10) /* bytes that wait for one peer */
#define BULK_LEAST 1000

/* With the lock. */
static bool push(struct conn *conn, enum tunnel_channel channel, const void *bytes, size_t len)
{
    struct parcel *parcel = parcel_make((uint8_t)channel, bytes, len);
    bool taken = !conn->overflowed && outgoing_push(&conn->out, parcel);
    parcel_release(parcel);
    if (len >= BULK_LEAST)
        conn->bulk_us = clock_mono_us();
    return taken;
}

bool tunnel_offer(struct conn *conn, const struct tunnel_frame *frame, size_t waiting_max)
{
    buf_auto struct buf bytes = BUF_INIT;
    enum tunnel_channel channel =
        frame->hop == TUNNEL_HERE && frame->type >= TUNNEL_OPEN ? CHANNEL_STREAMS : CHANNEL_RELAY;
    if (conn->state != CONN_UP)
        return false;
    tunnel_frame_encode(&bytes, frame);
    peers_lock(conn->peers);
    bool taken =
        conn->out.channels[channel].bytes < waiting_max && push(conn, channel, bytes.data, bytes.len);
    peers_unlock(conn->peers);
    net_want_write(conn);
    return taken;
}

void tunnel_send(struct conn *conn, const struct tunnel_frame *frame)
{
    if (conn->state != CONN_UP || tunnel_offer(conn, frame, SIZE_MAX))
        return;
    peers_lock(conn->peers);
    conn->overflowed = true;
    peers_unlock(conn->peers);
    peers_wake(conn->peers);
}

/* ---- neighbours or not ---- */

void tunnel_tell_ways(struct peers *peers)
{
    pthread_mutex_lock(&peers->listener_lock);
    if (peers->listener.ways_changed)
        peers->listener.ways_changed(peers->listener.arg);
    pthread_mutex_unlock(&peers->listener_lock);
}

static void set_way(struct conn *conn, enum peer_way way)
{
    if (conn->peers->overlay) /* it publishes the verdict */
        net_rearm(conn->peers);
    if (conn->contact->way == way)
        return;
    if (way == PEER_WAY_TUNNEL)
        log_info("peer", "%s is not on the same subnet: its pods and its API are reached through the tunnel",
                 contact_label(conn->contact));
    peers_lock(conn->peers);
    conn->contact->way = way;
    peers_unlock(conn->peers);
    tunnel_tell_ways(conn->peers);
}

static void tell_place(struct conn *conn)
{
    buf_auto struct buf place = BUF_INIT;
    char host[RESOLVE_TEXT_MAX];
    net_own_end(conn->fd, host);
    wire_put_string(&place, conn->peers->node_address);
    wire_put_string(&place, host);
    tunnel_send(conn, &(struct tunnel_frame){
                          .type = TUNNEL_PLACE, .bytes = (const uint8_t *)place.data, .len = place.len});
}

/* Networks behind two routers often have the same numbers: an address that looks like a neighbour's is none
 * when the connection comes from afar, and translated. */
static void on_place(struct conn *conn, const struct tunnel_frame *frame)
{
    struct wire_reader in = wire_reader(frame->bytes, frame->len);
    const char *node = wire_get_string(&in, IP_TEXT_MAX);
    const char *end = wire_get_string(&in, RESOLVE_TEXT_MAX);
    mem_auto char *seen = mem_strndup(conn->remote + (conn->remote[0] == '['), conn->remote_host_len);
    conn->near = neighbour_at(node) && (!strcmp(seen, end) || neighbour_at(seen));
    tunnel_send(conn,
                &(struct tunnel_frame){.type = TUNNEL_VERDICT, .bytes = &(uint8_t){conn->near}, .len = 1});
}

void tunnel_up(struct conn *conn)
{
    if (!conn->reader.tunnels) {
        set_way(conn, PEER_WAY_DIRECT);
    } else if (conn->relay) {
        set_way(conn, PEER_WAY_TUNNEL);
    } else {
        tell_place(conn);
        relay_hub_up(conn);
    }
}

void tunnel_down(struct conn *conn)
{
    streams_end(conn);
    if (conn->reader.tunnels && !conn->relay)
        relay_hub_down(conn);
}

/* ---- what comes ---- */

void tunnel_deliver_packet(struct peers *peers, const struct contact *from, const struct frame *frame)
{
    overlay_demand(peers, from->key);
    pthread_mutex_lock(&peers->listener_lock);
    if (peers->listener.packet)
        peers->listener.packet(peers->listener.arg, from->name, frame->bytes, frame->len);
    pthread_mutex_unlock(&peers->listener_lock);
}

void tunnel_received(struct conn *conn, const struct frame *outer)
{
    struct tunnel_frame frame;
    if (outer->channel == CHANNEL_PACKETS)
        tunnel_deliver_packet(conn->peers, conn->contact, outer);
    else if (!tunnel_frame_decode(&frame, outer->bytes, outer->len))
        conn_fault(conn, "a frame of the tunnel is malformed");
    else if (frame.hop == TUNNEL_HERE && frame.type >= TUNNEL_OPEN)
        stream_received(conn, &frame);
    else if (conn->relay)
        conn_fault(conn, "unexpected frame in the tunnel");
    else if (frame.type == TUNNEL_PLACE)
        on_place(conn, &frame);
    else if (frame.type == TUNNEL_VERDICT)
        set_way(conn, conn->near && *frame.bytes ? PEER_WAY_DIRECT : PEER_WAY_TUNNEL);
    else
        relay_received(conn, &frame);
}

/* ---- other threads ---- */

struct conn *tunnel_to(const struct peers *peers, const char *node)
{
    for (const struct contact *contact = peers->contacts; contact; contact = contact->next)
        if (contact->conn && contact->way == PEER_WAY_TUNNEL && contact->conn->reader.tunnels &&
            !strcmp(contact->name, node))
            return contact->conn;
    return NULL;
}

/* Packets of agents are relayed between nodes on one subnet too. */
static struct conn *packet_conn(const struct peers *peers, const char *node)
{
    for (const struct contact *contact = peers->contacts; contact; contact = contact->next)
        if (contact->conn && contact->conn->reader.tunnels && !strcmp(contact->name, node))
            return contact->conn;
    return NULL;
}

void tunnel_listen(struct peers *peers, const struct tunnel_listener *listener)
{
    pthread_mutex_lock(&peers->listener_lock);
    peers->listener = listener ? *listener : (struct tunnel_listener){0};
    pthread_mutex_unlock(&peers->listener_lock);
}

void tunnel_send_packet(struct peers *peers, const char *node, const void *bytes, size_t len)
{
    if (overlay_send_packet(peers, node, bytes, len))
        return;
    peers_lock(peers);
    struct conn *conn = packet_conn(peers, node);
    bool taken = conn && len <= FRAME_CONTROL_MAX &&
                 conn->out.channels[CHANNEL_PACKETS].bytes < PACKETS_MAX &&
                 push(conn, CHANNEL_PACKETS, bytes, len);
    peers_unlock(peers);
    if (taken)
        peers_wake(peers);
}

int tunnel_connect(struct peers *peers, const char *node)
{
    int pair[2];
    peers_lock(peers);
    bool there = tunnel_to(peers, node) != NULL;
    peers_unlock(peers);
    there = there || overlay_tunnels_to(peers, node);
    if (!there || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair))
        return -1;
    struct command *command = mem_zalloc(sizeof(*command));
    command->type = COMMAND_STREAM;
    command->fd = pair[1];
    snprintf(command->node.name, sizeof(command->node.name), "%s", node);
    peers_command(peers, command);
    return pair[0];
}
