/* See http_gzip.h. */
#include "http/http_gzip.h"

#include "base/mem.h"

#include <assert.h>
#include <microhttpd.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <zlib.h>

#define BLOCK_SIZE (16 * 1024)
#define WINDOW_GZIP (15 + 16) /* the largest window, in gzip's frame */

struct http_gzip {
    struct http_gzip_source source;
    uint64_t position; /* in the source */
    z_stream z;
    ssize_t end;   /* what the source said at its end; 0 before */
    bool finished; /* the last byte has been given */
    char block[BLOCK_SIZE];
};

bool http_gzip_accepted(const char *accept_encoding)
{
    for (const char *p = accept_encoding ? accept_encoding : ""; *p;) {
        p += strspn(p, " \t,");
        size_t len = strcspn(p, ",");
        size_t name = strcspn(p, " \t,;");
        if (name == 4 && strncasecmp(p, "gzip", 4) == 0) {
            const char *quality = memmem(p, len, "q=", 2);
            /* "q=0", "q=0.000": not acceptable. */
            return !quality || quality[2 + strspn(quality + 2, "0.")] >= '1';
        }
        p += len;
    }
    return false;
}

/* The fastest level: it takes away most of what JSON repeats. */
static void start(z_stream *z)
{
    *z = (z_stream){0};
    int rc = deflateInit2(z, Z_BEST_SPEED, Z_DEFLATED, WINDOW_GZIP, MAX_MEM_LEVEL, Z_DEFAULT_STRATEGY);
    if (rc != Z_OK)
        abort(); /* no memory, as in mem.h */
}

void http_gzip_whole(struct buf *body)
{
    z_stream z;
    struct buf out = BUF_INIT;
    start(&z);
    size_t room = deflateBound(&z, body->len);
    buf_reserve(&out, room);
    z.next_in = (Bytef *)body->data;
    z.avail_in = (uInt)body->len;
    z.next_out = (Bytef *)out.data;
    z.avail_out = (uInt)room;
    int rc = deflate(&z, Z_FINISH);
    assert(rc == Z_STREAM_END);
    (void)rc;
    out.len = z.total_out;
    deflateEnd(&z);
    buf_free(body);
    *body = out;
}

struct http_gzip *http_gzip_new(const struct http_gzip_source *source)
{
    struct http_gzip *gzip = mem_alloc(sizeof(*gzip));
    gzip->source = *source;
    gzip->position = 0;
    gzip->end = 0;
    gzip->finished = false;
    start(&gzip->z);
    return gzip;
}

static void take_block(struct http_gzip *gzip)
{
    ssize_t n = gzip->source.read(gzip->source.cls, gzip->position, gzip->block, sizeof(gzip->block));
    gzip->end = n < 0 ? n : 0;
    gzip->z.next_in = (Bytef *)gzip->block;
    gzip->z.avail_in = n > 0 ? (uInt)n : 0;
    gzip->position += n > 0 ? (uint64_t)n : 0;
}

ssize_t http_gzip_read(void *cls, uint64_t position, char *out, size_t max)
{
    struct http_gzip *gzip = cls;
    (void)position;
    gzip->z.next_out = (Bytef *)out;
    gzip->z.avail_out = (uInt)max;
    while (gzip->z.avail_out > 0 && !gzip->finished) {
        if (!gzip->z.avail_in && !gzip->end)
            take_block(gzip);
        if (gzip->end == MHD_CONTENT_READER_END_WITH_ERROR)
            return gzip->end;
        gzip->finished = deflate(&gzip->z, gzip->end ? Z_FINISH : Z_NO_FLUSH) == Z_STREAM_END;
    }
    size_t n = max - gzip->z.avail_out;
    return n ? (ssize_t)n : MHD_CONTENT_READER_END_OF_STREAM;
}

void http_gzip_free(void *cls)
{
    struct http_gzip *gzip = cls;
    deflateEnd(&gzip->z);
    gzip->source.free(gzip->source.cls);
    free(gzip);
}
