/*
 * Double-buffered streaming of long responses that are expensive to produce: a pool thread fills one block
 * while the previous one is sent. So a response has two blocks at a time, whatever its length, and a client
 * that does not read occupies no thread.
 *
 * The connection's thread owns `front`. The pool's thread owns `back` and the source from when its job is
 * queued until `meeting` is DONE. Both share the pump, and the last to finish frees it.
 */
#include "http/http_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "http/http_gzip.h"
#include "http/http_watchdog.h"
#include "pki/rotation.h"

#include <assert.h>
#include <string.h>
#include <sys/param.h>

#define CHUNK (16 * 1024 - 8) /* with its frame a whole record of TLS: each is sent by itself */
#define BLOCK (8 * CHUNK)

struct block {
    char *bytes;
    size_t len, sent;
    ssize_t end; /* what the source said behind it; 0: more follows */
};

struct http_pump {
    struct fair_job job;
    struct api_http *http;
    struct MHD_Connection *mhd;
    struct http_sender *sender; /* the connection's */
    char *user;
    struct http_stream stream; /* notices that the client hangs up */
    struct http_gzip_source source;
    struct block front, back;
    http_pump_ready_fn ready; /* NULL: none */
    bool resting;             /* no block is being made, and the source is the connection's */
    int64_t budget_us;        /* what is left for making blocks: a slow link takes nothing of it */
    atomic_int meeting;
    atomic_uint holders;
};

static void release(struct http_pump *pump)
{
    if (atomic_fetch_sub(&pump->holders, 1) > 1)
        return;
    pump->source.free(pump->source.cls);
    free(pump->front.bytes);
    free(pump->back.bytes);
    free(pump->user);
    free(pump);
}

static void make_block(struct fair_job *job)
{
    struct http_pump *pump = (struct http_pump *)job; /* its first member */
    struct block *block = &pump->back;
    int64_t until_us = clock_mono_us() + pump->budget_us;
    http_stream_limit(&pump->stream, until_us);
    if (pump->http->on_aside)
        pump->http->on_aside(pump->http->on_aside_arg);
    *block = (struct block){.bytes = block->bytes ? block->bytes : mem_alloc(BLOCK)};
    while (block->len < BLOCK && !block->end) {
        ssize_t n = MHD_CONTENT_READER_END_WITH_ERROR;
        if (!atomic_load(&pump->stream.ended))
            n = pump->source.read(pump->source.cls, 0, block->bytes + block->len, BLOCK - block->len);
        block->len += n > 0 ? (size_t)n : 0;
        block->end = n < 0 ? n : 0;
    }
    http_stream_limit(&pump->stream, 0);
    pump->budget_us = until_us - clock_mono_us();
    http_meeting_done(pump->http, pump->mhd, &pump->meeting);
    release(pump);
}

static void begin_block(struct http_pump *pump)
{
    atomic_store(&pump->meeting, HTTP_RUNNING);
    atomic_fetch_add(&pump->holders, 1);
    fair_queue_put(pump->http->costly, &pump->job, pump->user, true);
}

/* What the source only has to copy needs no other thread. 0: there is no more of it, and a block is begun. */
static size_t read_ready(struct http_pump *pump, char *out, size_t max)
{
    if (!pump->ready(pump->source.cls)) {
        pump->resting = false;
        begin_block(pump);
        return 0;
    }
    ssize_t n = pump->source.read(pump->source.cls, 0, out, max);
    assert(n > 0);
    pump->sender->more = pump->ready(pump->source.cls);
    return (size_t)n;
}

static ssize_t read_front(struct http_pump *pump, char *out, size_t max)
{
    max = MIN(max, CHUNK);
    if (pump->front.sent == pump->front.len) {
        if (pump->front.end)
            return pump->front.end;
        size_t ready = pump->resting ? read_ready(pump, out, max) : 0;
        if (ready)
            return (ssize_t)ready;
        if (!http_meeting_wait(pump->http, pump->mhd, &pump->meeting))
            return 0;
        struct block sent = pump->front;
        pump->front = pump->back;
        pump->back = sent;
        pump->resting = pump->ready && pump->ready(pump->source.cls);
        if (!pump->front.end && !pump->resting)
            begin_block(pump);
        if (!pump->front.len)
            return pump->front.end;
    }
    size_t n = MIN(pump->front.len - pump->front.sent, max);
    memcpy(out, pump->front.bytes + pump->front.sent, n);
    pump->front.sent += n;
    pump->sender->more = pump->front.sent < pump->front.len;
    return (ssize_t)n;
}

/* The keys are checked last, since reading a Secret may retire them. */
static ssize_t read_chunk(void *cls, uint64_t position, char *out, size_t max)
{
    struct http_pump *pump = cls;
    (void)position;
    ssize_t n = read_front(pump, out, max);
    return n > 0 && pki_is_retired(pump->http->server->pki) ? MHD_CONTENT_READER_END_WITH_ERROR : n;
}

/* What the source has made already leaves while the first block is made. */
static void take_made(struct http_pump *pump, size_t made)
{
    pump->front.bytes = mem_alloc(BLOCK);
    ssize_t n = pump->source.read(pump->source.cls, 0, pump->front.bytes, MIN(made, BLOCK));
    assert(n > 0);
    pump->front.len = (size_t)n;
}

static void pump_free(void *cls)
{
    struct http_pump *pump = cls;
    http_stream_close(&pump->stream);
    atomic_store(&pump->stream.ended, true); /* a block that is being made is for nobody */
    release(pump);
}

enum MHD_Result http_pump_reply(struct http_request *request, int status, const char *content_type,
                                const struct http_gzip_source *source, size_t made, http_pump_ready_fn ready,
                                const atomic_bool **left)
{
    struct http_pump *pump = mem_zalloc(sizeof(*pump));
    bool packed = http_reads_gzip(request);
    pump->job.fn = make_block;
    pump->http = request->http;
    pump->mhd = request->mhd;
    pump->sender = &request->connection->sender;
    pump->user = mem_strdup(request->who->name);
    pump->source =
        packed ? (struct http_gzip_source){http_gzip_read, http_gzip_free, http_gzip_new(source)} : *source;
    pump->ready = packed ? NULL : ready;
    pump->budget_us = request->query.budget_us;
    pump->stream.in_work = true;
    atomic_init(&pump->holders, 1);
    http_stream_open(&pump->stream, request, 0);
    *left = &pump->stream.ended;
    http_spare(request);
    if (made && !packed)
        take_made(pump, made);
    begin_block(pump);
    struct MHD_Response *response =
        http_response_from_callback(MHD_SIZE_UNKNOWN, HTTP_BLOCK_SIZE, read_chunk, pump, pump_free);
    MHD_add_response_header(response, "Content-Type", content_type);
    if (packed)
        http_tell_gzip(response);
    return http_queue(request, status, response);
}
