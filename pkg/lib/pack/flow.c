/* See flow.h. */
#include "pack/flow.h"

#include "base/mem.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#define COPY_BLOCK ((size_t)128 * 1024)

static int write_fd(void *arg, const void *data, size_t len, struct err *err)
{
    for (size_t done = 0; done < len;) {
        ssize_t n = write(*(int *)arg, (const char *)data + done, len - done);
        if (n < 0 && errno != EINTR)
            return err_set_errno(err, "write");
        done += n > 0 ? (size_t)n : 0;
    }
    return 0;
}

static int write_buf(void *arg, const void *data, size_t len, struct err *err)
{
    (void)err;
    if (len)
        buf_append(arg, data, len);
    return 0;
}

static int read_fd(void *arg, void *out, size_t len, struct err *err)
{
    for (size_t done = 0; done < len;) {
        ssize_t n = read(*(int *)arg, (char *)out + done, len - done);
        if (n == 0)
            return err_set(err, ERR_CORRUPT, "the data is truncated");
        if (n < 0 && errno != EINTR)
            return err_set_errno(err, "read");
        done += n > 0 ? (size_t)n : 0;
    }
    return 0;
}

static int read_bytes(void *arg, void *out, size_t len, struct err *err)
{
    struct source_bytes *bytes = arg;
    if (len > bytes->len)
        return err_set(err, ERR_CORRUPT, "the data is truncated");
    if (len) {
        memcpy(out, bytes->data, len);
        *bytes = (struct source_bytes){bytes->data + len, bytes->len - len};
    }
    return 0;
}

struct sink sink_of_fd(int *fd)
{
    return (struct sink){write_fd, fd};
}

struct sink sink_of_buf(struct buf *buf)
{
    return (struct sink){write_buf, buf};
}

struct source source_of_fd(int *fd)
{
    return (struct source){read_fd, fd};
}

struct source source_of_bytes(struct source_bytes *bytes)
{
    return (struct source){read_bytes, bytes};
}

int flow_copy(struct sink to, struct source from, uint64_t len, struct err *err)
{
    mem_auto char *block = mem_alloc(COPY_BLOCK);
    int rc = 0;
    while (!rc && len) {
        size_t n = len < COPY_BLOCK ? (size_t)len : COPY_BLOCK;
        rc = from.read(from.arg, block, n, err) ?: to.write(to.arg, block, n, err);
        len -= n;
    }
    return rc;
}

void flow_put_number(struct buf *out, uint64_t number)
{
    number = htole64(number);
    buf_append(out, &number, sizeof(number));
}

int flow_read_number(struct source from, uint64_t *number, struct err *err)
{
    uint64_t bytes = 0;
    int rc = from.read(from.arg, &bytes, sizeof(bytes), err);
    *number = le64toh(bytes);
    return rc;
}

void flow_put_text(struct buf *out, const void *data, size_t len)
{
    flow_put_number(out, len);
    write_buf(out, data, len, NULL);
}

int flow_read_text(struct source from, struct buf *out, size_t max, struct err *err)
{
    uint64_t len;
    int rc = flow_read_number(from, &len, err);
    buf_clear(out);
    if (rc || len > max)
        return rc
                   ?: err_set(err, ERR_CORRUPT, "%llu bytes exceed the limit of %zu", (unsigned long long)len,
                              max);
    buf_reserve(out, (size_t)len + 1);
    rc = from.read(from.arg, out->data, (size_t)len, err);
    out->len = rc ? 0 : (size_t)len;
    out->data[out->len] = '\0';
    return rc;
}

bool flow_sync(const char *path)
{
    flow_auto_fd int fd = open(path, O_RDONLY | O_CLOEXEC);
    return fd >= 0 && fsync(fd) == 0;
}

void flow_close(const int *fd)
{
    int error = errno;
    if (*fd >= 0)
        close(*fd);
    errno = error;
}
