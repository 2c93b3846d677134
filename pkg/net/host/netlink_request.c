/* See netlink_request.h. */
#include "host/netlink_request.h"

#include "base/mem.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define ANSWER_SIZE 32768

static void append(struct buf *request, const void *bytes, size_t size)
{
    buf_append(request, bytes, size);
    buf_append(request, "\0\0\0", NLA_ALIGN(size) - size);
}

void netlink_begin(struct buf *request, uint16_t type, uint16_t flags, const void *head, size_t size)
{
    const struct nlmsghdr header = {.nlmsg_type = type, .nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK | flags};
    buf_clear(request);
    append(request, &header, sizeof(header));
    append(request, head, size);
}

void netlink_put(struct buf *request, uint16_t type, const void *value, size_t size)
{
    append(request, &(struct nlattr){(uint16_t)(sizeof(struct nlattr) + size), type}, sizeof(struct nlattr));
    append(request, value, size);
}

size_t netlink_nest(struct buf *request, uint16_t type)
{
    size_t nest = request->len;
    netlink_put(request, type | NLA_F_NESTED, "", 0);
    return nest;
}

void netlink_nest_end(struct buf *request, size_t nest)
{
    uint16_t len = (uint16_t)(request->len - nest);
    memcpy(request->data + nest, &len, sizeof(len));
}

/* Until the acknowledgement or the end of a dump. Both begin with an error number. */
static int receive(int fd, netlink_answer_fn *each, void *arg)
{
    mem_auto struct nlmsghdr *answer = mem_alloc(ANSWER_SIZE);
    for (ssize_t n; (n = TEMP_FAILURE_RETRY(recv(fd, answer, ANSWER_SIZE, 0))) >= 0;) {
        size_t left = (size_t)n;
        for (const struct nlmsghdr *m = answer; NLMSG_OK(m, left); m = NLMSG_NEXT(m, left)) {
            if (m->nlmsg_type == NLMSG_ERROR || m->nlmsg_type == NLMSG_DONE)
                return -*(const int *)NLMSG_DATA(m);
            if (each)
                each(arg, m);
        }
    }
    return errno;
}

int netlink_call(int protocol, struct buf *request, netlink_answer_fn *each, void *arg)
{
    uint32_t len = (uint32_t)request->len;
    memcpy(request->data, &len, sizeof(len));
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, protocol);
    if (fd < 0)
        return errno;
    int error = send(fd, request->data, len, 0) < 0 ? errno : receive(fd, each, arg);
    close(fd);
    return error;
}
