/*
 * exec, attach and port-forward for WebSocket clients. The first byte of each message is a channel; each
 * channel is one SPDY stream towards the runtime. Those of a command:
 *
 *     0 stdin   1 stdout   2 stderr   3 error (a Status at the end)   4 resize
 *
 * and of the I-th port: 2 * I data, 2 * I + 1 errors. Each of these begins with the port's number in two
 * bytes, the lower one first.
 *
 * In v5, a message on channel 255 names a channel that the client has closed; so the runtime learns of the
 * end of stdin. With a base64 subprotocol the messages are text: the channel as a digit, then base64.
 */
#include "stream/stream_internal.h"

#include "base/mem.h"
#include "stream/spdy.h"
#include "stream/websocket.h"

#include <sodium.h>
#include <stdio.h>

#define COMMAND_CHANNELS 5
#define CHANNELS_MAX 128
#define CHANNEL_CLOSE 255
#define PONG_EVERY 65536 /* bytes of output */

enum { CLIENT, UPSTREAM };
enum { CHANNEL_STDIN, CHANNEL_STDOUT, CHANNEL_STDERR, CHANNEL_ERROR, CHANNEL_RESIZE };

struct channel {
    uint32_t stream; /* 0: not open */
    bool takes;      /* what the client sends */
    bool gives;      /* something to the client */
    bool ended;      /* the runtime's side of it */
    bool closed;     /* ours */
    bool spoke;      /* the runtime has sent something */
};

struct translation {
    struct stream__end ends[2];
    struct websocket_reader *reader;
    struct spdy spdy;
    struct channel channels[CHANNELS_MAX];
    unsigned count;
    size_t since_pong; /* bytes of output */
    bool forwards;     /* ports; else it is a command */
    bool base64;
    bool v5;
    bool has_status; /* success is told, too */
    bool going;
    bool close_sent; /* our close frame is on its way: nothing may follow it */
};

static void open_command(struct translation *t, const struct stream_request *request)
{
    static const char *const types[COMMAND_CHANNELS] = {"stdin", "stdout", "stderr", "error", "resize"};
    const bool wanted[COMMAND_CHANNELS] = {request->stdin_, request->stdout_,
                                           request->stderr_ && !request->tty, true, request->tty};
    /* The runtime waits for exactly these streams; the error stream comes first, as with kubectl's own. */
    static const int order[COMMAND_CHANNELS] = {CHANNEL_ERROR, CHANNEL_STDIN, CHANNEL_STDOUT, CHANNEL_STDERR,
                                                CHANNEL_RESIZE};
    t->count = COMMAND_CHANNELS;
    for (int i = 0; i < COMMAND_CHANNELS; i++) {
        int channel = order[i];
        bool takes = channel == CHANNEL_STDIN || channel == CHANNEL_RESIZE;
        if (wanted[channel])
            t->channels[channel] = (struct channel){
                .stream = spdy_open(&t->spdy, "streamtype", types[channel]), .takes = takes, .gives = !takes};
    }
}

static uint32_t open_port(struct translation *t, const char *type, int port, size_t request)
{
    char port_text[16], request_text[24];
    const char *const headers[][2] = {{"streamtype", type}, {"port", port_text}, {"requestid", request_text}};
    snprintf(port_text, sizeof(port_text), "%d", port);
    snprintf(request_text, sizeof(request_text), "%zu", request);
    return spdy_open_with(&t->spdy, headers, 3);
}

static void close_channel(struct translation *t, unsigned channel)
{
    if (channel >= t->count || !t->channels[channel].stream || t->channels[channel].closed)
        return;
    t->channels[channel].closed = true;
    spdy_send(&t->spdy, t->channels[channel].stream, "", 0, true);
}

static void on_channel(struct translation *t, unsigned channel, const char *data, size_t len)
{
    const struct channel *c = channel < t->count ? &t->channels[channel] : NULL;
    if (channel == CHANNEL_CLOSE && t->v5 && len > 0)
        close_channel(t, (unsigned char)data[0]);
    else if (c && c->takes && !c->closed && len > 0)
        spdy_send(&t->spdy, c->stream, data, len, false);
}

static void on_message(struct translation *t, const char *data, size_t len)
{
    if (len == 0)
        return;
    if (!t->base64) {
        on_channel(t, (unsigned char)data[0], data + 1, len - 1);
        return;
    }
    unsigned char *plain mem_auto = mem_alloc(len);
    size_t got = 0;
    if (sodium_base642bin(plain, len, data + 1, len - 1, NULL, &got, NULL, sodium_base64_VARIANT_ORIGINAL) ==
        0)
        on_channel(t, (unsigned)(data[0] - '0'), (const char *)plain, got);
}

static void send_close(struct translation *t, unsigned status)
{
    if (!t->close_sent)
        websocket_write_close(&t->ends[CLIENT].out, status);
    t->close_sent = true;
}

static void read_client(struct translation *t)
{
    enum websocket_opcode opcode;
    const char *data;
    size_t len;
    int rc;
    while (t->going && (rc = websocket_reader_next(t->reader, &opcode, &data, &len)) != 0) {
        if (rc < 0 || opcode == WEBSOCKET_CLOSE) {
            send_close(t, rc < 0 ? (unsigned)-rc : WEBSOCKET_NORMAL);
            t->going = false;
        } else if (opcode == WEBSOCKET_PING) {
            websocket_write(&t->ends[CLIENT].out, WEBSOCKET_PONG, data, len);
        } else if (opcode != WEBSOCKET_PONG) {
            on_message(t, data, len);
        }
    }
}

/* kubectl gives up after a minute without a pong. On a slow link, the answer to its ping can wait longer than
 * that behind the output, so pongs are also sent unasked, which RFC 6455 allows. */
static void intersperse_pong(struct translation *t, size_t len)
{
    t->since_pong += len;
    if (t->since_pong <= PONG_EVERY)
        return;
    websocket_write(&t->ends[CLIENT].out, WEBSOCKET_PONG, "", 0);
    t->since_pong = len;
}

static void send_channel(struct translation *t, unsigned channel, const char *data, size_t len)
{
    struct buf message buf_auto = BUF_INIT;
    if (!t->forwards)
        intersperse_pong(t, len);
    if (t->base64) {
        size_t max = sodium_base64_encoded_len(len, sodium_base64_VARIANT_ORIGINAL);
        buf_putc(&message, (char)('0' + channel));
        buf_reserve(&message, max);
        sodium_bin2base64(message.data + 1, max, (const unsigned char *)data, len,
                          sodium_base64_VARIANT_ORIGINAL);
        message.len += max - 1;
    } else {
        buf_putc(&message, (char)channel);
        buf_append(&message, data, len);
    }
    websocket_write(&t->ends[CLIENT].out, t->base64 ? WEBSOCKET_TEXT : WEBSOCKET_BINARY, message.data,
                    message.len);
}

/* A command is over when all that it says has ended: behind the error stream's end there may still come
 * output. Ports are, as with Kubernetes, when one of their connections has ended. */
static bool is_over(const struct translation *t)
{
    bool all = true, any = false;
    for (unsigned channel = 0; channel < t->count; channel++) {
        const struct channel *c = &t->channels[channel];
        all = all && (!c->gives || c->ended);
        any = any || (c->takes && c->ended);
    }
    return t->forwards ? any : all;
}

static void on_stream(struct translation *t, const struct spdy_frame *frame)
{
    for (unsigned channel = 0; channel < t->count; channel++) {
        struct channel *c = &t->channels[channel];
        if (c->stream != frame->stream || c->ended)
            continue;
        if (frame->len > 0 && c->gives)
            send_channel(t, channel, frame->data, frame->len);
        c->spoke |= frame->len > 0;
        c->ended = frame->fin;
    }
    if (is_over(t))
        t->going = false;
}

static void open_ports(struct translation *t, const struct stream_request *request)
{
    t->forwards = true;
    t->count = (unsigned)request->port_count * 2;
    for (unsigned i = 0; i < request->port_count; i++) {
        int port = request->ports[i];
        const char bytes[2] = {(char)(port & 0xff), (char)(port >> 8)};
        t->channels[2 * i + 1] = (struct channel){.stream = open_port(t, "error", port, i), .gives = true};
        close_channel(t, 2 * i + 1);
        t->channels[2 * i] =
            (struct channel){.stream = open_port(t, "data", port, i), .takes = true, .gives = true};
        send_channel(t, 2 * i, bytes, sizeof(bytes));
        send_channel(t, 2 * i + 1, bytes, sizeof(bytes));
    }
}

static void read_upstream(struct translation *t)
{
    struct spdy_frame frame;
    for (;;) {
        switch (spdy_next(&t->spdy, &frame)) {
        case SPDY_NONE:
            return;
        case SPDY_DATA:
            on_stream(t, &frame);
            break;
        case SPDY_RESET:
            frame.len = 0;
            on_stream(t, &frame);
            break;
        case SPDY_ERROR:
            t->going = false;
            return;
        case SPDY_OPENED:
        case SPDY_ACCEPTED:
        case SPDY_GOAWAY:
        case SPDY_IGNORED:
            break;
        }
    }
}

/* A client takes a normal close without a failure before it for a command's success. */
static bool is_broken_off(const struct translation *t)
{
    const struct channel *error = &t->channels[CHANNEL_ERROR];
    return !t->forwards && !error->spoke && (t->has_status || !error->ended);
}

static void send_written(struct translation *t)
{
    buf_append(&t->ends[UPSTREAM].out, t->spdy.out.data, t->spdy.out.len);
    buf_clear(&t->spdy.out);
}

static void run(struct translation *t)
{
    struct stream__end *client = &t->ends[CLIENT], *upstream = &t->ends[UPSTREAM];
    while (t->going) {
        send_written(t);
        client->wanted = upstream->out.len < STREAM_BACKLOG;
        upstream->wanted = client->out.len < STREAM_BACKLOG;
        if (!stream__step(t->ends, 2))
            break;
        websocket_reader_feed(t->reader, client->in, client->got);
        read_client(t);
        spdy_feed(&t->spdy, upstream->in, upstream->got);
        read_upstream(t);
        if (client->eof || upstream->eof)
            break;
    }
    bool left = client->eof || t->reader->closed;
    if (!client->eof) {
        send_close(t, is_broken_off(t) ? WEBSOCKET_INTERNAL_ERROR : WEBSOCKET_NORMAL);
        stream__linger(client, t->reader);
    }
    send_written(t);
    if (left)
        stream__deliver(upstream, client->stop);
}

void stream__translate(const struct stream_request *request, struct websocket_reader *reader, int upstream_fd,
                       const struct buf *rest)
{
    struct translation t = {.reader = reader, .going = true};
    stream__end_init(&t.ends[CLIENT], request->client_fd);
    t.ends[CLIENT].stop = request->stop;
    stream__end_init(&t.ends[UPSTREAM], upstream_fd);
    t.base64 = strstr(request->subprotocol, "base64") != NULL;
    t.v5 = strncmp(request->subprotocol, "v5.", 3) == 0;
    t.has_status = t.v5 || strncmp(request->subprotocol, "v4.", 3) == 0;
    spdy_init(&t.spdy);
    if (request->use == STREAM_PORTS) {
        open_ports(&t, request);
    } else {
        open_command(&t, request);
        /* An empty message tells the client that the connection stands. */
        send_channel(&t,
                     request->stdout_   ? CHANNEL_STDOUT
                     : request->stderr_ ? CHANNEL_STDERR
                                        : CHANNEL_ERROR,
                     "", 0);
    }
    websocket_reader_feed(reader, request->early, request->early_len);
    read_client(&t);
    spdy_feed(&t.spdy, rest->data, rest->len);
    read_upstream(&t);
    run(&t);
    spdy_free(&t.spdy);
    for (int i = 0; i < 2; i++)
        stream__end_free(&t.ends[i]);
}
