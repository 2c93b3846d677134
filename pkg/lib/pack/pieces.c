/* The contents of a file without its holes. See pack.h. */
#include "pack/pack_internal.h"

#include "base/mem.h"
#include "pack/write_error.h"

#include <errno.h>
#include <unistd.h>

#define HOLE ((size_t)4096)

static size_t at_most(size_t max, uint64_t n)
{
    return n < max ? (size_t)n : max;
}

static bool is_zeros(const char *data, size_t len)
{
    return !*data && !memcmp(data, data + 1, len - 1);
}

/* A file that has shrunk meanwhile ends with zeros. */
static int read_at(int fd, uint64_t offset, char *out, size_t len, struct err *err)
{
    size_t done = 0;
    for (ssize_t n = 1; n && done<len; done += n> 0 ? (size_t)n : 0) {
        n = pread(fd, out + done, len - done, (off_t)(offset + done));
        if (n < 0 && errno != EINTR)
            return err_set_errno(err, "read");
    }
    memset(out + done, 0, len - done);
    return 0;
}

int pack_read_range(int fd, uint64_t from, uint64_t size, pack_piece_fn fn, void *arg, struct err *err)
{
    mem_auto char *piece = mem_alloc(at_most(PACK_PIECE, size + 1));
    int rc = 0;
    for (uint64_t at = from; !rc && at < size; at += PACK_PIECE) {
        pack__progress();
        off_t data = lseek(fd, (off_t)at, SEEK_DATA);
        if (data < 0 ? errno == ENXIO : (uint64_t)data >= size)
            break;
        if (data > 0)
            at = (uint64_t)data / PACK_PIECE * PACK_PIECE;
        size_t len = at_most(PACK_PIECE, size - at);
        rc = read_at(fd, at, piece, len, err);
        if (!rc && !is_zeros(piece, len))
            rc = fn(arg, at, piece, len, err);
    }
    return rc;
}

int pack_read_pieces(int fd, uint64_t size, pack_piece_fn fn, void *arg, struct err *err)
{
    return pack_read_range(fd, 0, size, fn, arg, err);
}

static int write_all(int fd, const char *data, size_t len, struct err *err)
{
    for (size_t done = 0; done < len;) {
        ssize_t n = write(fd, data + done, len - done);
        if (n < 0 && errno != EINTR)
            return write_error_set(err, "write");
        done += n > 0 ? (size_t)n : 0;
    }
    return 0;
}

int pack_write_piece(int fd, uint64_t offset, const char *data, size_t len, struct err *err)
{
    int rc = 0;
    for (size_t from = 0, to; !rc && from < len; from = to + HOLE) {
        for (to = from; to < len && !is_zeros(data + to, at_most(HOLE, len - to));)
            to += at_most(HOLE, len - to);
        if (to > from && lseek(fd, (off_t)(offset + from), SEEK_SET) < 0)
            return err_set_errno(err, "seek");
        rc = write_all(fd, data + from, to - from, err);
    }
    return rc;
}

static int append_sparse(void *arg, const void *data, size_t len, struct err *err)
{
    int fd = *(int *)arg;
    off_t from = lseek(fd, 0, SEEK_CUR), end = from + (off_t)len;
    int rc = from < 0 ? err_set_errno(err, "seek") : pack_write_piece(fd, (uint64_t)from, data, len, err);
    if (!rc && lseek(fd, 0, SEEK_CUR) != end && (ftruncate(fd, end) != 0 || lseek(fd, end, SEEK_SET) < 0))
        return err_set_errno(err, "write");
    return rc;
}

struct sink pack_sparse_sink(int *fd)
{
    return (struct sink){append_sparse, fd};
}
