/* See frame.h. A frame is a header, with which the descriptors travel, and the value's text. */
#include "ipc/frame.h"

#include "base/mem.h"
#include "codec/json.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

struct header {
    uint32_t len;
    uint32_t has_fd; /* a bit for each of struct ipc_fds */
};

union control {
    struct cmsghdr head;
    char bytes[CMSG_SPACE(sizeof(struct ipc_fds))];
};

void ipc_fds_close(const struct ipc_fds *fds)
{
    for (size_t i = 0; i < IPC_FDS_MAX; i++)
        if (fds->fd[i])
            close(fds->fd[i]);
}

/* Moves all bytes of a message, and its descriptors with the first of them. */
static bool transfer(const struct ipc_socket *s, struct msghdr *message, short direction)
{
    struct iovec *part = message->msg_iov;
    struct msghdr rest = {.msg_iov = part, .msg_iovlen = 1};
    int flags = s->await ? MSG_DONTWAIT : 0;
    while (part->iov_len) {
        ssize_t n = direction == POLLOUT ? sendmsg(s->fd, message, flags | MSG_NOSIGNAL)
                                         : recvmsg(s->fd, message, flags | MSG_CMSG_CLOEXEC);
        if (n > 0) {
            *part = (struct iovec){(char *)part->iov_base + n, part->iov_len - (size_t)n};
            message = &rest;
        } else if (!n || (errno != EINTR && (errno != EAGAIN || !s->await || !s->await(s, direction)))) {
            return false;
        }
    }
    return true;
}

bool ipc_send(const struct ipc_socket *socket, const json_t *value, const struct ipc_fds *fds)
{
    buf_auto struct buf out = BUF_INIT;
    struct header header = {0};
    union control control = {0};
    size_t fd_bytes = 0;
    for (size_t i = 0; fds && i < IPC_FDS_MAX; i++) {
        if (!fds->fd[i])
            continue;
        header.has_fd |= 1u << i;
        memcpy(CMSG_DATA(&control.head) + fd_bytes, &fds->fd[i], sizeof(int));
        fd_bytes += sizeof(int);
    }
    control.head.cmsg_len = CMSG_LEN(fd_bytes);
    control.head.cmsg_level = SOL_SOCKET;
    control.head.cmsg_type = SCM_RIGHTS;
    buf_append(&out, &header, sizeof(header));
    if (value)
        json_dump_buf(&out, value);
    header.len = (uint32_t)(out.len - sizeof(header));
    memcpy(out.data, &header, sizeof(header));
    return transfer(socket,
                    &(struct msghdr){.msg_iov = &(struct iovec){out.data, out.len},
                                     .msg_iovlen = 1,
                                     .msg_control = fd_bytes ? &control : NULL,
                                     .msg_controllen = fd_bytes ? CMSG_SPACE(fd_bytes) : 0},
                    POLLOUT);
}

/* False: some are missing, because this process has too many. */
static bool take_fds(struct ipc_fds *out, uint32_t has_fd, const union control *control)
{
    size_t at = CMSG_LEN(0);
    for (size_t i = 0; i < IPC_FDS_MAX; i++) {
        if (!(has_fd & 1u << i))
            continue;
        if (at + sizeof(int) > control->head.cmsg_len)
            return false;
        memcpy(&out->fd[i], control->bytes + at, sizeof(int));
        at += sizeof(int);
    }
    return true;
}

bool ipc_receive(const struct ipc_socket *socket, json_t **value, struct ipc_fds *fds)
{
    struct header header = {0};
    union control control = {0};
    struct ipc_fds got = {0};
    struct msghdr first = {.msg_iov = &(struct iovec){&header, sizeof(header)},
                           .msg_iovlen = 1,
                           .msg_control = &control,
                           .msg_controllen = sizeof(control)};
    bool whole = transfer(socket, &first, POLLIN) && take_fds(&got, header.has_fd, &control);
    mem_auto char *text = whole && header.len ? mem_alloc(header.len) : NULL;
    if (text)
        whole = transfer(
            socket, &(struct msghdr){.msg_iov = &(struct iovec){text, header.len}, .msg_iovlen = 1}, POLLIN);
    if (whole && value)
        *value = text ? json_parse_stored(text, header.len, NULL) : NULL;
    if (whole && fds)
        *fds = got;
    else
        ipc_fds_close(&got);
    return whole;
}
