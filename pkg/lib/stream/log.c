/*
 * Streams a log over a WebSocket: each chunk becomes one message, binary or base64. Data that is already
 * framed is forwarded in the same way.
 */
#include "stream/stream_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "stream/websocket.h"

#include <errno.h>
#include <poll.h>
#include <sodium.h>
#include <sys/socket.h>
#include <unistd.h>

#define PIECE 32768

/* Sends all of out; false: nobody takes it. */
static bool flush(int fd, struct buf *out)
{
    while (out->len > 0) {
        ssize_t n = send(fd, out->data, out->len, MSG_NOSIGNAL);
        if (n < 0 && errno != EINTR)
            return false;
        if (n > 0)
            buf_consume(out, (size_t)n);
    }
    return true;
}

static void put_piece(struct buf *out, bool base64, const char *data, size_t len)
{
    size_t max = sodium_base64_encoded_len(len, sodium_base64_VARIANT_ORIGINAL);
    char *text mem_auto = base64 ? mem_alloc(max) : NULL;
    if (base64)
        sodium_bin2base64(text, max, (const unsigned char *)data, len, sodium_base64_VARIANT_ORIGINAL);
    websocket_write(out, base64 ? WEBSOCKET_TEXT : WEBSOCKET_BINARY, base64 ? text : data,
                    base64 ? max - 1 : len);
}

/* What the client says: nothing counts but pings and its end. False: it has ended. */
static bool listen_to(int fd, struct websocket_reader *reader, struct buf *out)
{
    char bytes[1024];
    ssize_t n = recv(fd, bytes, sizeof(bytes), MSG_DONTWAIT);
    enum websocket_opcode opcode;
    const char *data;
    size_t len;
    int rc;
    if (n <= 0)
        return n < 0 && (errno == EAGAIN || errno == EINTR);
    websocket_reader_feed(reader, bytes, (size_t)n);
    while ((rc = websocket_reader_next(reader, &opcode, &data, &len)) > 0 && opcode != WEBSOCKET_CLOSE)
        if (opcode == WEBSOCKET_PING)
            websocket_write(out, WEBSOCKET_PONG, data, len);
    return rc == 0;
}

/* As poll takes it: 0 when the time is over. */
static int left_ms(const struct stream_frames *frames)
{
    int64_t ms = (frames->until_us - clock_mono_us()) / 1000;
    return !frames->put ? -1 : ms < 0 ? 0 : ms > INT32_MAX ? INT32_MAX : (int)ms;
}

void stream__send_log(const struct stream_request *request, struct websocket_reader *reader)
{
    char *piece mem_auto = mem_alloc(PIECE);
    struct buf out buf_auto = BUF_INIT;
    bool base64 = strstr(request->subprotocol, "base64") != NULL, going = true, cut = false;
    const struct stream_frames *frames = &request->frames;
    if (!frames->put)
        put_piece(&out, base64, "", 0); /* tells the client that the connection stands */
    while (flush(request->client_fd, &out) && going && left_ms(frames)) {
        struct pollfd fds[2] = {{.fd = request->client_fd, .events = POLLIN},
                                {.fd = request->log_fd, .events = POLLIN}};
        if (poll(fds, 2, left_ms(frames)) < 0 && errno != EINTR)
            break;
        if (fds[0].revents)
            going = listen_to(request->client_fd, reader, &out);
        if (fds[1].revents && frames->put)
            going &= frames->put(frames->arg, &out);
        if (!fds[1].revents || frames->put)
            continue;
        ssize_t n = read(request->log_fd, piece, PIECE);
        cut = n < 0 && errno != EAGAIN && errno != EINTR;
        going = going && n != 0 && !cut;
        if (n > 0)
            put_piece(&out, base64, piece, (size_t)n);
    }
    websocket_write_close(&out, cut ? WEBSOCKET_INTERNAL_ERROR : WEBSOCKET_NORMAL);
    flush(request->client_fd, &out);
}
