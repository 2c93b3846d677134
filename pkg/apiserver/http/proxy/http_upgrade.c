/*
 * Connection upgrades for exec, attach and port-forward: the connection leaves HTTP (101) and is joined to
 * the container runtime's streaming server until either side ends.
 *
 *     client ══ TLS ══ http_tunnel.c ──── socket pair ── stream_serve ── runtime
 *                                                     └─ link.h ══ the pod's node, or a proxied server
 *
 * libmicrohttpd supports upgrades itself, but over TLS it relays them on the connection's thread through
 * whatever its memory pool has left: four bytes at a time (0.9.75; 3 MiB took 12 seconds). So its connection
 * stays suspended, which leaves socket and session to us, and is closed when it is resumed.
 */
#include "http/http_internal.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "http/http_audit.h"
#include "http/http_grant.h"
#include "http/proxy/link.h"
#include "stream/stream.h"

#include <poll.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

#define OFFER_MAX 1024
#define SWITCH_WAIT_MS 10000

struct upgraded {
    struct http_upgraded node; /* in http->upgraded */
    struct api_http *http;
    struct http_request *request;
    gnutls_session_t session; /* the connection's */
    int tls_fd;
    int pair[2]; /* plain bytes: the stream's side (-1: another thread has it) and ours */
    struct buf head;
    struct stream_request stream;
};

/* ---- negotiation ---- */

struct offer {
    const char *header;
    struct buf list;
};

/* Several headers of one name are one list. */
static enum MHD_Result collect_offer(void *cls, enum MHD_ValueKind kind, const char *name, const char *value)
{
    struct offer *offer = cls;
    (void)kind;
    if (value && strcasecmp(name, offer->header) == 0 && offer->list.len + strlen(value) < OFFER_MAX)
        buf_printf(&offer->list, "%s%s", offer->list.len ? "," : "", value);
    return MHD_YES;
}

int http_upgrade_negotiate(struct http_request *request, enum stream_use use, struct http_upgrade *out)
{
    const char *upgrade = http_header(request, "Upgrade");
    const char *key = http_header(request, "Sec-WebSocket-Key");
    if (!upgrade || (strcasecmp(upgrade, "websocket") != 0 && strcasecmp(upgrade, "SPDY/3.1") != 0))
        return err_set(&request->err, ERR_BAD_REQUEST, "Upgrade request required");
    out->websocket = strcasecmp(upgrade, "websocket") == 0;
    out->use = use;
    if (out->websocket && (!key || strlen(key) > 64))
        return err_set(&request->err, ERR_BAD_REQUEST, "Sec-WebSocket-Key is missing or malformed");
    struct offer offer = {.header = out->websocket ? "Sec-WebSocket-Protocol" : "X-Stream-Protocol-Version"};
    MHD_get_connection_values(request->mhd, MHD_HEADER_KIND, collect_offer, &offer);
    out->subprotocol =
        stream_negotiate(out->websocket ? STREAM_WEBSOCKET : STREAM_SPDY, buf_str(&offer.list), use);
    int code = 0;
    if (!out->subprotocol)
        code = err_set(&request->err, out->websocket ? ERR_BAD_REQUEST : ERR_FORBIDDEN,
                       "unable to upgrade: unable to negotiate protocol: client supports [%s]",
                       buf_str(&offer.list));
    buf_free(&offer.list);
    return code;
}

/* ---- the stream ---- */

static void upgraded_add(struct api_http *http, struct http_upgraded *u)
{
    pthread_mutex_lock(&http->lock);
    u->next = http->upgraded;
    if (u->next)
        u->next->prev = u;
    http->upgraded = u;
    pthread_mutex_unlock(&http->lock);
}

static void upgraded_remove(struct api_http *http, struct http_upgraded *u)
{
    pthread_mutex_lock(&http->lock);
    if (u->prev)
        u->prev->next = u->next;
    else
        http->upgraded = u->next;
    if (u->next)
        u->next->prev = u->prev;
    pthread_mutex_unlock(&http->lock);
}

static void *serve_main(void *arg)
{
    const struct stream_request *stream = arg;
    stream_serve(stream);
    shutdown(stream->client_fd, SHUT_RDWR); /* what was written before can still be read */
    return NULL;
}

/* The 101, whole; false when the client is gone. */
static bool send_switch(struct upgraded *u)
{
    size_t sent = 0;
    while (sent < u->head.len) {
        ssize_t n = gnutls_record_send(u->session, u->head.data + sent, u->head.len - sent);
        if (n == GNUTLS_E_AGAIN || n == GNUTLS_E_INTERRUPTED) {
            struct pollfd out = {.fd = u->tls_fd, .events = POLLOUT};
            poll(&out, 1, SWITCH_WAIT_MS);
            continue;
        }
        if (n <= 0)
            return false;
        sent += (size_t)n;
    }
    return true;
}

static void run_stream(struct upgraded *u)
{
    pthread_t thread;
    struct err err;
    if (u->pair[0] >= 0 && thread_start(&thread, THREAD("http-stream"), serve_main, &u->stream, &err)) {
        log_warn("http", "%s", err.message);
        return;
    }
    http_tunnel_serve(u->session, u->tls_fd, u->pair[1], HTTP_TUNNEL_LINGER_MS);
    if (u->pair[0] >= 0)
        pthread_join(thread, NULL);
}

/* After upgraded_remove: before a descriptor is closed and its number taken again. */
static void upgraded_free(struct upgraded *u)
{
    if (u->pair[0] >= 0)
        close(u->pair[0]);
    close(u->pair[1]);
    buf_free(&u->head);
    free(u);
}

static void *upgraded_main(void *arg)
{
    struct upgraded *u = arg;
    struct http_request *request = u->request;
    if (send_switch(u))
        run_stream(u);
    upgraded_remove(u->http, &u->node);
    upgraded_free(u);
    http_meet_done(request); /* it is closed on the connection's thread */
    return NULL;
}

static void write_head(struct http_request *request, struct buf *head, const struct http_upgrade *upgrade)
{
    buf_puts(head, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\n");
    if (upgrade->protocol) {
        buf_printf(head, "Upgrade: %s\r\n\r\n", upgrade->protocol);
        return;
    }
    if (!upgrade->websocket) {
        buf_printf(head, "Upgrade: SPDY/3.1\r\nX-Stream-Protocol-Version: %s\r\n\r\n", upgrade->subprotocol);
        return;
    }
    char accept[29];
    stream_websocket_accept(accept, http_header(request, "Sec-WebSocket-Key"));
    buf_printf(head, "Upgrade: websocket\r\nSec-WebSocket-Accept: %s\r\n", accept);
    if (*upgrade->subprotocol)
        buf_printf(head, "Sec-WebSocket-Protocol: %s\r\n", upgrade->subprotocol);
    buf_puts(head, "\r\n");
}

static struct upgraded *upgraded_new(struct http_request *request)
{
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(request->mhd, MHD_CONNECTION_INFO_GNUTLS_SESSION);
    struct upgraded *u = mem_zalloc(sizeof(*u));
    u->http = request->http;
    u->request = request;
    u->session = info->tls_session;
    u->tls_fd = request->connection->fd;
    u->pair[0] = u->pair[1] = -1;
    return u;
}

/* The connection leaves HTTP: its thread is suspended until the stream has ended. */
static enum MHD_Result leave_http(struct http_request *request, struct upgraded *u)
{
    u->node.fd = u->pair[1];
    u->node.tls_fd = u->tls_fd;
    http_request_streams(request);
    upgraded_add(u->http, &u->node);
    http_grant_begin(request);
    atomic_store(&request->meeting, HTTP_RUNNING);
    request->upgraded = true;
    http_holds_port(request, false);
    request->status = MHD_HTTP_SWITCHING_PROTOCOLS;
    http_audit_head(request, NULL);
    if (thread_start(NULL, THREAD("http-tunnel"), upgraded_main, u, NULL)) {
        upgraded_remove(u->http, &u->node);
        upgraded_free(u);
        return MHD_NO;
    }
    return http_meet_wait(request) ? MHD_NO : MHD_YES;
}

enum MHD_Result http_upgrade_relay(struct http_request *request, struct link **link)
{
    struct upgraded *u = upgraded_new(request);
    buf_puts(&u->head, buf_str(link_head(*link)));
    if (link_detach(link, &u->pair[1], &request->err)) {
        buf_free(&u->head);
        free(u);
        return http_reply_err(request);
    }
    return leave_http(request, u);
}

enum MHD_Result http_upgrade_reply(struct http_request *request, const struct http_upgrade *upgrade,
                                   const char *url)
{
    struct upgraded *u = upgraded_new(request);
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, u->pair) != 0) {
        err_set_errno(&request->err, "connect the stream");
        free(u);
        return http_reply_err(request);
    }
    u->stream = (struct stream_request){
        .protocol = upgrade->websocket ? STREAM_WEBSOCKET : STREAM_SPDY,
        .subprotocol = upgrade->subprotocol,
        .url = url,
        .stderr_url = upgrade->stderr_url,
        .use = upgrade->use,
        .log_fd = upgrade->log_fd,
        .frames = upgrade->frames,
        .ports = upgrade->ports,
        .port_count = upgrade->port_count,
        .stdin_ = upgrade->in,
        .stdout_ = upgrade->out,
        .stderr_ = upgrade->error,
        .tty = upgrade->tty,
        .stop = &request->http->stopping,
        .client_fd = u->pair[0],
    };
    write_head(request, &u->head, upgrade);
    return leave_http(request, u);
}

enum MHD_Result http_upgrade_join(struct http_request *request, const struct http_upgrade *upgrade, int fd)
{
    struct upgraded *u = upgraded_new(request);
    u->pair[1] = fd;
    write_head(request, &u->head, upgrade);
    return leave_http(request, u);
}
