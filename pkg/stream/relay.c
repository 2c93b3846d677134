/* Streams whose bytes stay as they are: SPDY clients, and SPDY inside a WebSocket. */
#include "stream/stream_internal.h"

#include "stream/websocket.h"

#include <sys/ioctl.h>

enum { CLIENT, UPSTREAM };

static void relay_init(struct stream__end ends[2], const struct stream_request *request, int upstream_fd)
{
    stream__end_init(&ends[CLIENT], request->client_fd);
    stream__end_init(&ends[UPSTREAM], upstream_fd);
}

/* Sends the client what is left. */
static void relay_finish(struct stream__end ends[2], struct websocket_reader *reader)
{
    stream__linger(&ends[CLIENT], reader);
    for (int i = 0; i < 2; i++)
        stream__end_free(&ends[i]);
}

/* The runtime closes its socket when a command has ended, with output still in it. A ping that comes then
 * resets the connection, and that output is lost. So a client that has no input to give is heard only when
 * all output has been read. */
static bool has_to_wait(const struct stream_request *request, const struct stream__end ends[2])
{
    int unread = 0;
    if (request->use != STREAM_COMMAND || request->stdin_ || request->tty || ends[CLIENT].gone)
        return false;
    return ioctl(ends[UPSTREAM].fd, FIONREAD, &unread) == 0 && unread > 0;
}

/* One step; false: it is over. */
static bool relay_step(const struct stream_request *request, struct stream__end ends[2])
{
    ends[CLIENT].wanted = ends[UPSTREAM].out.len < STREAM_BACKLOG && !has_to_wait(request, ends);
    ends[UPSTREAM].wanted = ends[CLIENT].out.len < STREAM_BACKLOG;
    return stream__step(ends, 2) && !ends[CLIENT].eof && !ends[UPSTREAM].eof;
}

void stream__relay(const struct stream_request *request, int upstream_fd, const struct buf *rest)
{
    struct stream__end ends[2];
    relay_init(ends, request, upstream_fd);
    buf_append(&ends[CLIENT].out, rest->data, rest->len);
    buf_append(&ends[UPSTREAM].out, request->early, request->early_len);
    bool going = true;
    while (going) {
        going = relay_step(request, ends);
        buf_append(&ends[UPSTREAM].out, ends[CLIENT].in, ends[CLIENT].got);
        buf_append(&ends[CLIENT].out, ends[UPSTREAM].in, ends[UPSTREAM].got);
    }
    relay_finish(ends, NULL);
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
        going = relay_step(request, ends);
        websocket_reader_feed(reader, ends[CLIENT].in, ends[CLIENT].got);
        open = unwrap(ends, reader);
        if (ends[UPSTREAM].got > 0)
            websocket_write(&ends[CLIENT].out, WEBSOCKET_BINARY, ends[UPSTREAM].in, ends[UPSTREAM].got);
    }
    if (open)
        websocket_write_close(&ends[CLIENT].out, WEBSOCKET_NORMAL);
    relay_finish(ends, reader);
}
