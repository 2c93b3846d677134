/*
 * Preloaded into a node on a kernel without WireGuard, beside drbd_stand_in.py. The device becomes a bridge
 * without ports, and requests of generic netlink are acknowledged without effect.
 */
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>

#define REQUEST_MAX 4096

static int option(int fd, int name)
{
    int value = -1;
    getsockopt(fd, SOL_SOCKET, name, &value, &(socklen_t){sizeof(value)});
    return value;
}

ssize_t send(int fd, const void *buf, size_t n, int flags)
{
    static const char kind[] = "wireguard", other[sizeof(kind)] = "bridge";
    union {
        struct nlmsghdr header;
        char bytes[REQUEST_MAX];
    } request;
    if (n < sizeof(request.header) || n > sizeof(request) || option(fd, SO_DOMAIN) != AF_NETLINK)
        return sendto(fd, buf, n, flags, NULL, 0);
    memcpy(&request, buf, n);
    char *found = memmem(request.bytes, n, kind, sizeof(kind));
    if (option(fd, SO_PROTOCOL) == NETLINK_GENERIC)
        request.header.nlmsg_type = NLMSG_NOOP;
    else if (found && request.header.nlmsg_type == RTM_NEWLINK)
        memcpy(found, other, sizeof(other));
    return sendto(fd, &request, n, flags, NULL, 0);
}
