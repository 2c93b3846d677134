/* Relays streams without translation: SPDY clients, and SPDY inside a WebSocket. */
#include "stream/stream_internal.h"

#include "stream/exit_guard.h"
#include "stream/websocket.h"

#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/socket.h>

#define FRAME_HEAD 8

enum { CLIENT, UPSTREAM };

static void relay_init(struct stream__end ends[2], const struct stream_request *request, int upstream_fd)
{
    stream__end_init(&ends[CLIENT], request->client_fd);
    ends[CLIENT].stop = request->stop;
    stream__end_init(&ends[UPSTREAM], upstream_fd);
}

/* Sends each side what is left. */
static void relay_finish(struct stream__end ends[2], struct websocket_reader *reader)
{
    bool left = ends[CLIENT].eof || (reader && reader->closed);
    stream__linger(&ends[CLIENT], reader);
    if (left)
        stream__deliver(&ends[UPSTREAM], ends[CLIENT].stop);
    for (int i = 0; i < 2; i++)
        stream__end_free(&ends[i]);
}

/* One step, with so many bytes held back from the runtime; false: it is over. */
static bool relay_step(struct stream__end ends[2], size_t held)
{
    ends[CLIENT].wanted = ends[UPSTREAM].out.len + held < STREAM_BACKLOG;
    ends[UPSTREAM].wanted = ends[CLIENT].out.len < STREAM_BACKLOG;
    return stream__step(ends, 2) && !ends[CLIENT].eof && !ends[UPSTREAM].eof;
}

static size_t frame_size(const uint8_t head[FRAME_HEAD])
{
    return FRAME_HEAD + ((size_t)head[5] << 16 | (size_t)head[6] << 8 | head[7]);
}

/* Pings wait until all output has been read. Unlike input they can, so they never reset the connection, not
 * even while the runtime is closing it (would_reset in stream.c). */
struct sieve {
    struct buf in;  /* the beginning of a frame's head */
    size_t left;    /* of the frame that is passing */
    struct buf *to; /* where it goes */
    struct buf pings;
};

static void sift(struct sieve *s, const void *bytes, size_t len, struct stream__end ends[2])
{
    static const char ping[FRAME_HEAD] = {'\x80', 3, 0, 6, 0, 0, 0, 4};
    struct stream__end *upstream = &ends[UPSTREAM];
    size_t at = 0;
    buf_append(&s->in, bytes, len);
    while (s->in.len - at >= (s->left ? 1 : FRAME_HEAD)) {
        const uint8_t *p = (const uint8_t *)s->in.data + at;
        if (!s->left) {
            s->left = frame_size(p);
            s->to = !memcmp(p, ping, FRAME_HEAD) ? &s->pings : &upstream->out;
        }
        size_t n = s->left < s->in.len - at ? s->left : s->in.len - at;
        buf_append(s->to, p, n);
        s->left -= n;
        at += n;
    }
    if (at)
        buf_consume(&s->in, at);
    int unread = 0;
    if (s->pings.len && !s->left && ioctl(upstream->fd, FIONREAD, &unread) == 0 && !unread) {
        buf_append(&upstream->out, s->pings.data, s->pings.len);
        buf_clear(&s->pings);
    }
}

/* Finds the frame with which the runtime ends a connection in order. */
struct goaway {
    uint8_t head[FRAME_HEAD];
    size_t passed; /* of the frame that is passing */
    bool is_seen;
};

static void look_for_goaway(struct goaway *g, const char *bytes, size_t len)
{
    static const uint8_t type[] = {0x80, 3, 0, 7};
    for (size_t at = 0, n; at < len; at += n) {
        n = g->passed < FRAME_HEAD ? 1 : MIN(len - at, frame_size(g->head) - g->passed);
        if (g->passed < FRAME_HEAD)
            g->head[g->passed] = (uint8_t)bytes[at];
        g->passed += n;
        if (g->passed < frame_size(g->head))
            continue;
        g->is_seen |= !memcmp(g->head, type, sizeof(type));
        g->passed = 0;
    }
}

void stream__relay(const struct stream_request *request, int upstream_fd, const struct buf *rest)
{
    struct stream__end ends[2];
    struct sieve sieve = {0};
    struct goaway goaway = {0};
    relay_init(ends, request, upstream_fd);
    struct exit_guard guard;
    exit_guard_init(&guard, request->subprotocol);
    exit_guard_from_client(&guard, request->early, request->early_len);
    exit_guard_to_client(&guard, rest->data, rest->len, &ends[CLIENT].out);
    look_for_goaway(&goaway, rest->data, rest->len);
    sift(&sieve, request->early, request->early_len, ends);
    bool going = true;
    while (going) {
        going = relay_step(ends, sieve.pings.len);
        sift(&sieve, ends[CLIENT].in, ends[CLIENT].got, ends);
        exit_guard_from_client(&guard, ends[CLIENT].in, ends[CLIENT].got);
        exit_guard_to_client(&guard, ends[UPSTREAM].in, ends[UPSTREAM].got, &ends[CLIENT].out);
        look_for_goaway(&goaway, ends[UPSTREAM].in, ends[UPSTREAM].got);
    }
    exit_guard_free(&guard);
    buf_free(&sieve.in);
    buf_free(&sieve.pings);
    relay_finish(ends, NULL);
    if (!goaway.is_seen) /* the client would wait for the end of its streams */
        shutdown(request->client_fd, SHUT_WR);
}

/* Unpacks what the client sent; false: the WebSocket is at its end. */
static bool unwrap(struct stream__end ends[2], struct websocket_reader *reader)
{
    enum websocket_opcode opcode;
    const char *data;
    size_t len;
    int rc;
    while ((rc = websocket_reader_next(reader, &opcode, &data, &len)) > 0) {
        if (opcode == WEBSOCKET_CLOSE) {
            websocket_write_close(&ends[CLIENT].out, WEBSOCKET_NORMAL);
            return false;
        }
        if (opcode == WEBSOCKET_PING)
            websocket_write(&ends[CLIENT].out, WEBSOCKET_PONG, data, len);
        else if (opcode == WEBSOCKET_BINARY)
            buf_append(&ends[UPSTREAM].out, data, len);
    }
    if (rc < 0)
        websocket_write_close(&ends[CLIENT].out, (unsigned)-rc);
    return rc == 0;
}

void stream__tunnel(const struct stream_request *request, struct websocket_reader *reader, int upstream_fd,
                    const struct buf *rest)
{
    struct stream__end ends[2];
    relay_init(ends, request, upstream_fd);
    websocket_reader_feed(reader, request->early, request->early_len);
    if (rest->len > 0)
        websocket_write(&ends[CLIENT].out, WEBSOCKET_BINARY, rest->data, rest->len);
    bool open = unwrap(ends, reader), going = true;
    while (open && going) {
        going = relay_step(ends, 0);
        websocket_reader_feed(reader, ends[CLIENT].in, ends[CLIENT].got);
        open = unwrap(ends, reader);
        if (ends[UPSTREAM].got > 0)
            websocket_write(&ends[CLIENT].out, WEBSOCKET_BINARY, ends[UPSTREAM].in, ends[UPSTREAM].got);
    }
    if (open)
        websocket_write_close(&ends[CLIENT].out, WEBSOCKET_NORMAL);
    relay_finish(ends, reader);
}
