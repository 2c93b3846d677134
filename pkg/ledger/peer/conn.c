/* The lifecycle of one peer connection. */
#include "peer/peer_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>

#define CONTROL_BURST_S 10  /* of control frames at once: a large cluster tells of many nodes */
#define WRITE_PIECES_MAX 64 /* in one turn, so that no connection keeps the others waiting */

struct conn *conn_make(struct peers *peers, bool dialed, const char *host, int port)
{
    struct conn *conn = mem_zalloc(sizeof(*conn));
    conn->peers = peers;
    conn->dialed = dialed;
    conn->created_us = clock_mono_us();
    conn->deadline_us = conn->created_us + HANDSHAKE_US;
    conn->last_in_us = conn->last_out_us = conn->created_us;
    conn->remote_host_len = strlen(host);
    snprintf(conn->remote, sizeof(conn->remote), strchr(host, ':') ? "[%s]:%d" : "%s:%d", host, port);
    conn->next = peers->conns;
    peers->conns = conn;
    peers->conn_count++;
    return conn;
}

void conn_free(struct conn *conn)
{
    struct peers *peers = conn->peers;
    struct conn **at = &peers->conns;
    while (*at != conn)
        at = &(*at)->next;
    *at = conn->next;
    peers->conn_count--;
    assert(!conn->contact || conn->contact->conn != conn);
    if (conn->route && conn->route->conn == conn)
        conn->route->conn = NULL;
    peers_lock(peers);
    outgoing_free(&conn->out);
    peers_unlock(peers);
    frame_reader_free(&conn->reader);
    buf_free(&conn->hello_ours);
    buf_free(&conn->hello_theirs);
    buf_free(&conn->reaches);
    if (conn->relay)
        SSL_free(conn->relay->tls);
    free(conn->relay);
    free(conn);
}

void conn_send(struct conn *conn, const struct control *control)
{
    struct buf bytes = BUF_INIT;
    control_encode(&bytes, control);
    assert(bytes.len <= FRAME_CONTROL_MAX);
    struct parcel *parcel = parcel_make(PEER_CHANNEL_CONTROL, bytes.data, bytes.len);
    buf_free(&bytes);
    peers_lock(conn->peers);
    outgoing_push(&conn->out, parcel); /* the rate limit at the other end is below the queue's size */
    peers_unlock(conn->peers);
    parcel_release(parcel);
    if (conn->open)
        net_want_write(conn);
}

/* ---- the end ---- */

/* From a working connection to a closing one; the caller sees to the socket. */
static void conn_retire(struct conn *conn, const char *reason)
{
    struct peers *peers = conn->peers;
    struct contact *contact = conn->contact;
    bool was_up = conn->state == CONN_UP;
    conn->state = CONN_CLOSING;
    snprintf(conn->error, sizeof(conn->error), "%s", reason);
    peers_lock(peers);
    if (was_up) {
        assert(contact->conn == conn);
        contact->conn = NULL;
        contact->since_us = clock_wall_us();
    }
    if (contact && !contact->conn && conn->refusal != REFUSAL_DUPLICATE)
        snprintf(contact->last_error, sizeof(contact->last_error), "%s", reason);
    peers_unlock(peers);
    if (was_up)
        tunnel_down(conn);
    if (atomic_load(&peers->stopping))
        return;
    if (was_up && !(overlay_is_enabled(peers) && conn->refusal == REFUSAL_DUPLICATE))
        log_info("peer", "lost %s at %s: %s", contact_label(contact), conn->remote, reason);
    else
        log_debug("peer", "%s %s: %s", conn->dialed ? "to" : "from", conn->remote, reason);
    dial_ended(conn, was_up);
    if (was_up)
        overlay_conn_down(conn);
}

void conn_close(struct conn *conn, const char *format, ...)
{
    if (conn->state == CONN_CLOSING)
        return;
    char reason[CONTROL_REASON_MAX];
    va_list args;
    va_start(args, format);
    vsnprintf(reason, sizeof(reason), format, args);
    va_end(args);
    conn_retire(conn, reason);
    net_kill(conn);
}

static void conn_tell(struct conn *conn, enum control_refusal refusal, const char *reason)
{
    struct peers *peers = conn->peers;
    struct control refuse = {.type = CONTROL_REFUSE, .refusal = refusal};
    snprintf(refuse.reason, sizeof(refuse.reason), "%s", reason);
    peers_lock(peers);
    peers->refusals[refusal]++;
    outgoing_drop(&conn->out);
    peers_unlock(peers);
    conn->refusal = refusal;
    conn_retire(conn, reason);
    if (!conn->open) {
        net_kill(conn);
        return;
    }
    conn->deadline_us = clock_mono_us() + LINGER_US;
    conn_send(conn, &refuse);
    net_rearm(peers);
}

void conn_refuse(struct conn *conn, enum control_refusal refusal, const char *format, ...)
{
    if (conn->state == CONN_CLOSING)
        return;
    char reason[CONTROL_REASON_MAX];
    va_list args;
    va_start(args, format);
    vsnprintf(reason, sizeof(reason), format, args);
    va_end(args);
    if (refusal != REFUSAL_DUPLICATE && refusal != REFUSAL_SELF)
        peers_warn(conn->peers, "refused %s at %s: %s",
                   conn->contact ? contact_label(conn->contact) : "a peer", conn->remote, reason);
    conn_tell(conn, refusal, reason);
}

void conn_fault(struct conn *conn, const char *format, ...)
{
    if (conn->state == CONN_CLOSING)
        return;
    struct peers *peers = conn->peers;
    char reason[CONTROL_REASON_MAX];
    va_list args;
    va_start(args, format);
    vsnprintf(reason, sizeof(reason), format, args);
    va_end(args);
    peers_lock(peers);
    peers->faults++;
    if (conn->contact)
        score_fault(&conn->contact->score, SCORE_GROSS_FAULT, clock_mono_us());
    peers_unlock(peers);
    peers_warn(peers, "%s at %s violated the protocol: %s",
               conn->contact ? contact_label(conn->contact) : "a peer", conn->remote, reason);
    conn_tell(conn, REFUSAL_BLAMED, reason);
}

/* ---- bytes ---- */

static bool is_of_overlay(const struct frame *frame)
{
    return (frame->channel == PEER_CHANNEL_CONSENSUS || frame->channel == PEER_CHANNEL_NOTES) &&
           gossip_is_frame(frame->bytes, frame->len);
}

static void conn_frame(struct conn *conn, const struct frame *frame)
{
    struct peers *peers = conn->peers;
    if (frame->channel == PEER_CHANNEL_CONTROL) {
        double per_s = 20 + 4e6 / (double)peers->heartbeat_us;
        if (!bucket_take(&conn->control_bucket, per_s, CONTROL_BURST_S * per_s, clock_mono_us()))
            conn_fault(conn, "it sends too many control frames");
        else
            session_control(conn, frame->bytes, frame->len);
    } else if (peers->overlay && is_of_overlay(frame)) {
        overlay_received(conn, frame);
    } else if (frame->channel == PEER_CHANNEL_NOTES) {
        peers_deliver_note(peers, conn->key, frame);
    } else if (frame->channel >= CHANNEL_RELAY) {
        tunnel_received(conn, frame);
    } else {
        peers->callbacks.frame(peers->callbacks.arg, conn->key, (enum peer_channel)frame->channel,
                               frame->bytes, frame->len);
    }
}

static void conn_unwrap(struct conn *conn, struct frame frame)
{
    bool compressed = frame.channel == CHANNEL_COMPRESSED;
    mem_auto void *plain = compressed ? decompress_frame(&frame, frame.bytes, frame.len) : NULL;
    if (compressed && !plain) {
        conn_fault(conn, "a compressed frame is malformed");
        return;
    }
    meter_received(conn, frame.channel);
    conn_frame(conn, &frame);
}

/* Two nodes that do not know each other both say so, and each is to hear the other. */
static bool conn_listens(const struct conn *conn)
{
    return conn->state != CONN_CLOSING || (conn->refusal == REFUSAL_FORBIDDEN && !conn->contact);
}

/* Takes one frame out of the bytes. What may come with the last word of the handshake does not count as sent
 * by a stranger. */
static bool conn_next(struct conn *conn, const uint8_t **bytes, size_t *len)
{
    struct frame frame;
    size_t before = *len;
    if (!conn_listens(conn))
        return false;
    bool whole = frame_reader_next(&conn->reader, bytes, len, &frame);
    if (!conn->reader.known && (conn->unproved_bytes += before - *len) > UNPROVED_BYTES_MAX) {
        conn_fault(conn, "it sends too much data before authenticating");
        return false;
    }
    meter_count(conn, whole ? &frame : NULL, before - *len);
    if (whole && conn->state != CONN_CLOSING)
        conn_unwrap(conn, frame);
    else if (whole && frame.channel == PEER_CHANNEL_CONTROL)
        session_last_word(conn, frame.bytes, frame.len);
    return whole;
}

void conn_received(struct conn *conn, const uint8_t *bytes, size_t len)
{
    struct peers *peers = conn->peers;
    if (!conn_listens(conn))
        return;
    conn->last_in_us = clock_mono_us();
    size_t total = len;
    uint64_t frames = 0;
    while (conn_next(conn, &bytes, &len))
        frames++;
    if (conn->reader.fault)
        conn_fault(conn, "%s", frame_fault_text(conn->reader.fault));
    if (!conn->contact)
        return;
    peers_lock(peers);
    if (conn->state == CONN_UP)
        conn->contact->last_in_us = conn->last_in_us;
    conn->contact->bytes_in += total;
    conn->contact->frames_in += frames;
    peers_unlock(peers);
}

size_t conn_take(struct conn *conn, uint8_t *bytes, size_t size, bool *more)
{
    uint64_t frames = 0;
    if (conn->meter.on && size > METER_PIECE_MAX)
        size = METER_PIECE_MAX;
    peers_lock(conn->peers);
    size_t n = outgoing_fill(&conn->out, bytes, size, &frames);
    *more = !outgoing_empty(&conn->out);
    if (conn->contact) {
        conn->contact->bytes_out += n;
        conn->contact->frames_out += frames;
    }
    peers_unlock(conn->peers);
    if (n)
        conn->last_out_us = clock_mono_us();
    return n;
}

int conn_writable(struct conn *conn)
{
    uint8_t *staging = conn->peers->staging + LWS_PRE;
    for (unsigned pieces = 0; pieces < WRITE_PIECES_MAX; pieces++) {
        bool more;
        size_t n = conn_take(conn, staging, PIECE_MAX, &more);
        if (!n)
            return 0;
        if (lws_write(conn->wsi, staging, n, LWS_WRITE_BINARY) < (int)n)
            return -1;
        if (!more)
            return 0;
        if (lws_send_pipe_choked(conn->wsi))
            break;
    }
    net_want_write(conn);
    return 0;
}

/* ---- time ---- */

#define BUSY_PAUSES 3

/* How long a peer may say nothing. */
static int64_t silence_max(const struct conn *conn)
{
    int64_t offset_us, round_trip_us, least = SILENT_HEARTBEATS * conn->peers->heartbeat_us;
    if (!estimate_get(&conn->estimate, &offset_us, &round_trip_us))
        return least;
    int64_t wanted = SILENT_ROUND_TRIPS * round_trip_us, most = SILENT_FACTOR * least;
    return wanted < least ? least : wanted > most ? most : wanted;
}

/* A link that is never quiet has some, too: only heartbeats tell of a clock that has jumped. */
static int64_t next_beat_us(const struct conn *conn, int64_t pause_us)
{
    int64_t quiet_at = conn->last_out_us + pause_us, latest = conn->last_stamp_us + BUSY_PAUSES * pause_us;
    return quiet_at < latest ? quiet_at : latest;
}

static int64_t conn_tick_up(struct conn *conn, int64_t now_us)
{
    int64_t heartbeat = conn->peers->heartbeat_us;
    /* Were both sides' beats to fall together, each would be answered, too: one goes first. */
    int64_t pause = session_decides(conn) ? heartbeat : heartbeat + heartbeat / 4;
    int64_t silence = silence_max(conn), silent_at = conn->last_in_us + silence;
    if (now_us >= silent_at) {
        /* After a callback that took long it is us who have not listened. And on a slow link a TLS record,
         * which is read as a whole, takes seconds to come in. */
        int64_t silent_us = net_silence_us(conn);
        if (silent_us >= silence) {
            conn_close(conn, "it sent nothing for %.1f s", (double)(now_us - conn->last_in_us) / 1e6);
            return INT64_MAX;
        }
        silent_at = now_us + (silence - silent_us > heartbeat / 4 ? silence - silent_us : heartbeat / 4);
    }
    if (now_us >= next_beat_us(conn, pause)) {
        session_heartbeat(conn, CONTROL_HEARTBEAT);
        conn->last_out_us = conn->last_stamp_us = now_us; /* it may have to wait; one that waits is enough */
    }
    int64_t beat_at = next_beat_us(conn, pause);
    return beat_at < silent_at ? beat_at : silent_at;
}

int64_t conn_tick(struct conn *conn, int64_t now_us)
{
    if (conn->state == CONN_UP)
        return conn->meter.on ? meter_tick(conn, silence_max(conn), now_us) : conn_tick_up(conn, now_us);
    if (conn->state == CONN_CLOSING) {
        if (now_us >= conn->deadline_us)
            net_kill(conn);
        return conn->deadline_us;
    }
    bool connecting = conn->dialed && !conn->reached;
    bool metered = conn->route && conn->route->contact && conn->route->contact->metered;
    int64_t due =
        connecting ? conn->created_us + (metered ? METER_CONNECT_US : CONNECT_US) : conn->deadline_us;
    if (now_us < due)
        return due;
    if (connecting)
        conn_close(conn, "no response");
    else
        conn_close(conn, "the handshake took longer than %d s", (int)((now_us - conn->created_us) / 1000000));
    return INT64_MAX;
}
