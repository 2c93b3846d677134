/* See grpc.h. */
#include "cri/grpc.h"

#include "base/buf.h"
#include "base/clock.h"
#include "base/mem.h"
#include "cri/h2.h"
#include "katena_version.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/queue.h>

#define TICK_US INT64_C(1000000)
/* A new connection costs both sides more than most calls do. */
#define IDLE_MAX 8

struct exchange {
    LIST_ENTRY(exchange) link;
    struct h2 *h2;
    struct buf body;
    int grpc_status; /* -1 until seen */
    char message[512];
    grpc_stream_fn fn; /* NULL: unary */
    void *arg;
    bool stopped;
    bool bad_frame;
};

struct grpc_channel {
    char *address;
    pthread_mutex_t lock; /* everything below */
    bool aborted;
    LIST_HEAD(, exchange) active;
    struct h2 *idle[IDLE_MAX];
    size_t idle_count;
};

/* ---- connections ---- */

struct grpc_channel *grpc_open(const char *address)
{
    struct grpc_channel *channel = mem_zalloc(sizeof(*channel));
    channel->address = mem_strdup(address);
    pthread_mutex_init(&channel->lock, NULL);
    return channel;
}

void grpc_close(struct grpc_channel *channel)
{
    while (channel->idle_count)
        h2_close(channel->idle[--channel->idle_count]);
    pthread_mutex_destroy(&channel->lock);
    free(channel->address);
    free(channel);
}

void grpc_abort(struct grpc_channel *channel)
{
    pthread_mutex_lock(&channel->lock);
    channel->aborted = true;
    for (struct exchange *x = LIST_FIRST(&channel->active); x; x = LIST_NEXT(x, link))
        h2_interrupt(x->h2);
    pthread_mutex_unlock(&channel->lock);
}

/* Gives an exchange its connection. Nothing here waits. */
static int enlist(struct grpc_channel *channel, struct exchange *x, struct err *err)
{
    pthread_mutex_lock(&channel->lock);
    int rc = channel->aborted ? err_set(err, ERR_UNAVAILABLE, "the call was aborted") : 0;
    while (!rc && !x->h2 && channel->idle_count) {
        struct h2 *h2 = channel->idle[--channel->idle_count];
        if (h2_is_ready(h2))
            x->h2 = h2;
        else
            h2_close(h2);
    }
    if (!rc && !x->h2)
        rc = h2_open(&x->h2, channel->address, err);
    if (!rc)
        LIST_INSERT_HEAD(&channel->active, x, link);
    pthread_mutex_unlock(&channel->lock);
    return rc;
}

/* To close the connection of a call that has not ended is what tells the server. */
static void dismiss(struct grpc_channel *channel, struct exchange *x)
{
    pthread_mutex_lock(&channel->lock);
    LIST_REMOVE(x, link);
    if (channel->idle_count < IDLE_MAX && h2_has_ended(x->h2) && h2_is_ready(x->h2))
        channel->idle[channel->idle_count++] = x->h2;
    else
        h2_close(x->h2);
    pthread_mutex_unlock(&channel->lock);
}

/* ---- the answer ---- */

long grpc_frame_length(const void *data, size_t len)
{
    const uint8_t *p = data;
    if (len < 5)
        return 0;
    uint32_t size = (uint32_t)p[1] << 24 | (uint32_t)p[2] << 16 | (uint32_t)p[3] << 8 | p[4];
    if (p[0] != 0 || size > GRPC_MESSAGE_MAX)
        return -1;
    return len - 5 < size ? 0 : (long)size + 5;
}

/* A stream's callback gets each message when it is whole. */
static void on_body(void *arg, const void *data, size_t len)
{
    struct exchange *x = arg;
    if (x->stopped || x->bad_frame)
        return;
    buf_append(&x->body, data, len);
    long n = grpc_frame_length(x->body.data, x->body.len);
    for (; x->fn && n > 0 && !x->stopped; n = grpc_frame_length(x->body.data, x->body.len)) {
        x->stopped = !x->fn(x->arg, x->body.data + 5, (size_t)n - 5);
        buf_consume(&x->body, (size_t)n);
    }
    x->bad_frame = n < 0 || x->body.len > GRPC_MESSAGE_MAX + 5;
}

/* grpc-message is percent-encoded UTF-8. */
static void percent_decode(char *out, size_t max, const char *in, size_t len)
{
    size_t o = 0;
    for (size_t i = 0; i < len && o + 1 < max; i++) {
        unsigned value;
        if (in[i] == '%' && i + 2 < len && sscanf(in + i + 1, "%2x", &value) == 1) {
            out[o++] = (char)value;
            i += 2;
        } else {
            out[o++] = in[i];
        }
    }
    out[o] = '\0';
}

static void on_header(void *arg, const char *name, const char *value)
{
    struct exchange *x = arg;
    if (!strcmp(name, "grpc-status"))
        x->grpc_status = (int)strtol(value, NULL, 10);
    else if (!strcmp(name, "grpc-message"))
        percent_decode(x->message, sizeof(x->message), value, strlen(value));
}

/* The codes of grpc-status that say something to our callers. */
static int status_code(int grpc_status)
{
    switch (grpc_status) {
    case 3:  /* INVALID_ARGUMENT */
    case 11: /* OUT_OF_RANGE */
        return ERR_INVALID;
    case 4:
        return ERR_TIMEOUT; /* DEADLINE_EXCEEDED */
    case 5:
        return ERR_NOT_FOUND;
    case 6:
        return ERR_EXISTS;
    case 12:
        return ERR_METHOD; /* UNIMPLEMENTED */
    case 1:                /* CANCELLED */
    case 8:                /* RESOURCE_EXHAUSTED */
    case 10:               /* ABORTED */
    case 14:
        return ERR_UNAVAILABLE;
    default:
        return ERR_INTERNAL;
    }
}

bool grpc_is_final(int rc)
{
    return rc && rc != ERR_TIMEOUT && rc != ERR_UNAVAILABLE && rc != ERR_CORRUPT;
}

/* ---- a call ---- */

static void pack_frame(struct buf *out, const ProtobufCMessage *request)
{
    size_t size = protobuf_c_message_get_packed_size(request);
    uint8_t head[5] = {0, (uint8_t)(size >> 24), (uint8_t)(size >> 16), (uint8_t)(size >> 8), (uint8_t)size};
    buf_append(out, head, sizeof(head));
    buf_reserve(out, size);
    protobuf_c_message_pack(request, (uint8_t *)out->data + out->len);
    out->len += size;
}

/* Until the answer has ended, or a stream's callback has had enough. */
static int await(struct exchange *x, int64_t deadline_us, struct err *err)
{
    int64_t tick_us = 0;
    while (!h2_has_ended(x->h2) && !x->stopped) {
        int rc = h2_advance(x->h2, tick_us < deadline_us ? tick_us : deadline_us, err);
        if (x->stopped)
            break;
        if (x->bad_frame)
            return err_set(err, ERR_CORRUPT, "malformed response");
        if (rc || h2_has_ended(x->h2))
            return rc;
        int64_t now_us = clock_mono_us();
        if (now_us >= deadline_us)
            return err_set(err, ERR_TIMEOUT, "no response in time");
        if (now_us >= tick_us) {
            tick_us = now_us + TICK_US;
            x->stopped = x->fn && !x->fn(x->arg, NULL, 0);
        }
    }
    return 0;
}

/* Sends the request and lets the callbacks take the answer. */
static int transfer(struct grpc_channel *channel, const char *method, const ProtobufCMessage *request,
                    int64_t timeout_ms, struct exchange *x, struct err *err)
{
    static const char agent[] = "katena/" KATENA_VERSION;
    static const char *const headers[] = {"containerd-namespace", "k8s.io", "content-type",
                                          "application/grpc",     "te",     "trailers",
                                          "user-agent",           agent,    NULL};
    bool containerd = !strncmp(method, GRPC_CONTAINERD, strlen(GRPC_CONTAINERD));
    struct buf frame buf_auto = BUF_INIT;
    struct err why;
    pack_frame(&frame, request);
    const struct h2_post post = {
        method, containerd ? headers : headers + 2, frame.data, frame.len, on_header, on_body, x};
    int rc = enlist(channel, x, &why);
    if (!rc) {
        h2_begin(x->h2, &post);
        rc = await(x, timeout_ms > 0 ? clock_mono_us() + timeout_ms * 1000 : INT64_MAX, &why);
        dismiss(channel, x);
    }
    if (rc)
        return err_set(err, rc, "%s: %s", method, why.message);
    if (x->stopped || x->grpc_status == 0)
        return 0;
    return x->grpc_status > 0 ? err_set(err, status_code(x->grpc_status), "%s", x->message)
                              : err_set(err, ERR_UNAVAILABLE, "%s: the response has no grpc-status", method);
}

int grpc_call(struct grpc_channel *channel, const char *method, const ProtobufCMessage *request,
              const ProtobufCMessageDescriptor *response_type, int64_t timeout_ms, ProtobufCMessage **out,
              struct err *err)
{
    struct exchange x = {.grpc_status = -1};
    int rc = transfer(channel, method, request, timeout_ms, &x, err);
    if (rc == 0 && out) {
        long n = grpc_frame_length(x.body.data, x.body.len);
        *out = n >= 5 ? protobuf_c_message_unpack(response_type, NULL, (size_t)n - 5,
                                                  (const uint8_t *)x.body.data + 5)
                      : NULL;
        if (!*out)
            rc = err_set(err, ERR_CORRUPT, "%s: malformed response", method);
    }
    buf_free(&x.body);
    return rc;
}

/* *stopped: fn has ended it, not the server. */
static int transfer_while(struct grpc_channel *channel, const char *method, const ProtobufCMessage *request,
                          grpc_stream_fn fn, void *arg, bool *stopped, struct err *err)
{
    struct exchange x = {.grpc_status = -1, .fn = fn, .arg = arg};
    int rc = transfer(channel, method, request, 0, &x, err);
    *stopped = x.stopped;
    buf_free(&x.body);
    return rc;
}

int grpc_stream(struct grpc_channel *channel, const char *method, const ProtobufCMessage *request,
                grpc_stream_fn fn, void *arg, struct err *err)
{
    bool stopped;
    int rc = transfer_while(channel, method, request, fn, arg, &stopped, err);
    return rc || stopped ? rc : err_set(err, ERR_UNAVAILABLE, "%s: the stream ended", method);
}

int grpc_call_while(struct grpc_channel *channel, const char *method, const ProtobufCMessage *request,
                    grpc_stream_fn fn, void *arg, struct err *err)
{
    bool stopped;
    int rc = transfer_while(channel, method, request, fn, arg, &stopped, err);
    return rc || !stopped ? rc : err_set(err, ERR_TIMEOUT, "%s: no response in time", method);
}
