/* See channel.h. */
#include "dns/channel.h"

#include "codec/json.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define PIECE 16384
#define PIECES_AT_ONCE 64 /* then others have their turn */

void channel_close(struct channel *c)
{
    if (c->fd >= 0)
        close(c->fd);
    buf_free(&c->in);
    buf_free(&c->out);
    *c = (struct channel){.fd = -1};
}

/* An empty buffer gives its memory back. */
static void consume(struct buf *bytes, size_t len)
{
    if (len == bytes->len) {
        buf_free(bytes);
        return;
    }
    memmove(bytes->data, bytes->data + len, bytes->len - len);
    bytes->len -= len;
}

bool channel_flush(struct channel *c)
{
    ssize_t n = c->out.len ? send(c->fd, c->out.data, c->out.len, MSG_DONTWAIT | MSG_NOSIGNAL) : 0;
    if (n > 0)
        consume(&c->out, (size_t)n);
    return n > 0;
}

void channel_send(struct channel *c, json_t *message)
{
    json_auto_t *taken = message;
    bool waits = c->out.len;
    if (c->fd < 0 || !taken)
        return;
    json_dump_buf(&c->out, taken);
    buf_puts(&c->out, "\n");
    if (!waits)
        channel_flush(c);
}

static bool dispatch(struct channel *c, void (*fn)(void *arg, const json_t *message), void *arg)
{
    size_t at = 0;
    for (const char *end; (end = memchr(c->in.data + at, '\n', c->in.len - at));
         at = (size_t)(end - c->in.data) + 1) {
        json_auto_t *message = json_parse(c->in.data + at, (size_t)(end - c->in.data) - at, NULL);
        if (!json_is_object(message))
            return false;
        fn(arg, message);
    }
    consume(&c->in, at);
    return true;
}

bool channel_receive(struct channel *c, size_t line_max, void (*fn)(void *arg, const json_t *message),
                     void *arg)
{
    char piece[PIECE];
    for (int i = 0; i < PIECES_AT_ONCE; i++) {
        ssize_t n = recv(c->fd, piece, sizeof(piece), MSG_DONTWAIT);
        if (n <= 0)
            return n < 0 && (errno == EAGAIN || errno == EINTR);
        buf_append(&c->in, piece, (size_t)n);
        if ((memchr(piece, '\n', (size_t)n) && !dispatch(c, fn, arg)) || c->in.len > line_max)
            return false;
    }
    return true;
}

/* ---- the sockets ---- */

struct parcel {
    char byte;
    struct iovec part;
    struct msghdr message;
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(CHANNEL_SOCKETS * sizeof(int))];
};

static struct cmsghdr *parcel_init(struct parcel *p)
{
    *p = (struct parcel){.part = {&p->byte, 1},
                         .message = {.msg_iov = &p->part,
                                     .msg_iovlen = 1,
                                     .msg_control = p->control,
                                     .msg_controllen = sizeof(p->control)}};
    return CMSG_FIRSTHDR(&p->message);
}

bool channel_send_sockets(int fd, const int sockets[CHANNEL_SOCKETS])
{
    struct parcel parcel;
    struct cmsghdr *head = parcel_init(&parcel);
    head->cmsg_level = SOL_SOCKET;
    head->cmsg_type = SCM_RIGHTS;
    head->cmsg_len = CMSG_LEN(CHANNEL_SOCKETS * sizeof(int));
    memcpy(CMSG_DATA(head), sockets, CHANNEL_SOCKETS * sizeof(int));
    return sendmsg(fd, &parcel.message, MSG_NOSIGNAL) == 1;
}

bool channel_receive_sockets(int fd, int sockets[CHANNEL_SOCKETS])
{
    struct parcel parcel;
    const struct cmsghdr *head = parcel_init(&parcel);
    if (recvmsg(fd, &parcel.message, MSG_CMSG_CLOEXEC) != 1 ||
        head->cmsg_len != CMSG_LEN(CHANNEL_SOCKETS * sizeof(int)))
        return false;
    memcpy(sockets, CMSG_DATA(head), CHANNEL_SOCKETS * sizeof(int));
    return true;
}
