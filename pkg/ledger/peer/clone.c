/*
 * Distinguishes a cloned node from a restarted one. Both look like a second instance of a connected key. The
 * connected instance is sent a heartbeat. After a restart, the connection is then reset or times out, and the
 * next attempt is admitted. If the heartbeat is answered, and the second instance connects again after that,
 * both are running.
 */
#include "peer/clone.h"

#include "base/clock.h"
#include "peer/peer_internal.h"

static void probe(struct conn *established, uint64_t instance)
{
    session_heartbeat(established, CONTROL_HEARTBEAT);
    established->probe = (struct probe){.instance = instance, .sent_us = established->last_stamp_us};
    established->meter.probe_due = true;
}

void clone_note_stamp(struct conn *conn, const struct control_stamp *stamp)
{
    struct probe *probe = &conn->probe;
    if (probe->sent_us && !probe->answered_us && stamp->echo &&
        (int32_t)(stamp->echo - (uint32_t)probe->sent_us) >= 0)
        probe->answered_us = clock_mono_us();
}

bool clone_refused(struct conn *conn)
{
    struct contact *contact = conn->contact;
    struct conn *established = contact->conn;
    struct gossip_route route;
    /* Only the peers of the other instance can probe it. */
    if (!established && overlay_route(conn->peers, conn->key, &route) && route.instance != conn->instance) {
        conn_refuse(conn, REFUSAL_DUPLICATE, PEER_CLONE_SUSPECTED);
        return true;
    }
    if (!established || established->instance == conn->instance)
        return false;
    if (!established->probe.sent_us || established->probe.instance != conn->instance)
        probe(established, conn->instance);
    if (!established->probe.answered_us || conn->created_us < established->probe.answered_us) {
        conn_refuse(conn, REFUSAL_DUPLICATE, PEER_CLONE_SUSPECTED);
        return true;
    }
    peers_lock(conn->peers);
    contact->clone_seen_us = clock_mono_us();
    memcpy(contact->clone_address, conn->remote, sizeof(contact->clone_address));
    peers_unlock(conn->peers);
    conn_refuse(conn, REFUSAL_FORBIDDEN, PEER_CLONE_PROVED "%.80s", conn->peers->api.port,
                established->remote);
    return true;
}
