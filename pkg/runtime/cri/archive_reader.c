/* See archive_reader.h. */
#include "cri/archive_reader.h"

#include "base/mem.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>
#include <zlib.h>
#include <zstd.h>

#define CHUNK ((size_t)128 * 1024)
#define MAGIC_SIZE 4
#define GZIP_MAGIC "\x1f\x8b"
#define ZSTD_MAGIC "\x28\xb5\x2f\xfd"
#define ZSTD_SKIPPABLE_MAGIC "\x2a\x4d\x18" /* behind one other byte: pzstd begins so */
#define GZIP_WINDOW_BITS (MAX_WBITS + 16)

enum format { PLAIN, GZIP, ZSTD };

struct archive_reader {
    int fd;
    off_t start; /* -1: it is a pipe */
    enum format format;
    z_stream gzip;
    ZSTD_DCtx *zstd;
    bool within_frame; /* the file must not end here */
    size_t at, len;    /* of input */
    unsigned char input[CHUNK];
};

static enum format format_of(const unsigned char *magic, size_t len)
{
    if (len < MAGIC_SIZE)
        return PLAIN;
    if (!memcmp(magic, ZSTD_MAGIC, 4) || !memcmp(magic + 1, ZSTD_SKIPPABLE_MAGIC, 3))
        return ZSTD;
    return !memcmp(magic, GZIP_MAGIC, 2) ? GZIP : PLAIN;
}

struct archive_reader *archive_reader_open(const char *path, struct err *err)
{
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC); /* not to wait at a FIFO */
    if (fd < 0) {
        err_set_errno(err, "open");
        return NULL;
    }
    return archive_reader_of_fd(fd, err);
}

struct archive_reader *archive_reader_of_fd(int fd, struct err *err)
{
    struct archive_reader *r = mem_zalloc(sizeof(*r));
    r->fd = fd;
    r->start = lseek(fd, 0, SEEK_CUR);
    for (ssize_t n; r->len < MAGIC_SIZE && (n = read(fd, r->input + r->len, MAGIC_SIZE - r->len)) > 0;)
        r->len += (size_t)n; /* an error comes again with the next read */
    r->format = format_of(r->input, r->len);
    r->zstd = r->format == ZSTD ? ZSTD_createDCtx() : NULL;
    if (r->format == GZIP ? inflateInit2(&r->gzip, GZIP_WINDOW_BITS) == Z_OK : r->format == PLAIN || r->zstd)
        return r;
    archive_reader_close(r);
    err_set(err, ERR_INTERNAL, "no memory to decompress it");
    return NULL;
}

bool archive_reader_can_rewind(const struct archive_reader *r)
{
    return r->start >= 0;
}

bool archive_reader_rewind(struct archive_reader *r)
{
    r->at = r->len = 0;
    r->within_frame = false;
    if (r->format == GZIP)
        inflateReset(&r->gzip);
    if (r->zstd)
        ZSTD_DCtx_reset(r->zstd, ZSTD_reset_session_only);
    return lseek(r->fd, r->start, SEEK_SET) >= 0;
}

void archive_reader_close(struct archive_reader *r)
{
    if (!r)
        return;
    if (r->format == GZIP)
        inflateEnd(&r->gzip);
    if (r->zstd)
        ZSTD_freeDCtx(r->zstd);
    close(r->fd);
    free(r);
}

/* Both take from input what they can, and return how many bytes that gave. A file may have several frames. */
static ssize_t step_gzip(struct archive_reader *r, void *out, size_t len, struct err *err)
{
    z_stream *z = &r->gzip;
    z->next_in = r->input + r->at;
    z->avail_in = (uInt)(r->len - r->at);
    z->next_out = out;
    z->avail_out = (uInt)len;
    int status = inflate(z, Z_NO_FLUSH);
    if (status != Z_OK && status != Z_STREAM_END && status != Z_BUF_ERROR)
        return err_set(err, ERR_CORRUPT, "gzip: %s", z->msg ?: "damaged data");
    r->at = r->len - z->avail_in;
    r->within_frame = status != Z_STREAM_END;
    if (status == Z_STREAM_END)
        inflateReset(z);
    return (ssize_t)(len - z->avail_out);
}

static ssize_t step_zstd(struct archive_reader *r, void *out, size_t len, struct err *err)
{
    ZSTD_inBuffer from = {r->input, r->len, r->at};
    ZSTD_outBuffer to = {out, len, 0};
    size_t status = ZSTD_decompressStream(r->zstd, &to, &from);
    if (ZSTD_isError(status))
        return err_set(err, ERR_CORRUPT, "zstd: %s", ZSTD_getErrorName(status));
    r->at = from.pos;
    r->within_frame = status != 0;
    return (ssize_t)to.pos;
}

static ssize_t read_file(struct archive_reader *r, void *out, size_t len, struct err *err)
{
    ssize_t n = read(r->fd, out, len);
    return n < 0 ? err_set_errno(err, "read") : n;
}

/* The bytes by which the format was detected come first. */
static ssize_t read_plain(struct archive_reader *r, void *out, size_t len, struct err *err)
{
    size_t n = r->len - r->at < len ? r->len - r->at : len;
    memcpy(out, r->input + r->at, n);
    r->at += n;
    return n ? (ssize_t)n : read_file(r, out, len, err);
}

/* 0 at the end. */
static ssize_t decompress(struct archive_reader *r, void *out, size_t len, struct err *err)
{
    for (;;) {
        if (r->at == r->len) {
            ssize_t got = read_file(r, r->input, CHUNK, err);
            if (got < 0 || (!got && !r->within_frame))
                return got;
            r->at = 0;
            r->len = (size_t)got;
        }
        ssize_t n = (r->format == GZIP ? step_gzip : step_zstd)(r, out, len, err);
        if (n)
            return n;
        if (!r->len && r->within_frame)
            return err_set(err, ERR_CORRUPT, "the file is truncated");
    }
}

ssize_t archive_reader_read(struct archive_reader *r, void *out, size_t len, struct err *err)
{
    size_t done = 0;
    for (ssize_t n = 1; n && done < len; done += (size_t)n) {
        size_t part = len - done < CHUNK ? len - done : CHUNK;
        n = (r->format == PLAIN ? read_plain : decompress)(r, (char *)out + done, part, err);
        if (n < 0)
            return n;
    }
    return (ssize_t)done;
}

bool archive_reader_skip(struct archive_reader *r, uint64_t len)
{
    if (r->format == PLAIN && r->at == r->len)
        return len <= INT64_MAX && lseek(r->fd, (off_t)len, SEEK_CUR) >= 0;
    mem_auto char *unused = mem_alloc(CHUNK);
    for (ssize_t n; len; len -= (uint64_t)n)
        if ((n = archive_reader_read(r, unused, len < CHUNK ? len : CHUNK, NULL)) <= 0)
            return false;
    return true;
}
