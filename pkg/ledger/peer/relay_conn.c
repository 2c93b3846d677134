/*
 * A relayed connection (relay.c): end-to-end TLS, whose records travel in frames that the relay forwards.
 * Inside it everything works as on a socket, including the proof of the node keys, so the relay can neither
 * read the traffic nor impersonate either end.
 */
#include "peer/peer_internal.h"

#include "base/mem.h"

#include <openssl/err.h>
#include <stdio.h>

#define RECORD_MAX (TUNNEL_PAYLOAD_MAX - 32) /* with what TLS adds, one frame */
/* Both steps of a direct connection, over a way that is twice as long. */
#define RELAYED_HANDSHAKE_US (4 * (int64_t)HANDSHAKE_US)

static void say(const struct relay *relay, enum tunnel_type type, const uint8_t *bytes, size_t len)
{
    const struct tunnel_frame frame = {type, TUNNEL_TO, relay->key, relay->stream, bytes, len};
    if (relay->hub && relay->routed)
        overlay_send_tunnel_frame(relay->hub->peers, &frame);
    else if (relay->hub)
        tunnel_send(relay->hub, &frame);
}

static void send_records(struct relay *relay)
{
    uint8_t bytes[TUNNEL_PAYLOAD_MAX];
    for (int n; (n = BIO_read(SSL_get_wbio(relay->tls), bytes, sizeof(bytes))) > 0; relay->sent += (size_t)n)
        say(relay, TUNNEL_DATA, bytes, (size_t)n);
}

void relay_conn_flush(struct conn *conn)
{
    struct relay *relay = conn->relay;
    uint8_t bytes[RECORD_MAX];
    for (bool more = conn->open; more && relay->hub && relay->sent < TUNNEL_WINDOW;) {
        size_t n = conn_take(conn, bytes, sizeof(bytes), &more);
        if (n && SSL_write(relay->tls, bytes, (int)n) > 0) /* else reading fails, too */
            send_records(relay);
    }
}

static void end(struct conn *conn, const char *reason)
{
    conn_close(conn, "%s", reason);
    relay_conn_kill(conn);
}

/* As far as the records go that have come. */
static void advance(struct conn *conn)
{
    struct relay *relay = conn->relay;
    uint8_t bytes[RECORD_MAX];
    while (relay->hub) {
        ERR_clear_error();
        int n = conn->open ? SSL_read(relay->tls, bytes, sizeof(bytes)) : SSL_do_handshake(relay->tls);
        int error = SSL_get_error(relay->tls, n);
        ERR_clear_error();
        send_records(relay);
        if (error == SSL_ERROR_WANT_READ)
            return;
        if (n <= 0)
            end(conn, "TLS failed");
        else if (conn->open)
            conn_received(conn, bytes, (size_t)n);
        else
            session_open(conn);
    }
}

void relay_conn_received(struct conn *conn, const struct tunnel_frame *frame)
{
    struct relay *relay = conn->relay;
    if (frame->type == TUNNEL_DATA) {
        BIO_write(SSL_get_rbio(relay->tls), frame->bytes, (int)frame->len);
        for (relay->got += frame->len; relay->got >= TUNNEL_CREDIT_SIZE; relay->got -= TUNNEL_CREDIT_SIZE)
            say(relay, TUNNEL_CREDIT, NULL, 0);
        advance(conn);
    } else if (frame->type == TUNNEL_CREDIT && relay->sent >= TUNNEL_CREDIT_SIZE) {
        relay->sent -= TUNNEL_CREDIT_SIZE;
        relay_conn_flush(conn);
    } else {
        end(conn, "the other side closed the connection");
    }
}

void relay_conn_open(struct peers *peers, struct conn *hub, const uint8_t key[PEER_KEY_SIZE], uint64_t stream,
                     bool dialed)
{
    SSL *tls = SSL_new(peers->client_tls);
    if (!tls)
        return;
    SSL_set_bio(tls, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    SSL_set_verify(tls, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
    (dialed ? SSL_set_connect_state : SSL_set_accept_state)(tls);
    struct conn *conn = conn_make(peers, dialed, "", 0);
    snprintf(conn->remote, sizeof(conn->remote), "relay %.253s",
             hub ? contact_label(hub->contact) : "overlay");
    conn->fd = conn->accepted_fd = -1;
    conn->reached = true;
    conn->deadline_us = conn->created_us + RELAYED_HANDSHAKE_US;
    conn->relay = mem_alloc(sizeof(*conn->relay));
    *conn->relay = (struct relay){.hub = hub ?: conn, .routed = !hub, .stream = stream, .tls = tls};
    memcpy(conn->relay->key, key, PEER_KEY_SIZE);
    if (dialed)
        say(conn->relay, TUNNEL_OPEN, NULL, 0);
    advance(conn);
    net_rearm(peers);
}

void relay_conn_kill(struct conn *conn)
{
    say(conn->relay, TUNNEL_CLOSE, NULL, 0);
    conn->relay->hub = NULL;
    net_rearm(conn->peers);
}
