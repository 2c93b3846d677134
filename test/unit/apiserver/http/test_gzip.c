/* Compressed bodies: who accepts them, and that what comes out is what went in. */
#include "unit.h"

#include "http/http_gzip.h"

#include <microhttpd.h>
#include <zlib.h>

#define LEN 300000

static void test_accept_encoding(void **state)
{
    (void)state;
    static const struct {
        const char *header;
        bool accepted;
    } cases[] = {{NULL, false},
                 {"", false},
                 {"gzip", true},
                 {"GZip", true},
                 {"deflate, gzip;q=0.5, br", true},
                 {"br,gzip", true},
                 {"gzip;q=0", false},
                 {"gzip; q=0.000", false},
                 {"gzip;q=0.001", true},
                 {"gzip;q=1, br;q=0", true},
                 {"identity", false},
                 {"xgzip, gzipx", false},
                 {",, ,", false}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
        assert_int_equal(http_gzip_accepted(cases[i].header), cases[i].accepted);
}

static uint8_t byte_at(size_t i)
{
    return (uint8_t)(i * i >> 7);
}

/* packed is the gzip form of the first len bytes. */
static void check_unpacks(const struct buf *packed, size_t len)
{
    static uint8_t out[LEN + 1];
    z_stream z = {.next_in = (Bytef *)packed->data,
                  .avail_in = (uInt)packed->len,
                  .next_out = out,
                  .avail_out = sizeof(out)};
    assert_int_equal(inflateInit2(&z, 15 + 16), Z_OK);
    assert_int_equal(inflate(&z, Z_FINISH), Z_STREAM_END);
    assert_int_equal(z.total_out, len);
    assert_int_equal(z.avail_in, 0);
    inflateEnd(&z);
    for (size_t i = 0; i < len; i++)
        assert_int_equal(out[i], byte_at(i));
}

static void test_whole_bodies(void **state)
{
    (void)state;
    static const size_t lengths[] = {0, 1, LEN};
    for (size_t i = 0; i < sizeof(lengths) / sizeof(*lengths); i++) {
        struct buf body = BUF_INIT;
        for (size_t k = 0; k < lengths[i]; k++)
            buf_putc(&body, (char)byte_at(k));
        http_gzip_whole(&body);
        check_unpacks(&body, lengths[i]);
        buf_free(&body);
    }
}

struct source {
    size_t len, step;
    bool breaks;
    int freed;
};

static ssize_t source_read(void *cls, uint64_t position, char *out, size_t max)
{
    struct source *source = cls;
    size_t n = source->len - position;
    if (!n)
        return source->breaks ? MHD_CONTENT_READER_END_WITH_ERROR : MHD_CONTENT_READER_END_OF_STREAM;
    n = n < source->step ? n : source->step;
    n = n < max ? n : max;
    for (size_t i = 0; i < n; i++)
        out[i] = (char)byte_at(position + i);
    return (ssize_t)n;
}

static void source_free(void *cls)
{
    ((struct source *)cls)->freed++;
}

static void test_streams(void **state)
{
    (void)state;
    static const size_t reads[] = {1, 100, 32768};
    for (size_t i = 0; i < sizeof(reads) / sizeof(*reads); i++) {
        struct source source = {.len = LEN, .step = 7777};
        struct http_gzip *gzip = http_gzip_new(&(struct http_gzip_source){source_read, source_free, &source});
        struct buf packed = BUF_INIT;
        char block[32768];
        ssize_t n;
        while ((n = http_gzip_read(gzip, packed.len, block, reads[i])) > 0)
            buf_append(&packed, block, (size_t)n);
        assert_int_equal(n, MHD_CONTENT_READER_END_OF_STREAM);
        http_gzip_free(gzip);
        assert_int_equal(source.freed, 1);
        check_unpacks(&packed, LEN);
        buf_free(&packed);
    }
}

/* A source that breaks off must not look like one that has ended. */
static void test_a_broken_source(void **state)
{
    (void)state;
    struct source source = {.len = 10, .step = 10, .breaks = true};
    struct http_gzip *gzip = http_gzip_new(&(struct http_gzip_source){source_read, source_free, &source});
    char block[100];
    assert_int_equal(http_gzip_read(gzip, 0, block, sizeof(block)), MHD_CONTENT_READER_END_WITH_ERROR);
    http_gzip_free(gzip);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_accept_encoding),
    cmocka_unit_test(test_whole_bodies),
    cmocka_unit_test(test_streams),
    cmocka_unit_test(test_a_broken_source),
};

UNIT_MAIN(tests)
