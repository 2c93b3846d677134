/*
 * End-to-end probes of members that the overlay reaches. A metered link can have failed long before the path
 * disappears, and a slow or lying relay can hold back the news of any failure. See meter_internal.h.
 *
 *   PING, PONG  u8 type | u64 the prober's monotonic clock when it sent the ping
 */
#include "peer/peer_internal.h"

#include "base/clock.h"
#include "chain/wire.h"

#include <sys/param.h>

#define NOTE_SIZE 9
#define PROOF_HEARTBEATS 10
#define UNANSWERED_DIAL 2 /* after so many probes, a connection is tried instead */
#define UNANSWERED_ALERT 15

enum { NOTE_PING = 0xe0, NOTE_PONG = 0xe1 };

/* It travels on the consensus channel, and so puts each link of the path in use. */
static void send_note(struct peers *peers, const uint8_t *key, uint8_t type, int64_t pinged_us)
{
    uint8_t note[NOTE_SIZE] = {type};
    wire_store_u64(note + 1, (uint64_t)pinged_us);
    overlay_send(peers, key, GOSSIP_NORMAL, &(struct frame){PEER_CHANNEL_NOTES, note, sizeof(note)});
}

void peers_require_proof(struct peers *peers)
{
    if (peers->overlay)
        peers->overlay->proof_until_us = clock_mono_us() + PROOF_HEARTBEATS * peers->heartbeat_us;
}

bool meter_path_needs_proof(const struct peers *peers, const struct contact *contact)
{
    return contact->path.metered || clock_mono_us() < peers->overlay->proof_until_us;
}

bool meter_path_is_unresponsive(const struct peers *peers, const struct contact *contact)
{
    return contact->path.unanswered > UNANSWERED_ALERT && contact->path.votes &&
           meter_path_needs_proof(peers, contact);
}

bool meter_path_update(struct peers *peers, const uint8_t *key, const struct gossip_route *route)
{
    peers_lock(peers);
    struct contact *contact = contact_find(peers, key);
    if (contact && route) {
        contact->path.metered = route->metered;
        contact->path.votes = route->votes;
    }
    bool needs_proof = contact && (meter_path_needs_proof(peers, contact) || (!route && contact->metered));
    peers_unlock(peers);
    return needs_proof;
}

bool meter_path_received(struct peers *peers, struct contact *from, const struct frame *frame)
{
    uint8_t note = frame->channel == PEER_CHANNEL_NOTES && frame->len == NOTE_SIZE ? *frame->bytes : 0;
    int64_t pinged_us = note ? (int64_t)wire_load_u64(frame->bytes + 1) : 0;
    peers_lock(peers);
    if (note == NOTE_PONG || from->path.metered) { /* there any message counts, to save probes */
        int64_t heard_us = note == NOTE_PONG ? MIN(pinged_us, from->path.pinged_us) : clock_mono_us();
        from->last_in_us = MAX(from->last_in_us, heard_us);
        from->path.unanswered = 0;
    }
    peers_unlock(peers);
    if (note == NOTE_PING)
        send_note(peers, from->key, NOTE_PONG, pinged_us);
    return note == NOTE_PING || note == NOTE_PONG;
}

bool meter_path_probe(struct peers *peers, int64_t idle_us)
{
    buf_auto struct buf keys = BUF_INIT, silent = BUF_INIT;
    int64_t now_us = clock_mono_us();
    bool any = false;
    if (!overlay_is_needed(peers))
        return false;
    peers_lock(peers);
    for (struct contact *contact = peers->contacts; contact; contact = contact->next) {
        struct meter_path *path = &contact->path;
        if (!contact->indirect || !path->votes || !meter_path_needs_proof(peers, contact) ||
            now_us - contact->last_in_us < idle_us)
            continue;
        any = true;
        if (now_us - path->pinged_us < (path->metered ? SILENT_HEARTBEATS : 1) * peers->heartbeat_us)
            continue;
        path->pinged_us = now_us;
        buf_append(&keys, contact->key, PEER_KEY_SIZE);
        if (path->unanswered++ >= UNANSWERED_DIAL && !path->metered)
            buf_append(&silent, contact->key, PEER_KEY_SIZE);
    }
    peers_unlock(peers);
    for (size_t at = 0; at < keys.len; at += PEER_KEY_SIZE)
        send_note(peers, (const uint8_t *)keys.data + at, NOTE_PING, now_us);
    for (size_t at = 0; at < silent.len; at += PEER_KEY_SIZE)
        overlay_demand(peers, (const uint8_t *)silent.data + at);
    return any;
}
