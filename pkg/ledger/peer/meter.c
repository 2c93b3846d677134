/* See meter.h and meter_internal.h. */
#include "peer/peer_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "peer/meter_plan.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#define NOTSENT_LOWAT 8192
#define RARE_FACTOR 5 /* for attempts that cost a handshake, or that nobody waits for */

/* The end of the nonce of a node that supports metered connections. */
static const char offer[] = "meter/1";
#define OFFER_AT (CONTROL_NONCE_SIZE - sizeof(offer))

/* ---- negotiation ---- */

void meter_offer(struct control *hello)
{
    memcpy(hello->nonce + OFFER_AT, offer, sizeof(offer));
}

bool meter_is_offered(const struct control *hello)
{
    return !memcmp(hello->nonce + OFFER_AT, offer, sizeof(offer));
}

/* With the lock. */
static bool is_marked(const struct peers *peers, const uint8_t key[PEER_KEY_SIZE])
{
    for (size_t at = 0; at < peers->meter.keys.len; at += PEER_KEY_SIZE)
        if (!memcmp(peers->meter.keys.data + at, key, PEER_KEY_SIZE))
            return true;
    return false;
}

/* TCP's keepalive would cost more than the heartbeats. */
static void tune_socket(const struct conn *conn)
{
    int off = 0, lowat = NOTSENT_LOWAT;
    if (!conn->meter.on) {
        net_tune(conn->peers, conn->fd);
        return;
    }
    setsockopt(conn->fd, SOL_SOCKET, SO_KEEPALIVE, &off, sizeof(off));
    setsockopt(conn->fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &off, sizeof(off));
    setsockopt(conn->fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &lowat, sizeof(lowat));
}

static void update_mode(struct conn *conn)
{
    struct peers *peers = conn->peers;
    struct conn_meter *meter = &conn->meter;
    bool was_on = meter->on;
    peers_lock(peers);
    bool marked = meter->ours || meter->theirs;
    meter->on = marked && conn->reader.compressed;
    if (conn->state == CONN_UP) /* any other may turn out to be a duplicate */
        conn->contact->metered = marked;
    peers_unlock(peers);
    if (meter->on == was_on)
        return;
    peers->meter.used = true;
    conn->last_in_us = clock_mono_us(); /* the new timeout begins now */
    if (!conn->relay)
        tune_socket(conn);
    if (conn->state != CONN_UP)
        return;
    log_info("peer", "the link to %s is %s metered", contact_label(conn->contact),
             meter->on ? "now" : "no longer");
    if (peers->callbacks.metered)
        peers->callbacks.metered(peers->callbacks.arg, conn->key, meter->on);
}

void meter_announce(struct conn *conn)
{
    peers_lock(conn->peers);
    bool marked = is_marked(conn->peers, conn->key);
    peers_unlock(conn->peers);
    if (marked != conn->meter.ours && conn->reader.compressed)
        conn_send(conn, &(struct control){.type = marked ? CONTROL_METERED : CONTROL_UNMETERED});
    conn->meter.ours = marked;
    update_mode(conn);
}

void meter_requested(struct conn *conn, bool metered)
{
    conn->meter.theirs = metered;
    update_mode(conn);
}

void meter_apply_marks(struct peers *peers)
{
    if (!atomic_exchange(&peers->meter.changed, false))
        return;
    peers_run_commands(peers); /* which may introduce the peers that are marked */
    peers_lock(peers);
    for (struct contact *contact = peers->contacts; contact; contact = contact->next)
        if (!contact->conn)
            contact->metered = is_marked(peers, contact->key);
    peers_unlock(peers);
    for (struct conn *conn = peers->conns; conn; conn = conn->next)
        if (conn->state == CONN_WAITING || conn->state == CONN_UP)
            meter_announce(conn);
}

void peers_set_metered(struct peers *peers, const struct buf *keys)
{
    struct buf *known = &peers->meter.keys;
    peers_lock(peers);
    bool same = known->len == keys->len && !memcmp(buf_str(known), buf_str(keys), keys->len);
    if (!same) {
        buf_clear(known);
        buf_append(known, buf_str(keys), keys->len);
        peers->meter.changed = true;
    }
    peers_unlock(peers);
    if (!same)
        peers_wake(peers);
}

/* key NULL: any peer. */
static bool has_metered(struct peers *peers, const uint8_t *key)
{
    bool found = false;
    if (!peers->meter.used)
        return false;
    peers_lock(peers);
    for (const struct contact *contact = peers->contacts; contact && !found; contact = contact->next)
        found =
            contact->conn && contact->conn->meter.on && (!key || !memcmp(key, contact->key, PEER_KEY_SIZE));
    peers_unlock(peers);
    return found;
}

bool peers_is_metered(struct peers *peers, const uint8_t key[PEER_KEY_SIZE])
{
    return has_metered(peers, key);
}

bool peers_is_marked(struct peers *peers, const char *name, bool or_path)
{
    bool found = false;
    peers_lock(peers);
    for (const struct contact *contact = peers->contacts; contact && !found; contact = contact->next)
        found = (contact->metered || (or_path && contact->indirect && contact->path.metered)) &&
                !strcmp(contact->name, name);
    peers_unlock(peers);
    return found;
}

/* ---- frames ---- */

void peers_compress_by(struct peers *peers, compress_segment_fn segment_end)
{
    peers->meter.segment_end = segment_end;
}

struct parcel *meter_compress(struct peers *peers, const uint8_t *key, const struct frame *message)
{
    buf_auto struct buf payload = BUF_INIT;
    compress_segment_fn segment_end = peers->meter.segment_end;
    if (!segment_end || !has_metered(peers, key) || !compress_frame(&payload, message, segment_end))
        return NULL;
    struct parcel *parcel = parcel_make(CHANNEL_COMPRESSED, payload.data, payload.len);
    parcel->channel = message->channel; /* it keeps its place among the messages of that channel */
    return parcel;
}

/* Notes and the tunnel's traffic have timeouts of their own. */
static bool counts_as_use(uint8_t channel)
{
    return channel == PEER_CHANNEL_CONSENSUS || channel == PEER_CHANNEL_SYNC;
}

struct parcel *meter_sending(struct conn *conn, struct parcel *plain, struct parcel *compressed)
{
    if (!conn->meter.on)
        return plain;
    if (counts_as_use(plain->channel))
        conn->meter.used_us = clock_mono_us();
    if (compressed)
        conn->contact->bytes_saved += plain->len - compressed->len;
    return compressed ?: plain;
}

void meter_received(struct conn *conn, uint8_t channel)
{
    if (conn->meter.on && counts_as_use(channel))
        conn->meter.used_us = conn->last_in_us;
}

void meter_count(struct conn *conn, const struct frame *whole, size_t len)
{
    const struct frame_reader *reader = &conn->reader;
    if (!conn->meter.on)
        return;
    struct frame frame =
        whole ? *whole
              : (struct frame){reader->channel, (const uint8_t *)reader->part.data, reader->part.len};
    if (frame.len &&
        (frame.channel == CHANNEL_COMPRESSED ? *frame.bytes : frame.channel) == PEER_CHANNEL_SYNC)
        conn->meter.sync_bytes += len;
}

uint64_t peers_sync_bytes(struct peers *peers, const uint8_t key[PEER_KEY_SIZE])
{
    peers_lock(peers);
    const struct contact *contact = contact_find(peers, key);
    uint64_t bytes = contact && contact->conn ? contact->conn->meter.sync_bytes : 0;
    peers_unlock(peers);
    return bytes;
}

/* ---- time ---- */

static bool probe_connections(struct peers *peers, int64_t idle_us)
{
    bool any = false;
    if (!peers->meter.used)
        return false;
    peers_lock(peers);
    int64_t now_us = clock_mono_us();
    for (const struct contact *contact = peers->contacts; contact; contact = contact->next) {
        if (contact->conn && contact->conn->meter.on && now_us - contact->last_in_us >= idle_us) {
            contact->conn->meter.probe_due = true;
            any = true;
        }
    }
    peers_unlock(peers);
    if (any)
        peers_wake(peers);
    return any;
}

bool peers_probe_idle(struct peers *peers, int64_t idle_us)
{
    bool any = probe_connections(peers, idle_us);
    any |= meter_path_probe(peers, idle_us);
    int64_t lost_us = peers->meter.lost_us; /* the caller may not have learned of that yet */
    return any || (lost_us && clock_mono_us() - lost_us < SILENT_HEARTBEATS * peers->heartbeat_us);
}

static struct meter_times times_of(const struct conn *conn, int64_t silence_us)
{
    return (struct meter_times){.heartbeat_us = conn->peers->heartbeat_us,
                                .silence_us = silence_us,
                                .leads = session_decides(conn),
                                .received_us = conn->last_in_us,
                                .sent_us = conn->last_out_us,
                                .stamped_us = conn->last_stamp_us,
                                .used_us = conn->meter.used_us,
                                .awaited_us = conn->meter.awaited_us};
}

/* It runs as often as for an unmetered connection, because a late timer is how a node notices that it was
 * suspended (pause.h). */
int64_t meter_tick(struct conn *conn, int64_t silence_us, int64_t now_us)
{
    struct conn_meter *meter = &conn->meter;
    if (conn->reader.in_payload || peers_pause_us(conn->peers))
        meter->used_us = now_us;
    bool awaits = meter->awaited_us > conn->last_in_us;
    const struct meter_times times = times_of(conn, silence_us);
    enum meter_step step = meter_plan(&times, now_us);
    if (step == METER_CLOSE && net_silence_us(conn) >= silence_us) { /* or bytes wait to be read */
        conn->peers->meter.lost_us = now_us;
        conn_close(conn, "it sent nothing for %.1f s", (double)(now_us - conn->last_in_us) / 1e6);
        return INT64_MAX;
    }
    if (atomic_exchange(&meter->probe_due, false) && !awaits)
        step = METER_PROBE;
    if (step == METER_PROBE && !awaits)
        meter->awaited_us = now_us;
    if (step == METER_PROBE || step == METER_BEAT) {
        session_heartbeat(conn, CONTROL_HEARTBEAT);
        conn->last_out_us = now_us;
    }
    return now_us + conn->peers->heartbeat_us;
}

void meter_peer_lost(const struct conn *conn, bool steady)
{
    struct peers *peers = conn->peers;
    probe_connections(peers, SILENT_HEARTBEATS * peers->heartbeat_us); /* the failure may affect them, too */
    if (!steady || !conn->contact->metered)
        return;
    for (struct route *route = peers->routes; route; route = route->next)
        if (route->contact == conn->contact)
            backoff_reset(&route->backoff);
}

static bool misses_only_metered(const struct peers *peers)
{
    for (const struct contact *contact = peers->contacts; contact; contact = contact->next)
        if (!contact_is_direct(contact) && !contact->indirect && !contact->metered)
            return false;
    return address_book_misses(peers);
}

int64_t meter_dial_pause_us(const struct peers *peers, const struct route *route, int64_t now_us)
{
    const struct contact *contact = route->contact;
    if (contact ? !contact->metered : !misses_only_metered(peers))
        return 0;
    bool rare = route->refused || (contact && contact->conn);
    int64_t factor = rare ? RARE_FACTOR : 1;
    return factor * meter_retry_us((now_us - route->backoff.since_us) / factor);
}

int64_t meter_beacon_pause_us(const struct peers *peers, int64_t searched_us)
{
    return misses_only_metered(peers) ? RARE_FACTOR * meter_retry_us(searched_us / RARE_FACTOR) : 0;
}
