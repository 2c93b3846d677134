/* See spdy.h. */
#include "stream/spdy.h"

#include <assert.h>

enum {
    TYPE_SYN_STREAM = 1,
    TYPE_SYN_REPLY = 2,
    TYPE_RST_STREAM = 3,
    TYPE_PING = 6,
    TYPE_GOAWAY = 7,
    FLAG_FIN = 1,
    VERSION = 3,
    HEAD = 8,
    SYN_STREAM_HEAD = 10,
    HEADERS_MAX = 65536,
};

/* The dictionary's words, each with its length before it, … */
static const char *const words[] = {"options",
                                    "head",
                                    "post",
                                    "put",
                                    "delete",
                                    "trace",
                                    "accept",
                                    "accept-charset",
                                    "accept-encoding",
                                    "accept-language",
                                    "accept-ranges",
                                    "age",
                                    "allow",
                                    "authorization",
                                    "cache-control",
                                    "connection",
                                    "content-base",
                                    "content-encoding",
                                    "content-language",
                                    "content-length",
                                    "content-location",
                                    "content-md5",
                                    "content-range",
                                    "content-type",
                                    "date",
                                    "etag",
                                    "expect",
                                    "expires",
                                    "from",
                                    "host",
                                    "if-match",
                                    "if-modified-since",
                                    "if-none-match",
                                    "if-range",
                                    "if-unmodified-since",
                                    "last-modified",
                                    "location",
                                    "max-forwards",
                                    "pragma",
                                    "proxy-authenticate",
                                    "proxy-authorization",
                                    "range",
                                    "referer",
                                    "retry-after",
                                    "server",
                                    "te",
                                    "trailer",
                                    "transfer-encoding",
                                    "upgrade",
                                    "user-agent",
                                    "vary",
                                    "via",
                                    "warning",
                                    "www-authenticate",
                                    "method",
                                    "get",
                                    "status",
                                    "200 OK",
                                    "version",
                                    "HTTP/1.1",
                                    "url",
                                    "public",
                                    "set-cookie",
                                    "keep-alive",
                                    "origin"};

/* … and the text behind them. */
static const char tail[] =
    "100101201202205206300302303304305306307402405406407408409410411412413414415416417502504505"
    "203 Non-Authoritative Information204 No Content301 Moved Permanently400 Bad Request401 Unauthorized"
    "403 Forbidden404 Not Found500 Internal Server Error501 Not Implemented503 Service Unavailable"
    "Jan Feb Mar Apr May Jun Jul Aug Sept Oct Nov Dec 00:00:00 Mon, Tue, Wed, Thu, Fri, Sat, Sun, GMT"
    "chunked,text/html,image/png,image/jpg,image/gif,application/xml,application/xhtml+xml,text/plain,"
    "text/javascript,publicprivatemax-age=gzip,deflate,sdchcharset=utf-8charset=iso-8859-1,utf-,*,enq=0.";

static void put_u32(uint8_t *out, uint32_t value)
{
    out[0] = (uint8_t)(value >> 24);
    out[1] = (uint8_t)(value >> 16);
    out[2] = (uint8_t)(value >> 8);
    out[3] = (uint8_t)value;
}

static uint32_t get_u32(const uint8_t *p)
{
    return (uint32_t)p[0] << 24 | (uint32_t)p[1] << 16 | (uint32_t)p[2] << 8 | p[3];
}

size_t spdy_dictionary(uint8_t out[SPDY_DICTIONARY_MAX])
{
    size_t at = 0;
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        size_t len = strlen(words[i]);
        assert(at + 4 + len <= SPDY_DICTIONARY_MAX);
        put_u32(out + at, (uint32_t)len);
        memcpy(out + at + 4, words[i], len);
        at += 4 + len;
    }
    assert(at + sizeof(tail) - 1 <= SPDY_DICTIONARY_MAX);
    memcpy(out + at, tail, sizeof(tail) - 1);
    return at + sizeof(tail) - 1;
}

void spdy_init(struct spdy *spdy)
{
    uint8_t dictionary[SPDY_DICTIONARY_MAX];
    *spdy = (struct spdy){.next_stream = 1};
    size_t len = spdy_dictionary(dictionary);
    int rc = deflateInit(&spdy->deflate, Z_BEST_SPEED);
    assert(rc == Z_OK);
    rc = deflateSetDictionary(&spdy->deflate, dictionary, (uInt)len);
    assert(rc == Z_OK);
    rc = inflateInit(&spdy->inflate);
    assert(rc == Z_OK);
}

void spdy_init_server(struct spdy *spdy)
{
    spdy_init(spdy);
    spdy->next_stream = 2;
}

void spdy_free(struct spdy *spdy)
{
    deflateEnd(&spdy->deflate);
    inflateEnd(&spdy->inflate);
    buf_free(&spdy->headers);
    buf_free(&spdy->in);
    buf_free(&spdy->out);
}

static void put_control(struct buf *out, uint16_t type, uint8_t flags, const void *payload, size_t len)
{
    uint8_t head[HEAD];
    put_u32(head, 0x80000000u | (uint32_t)VERSION << 16 | type);
    put_u32(head + 4, (uint32_t)flags << 24 | (uint32_t)len);
    buf_append(out, head, sizeof(head));
    buf_append(out, payload, len);
}

/* Headers are compressed in one stream over all frames of a direction, flushed at the end of each. */
static void put_compressed(struct spdy *spdy, struct buf *out, const struct buf *plain)
{
    z_stream *z = &spdy->deflate;
    z->next_in = (Bytef *)plain->data;
    z->avail_in = (uInt)plain->len;
    do {
        buf_reserve(out, 512);
        z->next_out = (Bytef *)out->data + out->len;
        z->avail_out = 512;
        int rc = deflate(z, Z_SYNC_FLUSH);
        assert(rc == Z_OK || rc == Z_BUF_ERROR);
        out->len += 512 - z->avail_out;
    } while (z->avail_out == 0);
}

/* False: they are malformed, or too many. */
static bool take_compressed(struct spdy *spdy, const uint8_t *data, size_t len)
{
    uint8_t dictionary[SPDY_DICTIONARY_MAX];
    struct buf *out = &spdy->headers;
    z_stream *z = &spdy->inflate;
    int rc;
    z->next_in = (Bytef *)(uintptr_t)data;
    z->avail_in = (uInt)len;
    buf_clear(out);
    do {
        buf_reserve(out, 1024);
        z->next_out = (Bytef *)out->data + out->len;
        z->avail_out = 1024;
        rc = inflate(z, Z_SYNC_FLUSH);
        out->len += 1024 - z->avail_out;
        if (rc == Z_NEED_DICT &&
            inflateSetDictionary(z, dictionary, (uInt)spdy_dictionary(dictionary)) != Z_OK)
            return false;
    } while (out->len < HEADERS_MAX && (rc == Z_NEED_DICT || (rc == Z_OK && z->avail_out == 0)));
    return (rc == Z_OK || rc == Z_BUF_ERROR) && out->len < HEADERS_MAX;
}

/* A text with its length before it; NULL: it is cut off. */
static const char *take_text(const struct spdy_frame *frame, size_t *at, size_t *len)
{
    if (frame->len - *at < 4)
        return NULL;
    *len = get_u32((const uint8_t *)frame->data + *at);
    *at += 4;
    if (frame->len - *at < *len)
        return NULL;
    *at += *len;
    return frame->data + *at - *len;
}

const char *spdy_header(const struct spdy_frame *frame, const char *name, size_t *len)
{
    size_t at = 4, name_len; /* the number of headers comes first */
    const char *found;
    while (frame->len >= at && (found = take_text(frame, &at, &name_len)) != NULL) {
        const char *value = take_text(frame, &at, len);
        if (name_len == strlen(name) && !memcmp(found, name, name_len))
            return value;
    }
    return NULL;
}

void spdy_accept(struct spdy *spdy, uint32_t stream)
{
    static const char none[4];
    struct buf plain buf_auto = BUF_INIT;
    struct buf payload buf_auto = BUF_INIT;
    uint8_t head[4];
    put_u32(head, stream);
    buf_append(&payload, head, sizeof(head));
    buf_append(&plain, none, sizeof(none));
    put_compressed(spdy, &payload, &plain);
    put_control(&spdy->out, TYPE_SYN_REPLY, 0, payload.data, payload.len);
}

static void put_text(struct buf *out, const char *text)
{
    uint8_t len[4];
    put_u32(len, (uint32_t)strlen(text));
    buf_append(out, len, 4);
    buf_puts(out, text);
}

uint32_t spdy_open_with(struct spdy *spdy, const char *const (*headers)[2], size_t header_count)
{
    struct buf plain buf_auto = BUF_INIT;
    struct buf payload buf_auto = BUF_INIT;
    uint32_t id = spdy->next_stream;
    uint8_t head[10] = {0}, count[4];
    spdy->next_stream += 2;
    put_u32(head, id);
    put_u32(count, (uint32_t)header_count);
    buf_append(&payload, head, sizeof(head));
    buf_append(&plain, count, sizeof(count));
    for (size_t i = 0; i < header_count; i++) {
        put_text(&plain, headers[i][0]);
        put_text(&plain, headers[i][1]);
    }
    put_compressed(spdy, &payload, &plain);
    put_control(&spdy->out, TYPE_SYN_STREAM, 0, payload.data, payload.len);
    return id;
}

uint32_t spdy_open(struct spdy *spdy, const char *header, const char *value)
{
    const char *const headers[][2] = {{header, value}};
    return spdy_open_with(spdy, headers, 1);
}

void spdy_send(struct spdy *spdy, uint32_t stream, const void *data, size_t len, bool fin)
{
    uint8_t head[HEAD];
    assert(len < SPDY_FRAME_MAX);
    put_u32(head, stream);
    put_u32(head + 4, (fin ? (uint32_t)FLAG_FIN << 24 : 0) | (uint32_t)len);
    buf_append(&spdy->out, head, sizeof(head));
    buf_append(&spdy->out, data, len);
}

void spdy_feed(struct spdy *spdy, const void *data, size_t len)
{
    buf_consume(&spdy->in, spdy->consumed);
    spdy->consumed = 0;
    buf_append(&spdy->in, data, len);
}

static enum spdy_event on_opened(struct spdy *spdy, const uint8_t *payload, size_t len,
                                 struct spdy_frame *frame)
{
    if (len < SYN_STREAM_HEAD || !take_compressed(spdy, payload + SYN_STREAM_HEAD, len - SYN_STREAM_HEAD))
        return SPDY_ERROR;
    *frame = (struct spdy_frame){
        .stream = get_u32(payload) & 0x7fffffff, .data = buf_str(&spdy->headers), .len = spdy->headers.len};
    return SPDY_OPENED;
}

static enum spdy_event on_control(struct spdy *spdy, const uint8_t *p, size_t len, struct spdy_frame *frame)
{
    uint32_t word = get_u32(p);
    uint8_t flags = p[4];
    const uint8_t *payload = p + HEAD;
    bool server = spdy->next_stream % 2 == 0;
    if ((word >> 16 & 0x7fff) != VERSION)
        return SPDY_ERROR;
    switch (word & 0xffff) {
    case TYPE_SYN_STREAM:
        return server ? on_opened(spdy, payload, len, frame) : SPDY_IGNORED;
    case TYPE_SYN_REPLY:
        if (len < 4)
            return SPDY_ERROR;
        *frame =
            (struct spdy_frame){.stream = get_u32(payload) & 0x7fffffff, .fin = flags & FLAG_FIN, .data = ""};
        return frame->fin ? SPDY_DATA : SPDY_ACCEPTED;
    case TYPE_RST_STREAM:
        if (len < 8)
            return SPDY_ERROR;
        *frame = (struct spdy_frame){.stream = get_u32(payload) & 0x7fffffff, .fin = true};
        return SPDY_RESET;
    case TYPE_PING:
        /* As with streams, odd ids are the client's. The peer's are sent back. */
        if (len < 4)
            return SPDY_ERROR;
        if (get_u32(payload) % 2 == server)
            put_control(&spdy->out, TYPE_PING, 0, payload, 4);
        return SPDY_IGNORED;
    case TYPE_GOAWAY:
        return SPDY_GOAWAY;
    default:
        return SPDY_IGNORED;
    }
}

enum spdy_event spdy_next(struct spdy *spdy, struct spdy_frame *frame)
{
    buf_consume(&spdy->in, spdy->consumed);
    spdy->consumed = 0;
    const uint8_t *p = (const uint8_t *)spdy->in.data;
    if (spdy->in.len < HEAD)
        return SPDY_NONE;
    size_t len = get_u32(p + 4) & 0xffffff;
    if (spdy->in.len - HEAD < len)
        return SPDY_NONE;
    spdy->consumed = HEAD + len;
    if (p[0] & 0x80)
        return on_control(spdy, p, len, frame);
    *frame = (struct spdy_frame){.stream = get_u32(p) & 0x7fffffff,
                                 .fin = p[4] & FLAG_FIN,
                                 .data = (const char *)p + HEAD,
                                 .len = len};
    return SPDY_DATA;
}
