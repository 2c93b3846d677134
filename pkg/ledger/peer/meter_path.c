/*
 * Members that the overlay reaches across a metered link. That link can have failed long before the path
 * disappears, so only a message from such a member shows that it is reachable. See meter_internal.h.
 */
#include "peer/peer_internal.h"

#include "base/clock.h"

enum { NOTE_PING = 0xe0, NOTE_PONG = 0xe1 };

/* It travels on the consensus channel, and so puts each link of the path in use. */
static void send_note(struct peers *peers, const uint8_t *key, uint8_t note)
{
    overlay_send(peers, key, GOSSIP_NORMAL, &(struct frame){PEER_CHANNEL_NOTES, &note, 1});
}

bool meter_path_update(struct peers *peers, const uint8_t *key, const struct gossip_route *route)
{
    peers_lock(peers);
    struct contact *contact = contact_find(peers, key);
    if (contact && route)
        contact->path = (struct meter_path){route->metered, route->votes, contact->path.pinged_us};
    bool metered = contact && (contact->path.metered || (!route && contact->metered));
    peers_unlock(peers);
    return metered;
}

bool meter_path_received(struct peers *peers, struct contact *from, const struct frame *frame)
{
    peers_lock(peers);
    if (from->path.metered)
        from->last_in_us = clock_mono_us();
    peers_unlock(peers);
    uint8_t note = frame->channel == PEER_CHANNEL_NOTES && frame->len == 1 ? *frame->bytes : 0;
    if (note == NOTE_PING)
        send_note(peers, from->key, NOTE_PONG);
    return note == NOTE_PING || note == NOTE_PONG;
}

bool meter_path_probe(struct peers *peers, int64_t idle_us)
{
    buf_auto struct buf keys = BUF_INIT;
    int64_t now_us = clock_mono_us();
    bool any = false;
    if (!overlay_is_needed(peers))
        return false;
    peers_lock(peers);
    for (struct contact *contact = peers->contacts; contact; contact = contact->next) {
        struct meter_path *path = &contact->path;
        if (!contact->indirect || !path->metered || !path->votes || now_us - contact->last_in_us < idle_us)
            continue;
        any = true;
        if (now_us - path->pinged_us < SILENT_HEARTBEATS * peers->heartbeat_us)
            continue;
        path->pinged_us = now_us;
        buf_append(&keys, contact->key, PEER_KEY_SIZE);
    }
    peers_unlock(peers);
    for (size_t at = 0; at < keys.len; at += PEER_KEY_SIZE)
        send_note(peers, (const uint8_t *)keys.data + at, NOTE_PING);
    return any;
}
