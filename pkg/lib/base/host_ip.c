/* See host_ip.h. */
#include "base/host_ip.h"

#include "base/mem.h"

#include <errno.h>
#include <ifaddrs.h>
#include <linux/rtnetlink.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define ANSWER_MAX 16384

struct request {
    struct nlmsghdr head;
    struct ifaddrmsg address;
    uint8_t attributes[96];
};

static struct request request_of(uint16_t type, uint16_t flags)
{
    return (struct request){.head = {.nlmsg_len = NLMSG_LENGTH(sizeof(struct ifaddrmsg)),
                                     .nlmsg_type = type,
                                     .nlmsg_flags = NLM_F_REQUEST | flags}};
}

/* Returns the socket that has the answer; -1 and errno after a failure. */
static int send_request(const struct request *r)
{
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);
    if (fd < 0 || send(fd, r, r->head.nlmsg_len, 0) > 0)
        return fd;
    int error = errno;
    close(fd);
    errno = error;
    return -1;
}

/* ---- reading ---- */

int host_ip_watch(bool six)
{
    struct sockaddr_nl groups = {.nl_family = AF_NETLINK,
                                 .nl_groups =
                                     RTMGRP_IPV4_IFADDR | RTMGRP_IPV4_ROUTE | (six ? RTMGRP_IPV6_IFADDR : 0)};
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);
    if (fd >= 0 && bind(fd, (struct sockaddr *)&groups, sizeof(groups)) == 0)
        return fd;
    if (fd >= 0)
        close(fd);
    return -1;
}

bool host_ip_from_message(struct host_ip *out, const struct nlmsghdr *message)
{
    const struct ifaddrmsg *head = NLMSG_DATA(message);
    if ((message->nlmsg_type != RTM_NEWADDR && message->nlmsg_type != RTM_DELADDR) ||
        (head->ifa_family != AF_INET && head->ifa_family != AF_INET6))
        return false;
    const void *bytes = NULL;
    int left = (int)IFA_PAYLOAD(message);
    /* On a point-to-point link, IFA_ADDRESS is that of the other end. */
    for (const struct rtattr *a = IFA_RTA(head); RTA_OK(a, left); a = RTA_NEXT(a, left))
        if (a->rta_type == IFA_LOCAL || (a->rta_type == IFA_ADDRESS && !bytes))
            bytes = RTA_DATA(a);
    if (!bytes)
        return false;
    out->address = ip_from_bytes(head->ifa_family == AF_INET ? IP_V4 : IP_V6, bytes);
    out->prefix = head->ifa_prefixlen;
    out->interface = head->ifa_index;
    out->floating = out->prefix == out->address.bits &&
                    (head->ifa_flags & (IFA_F_DEPRECATED | IFA_F_PERMANENT)) == IFA_F_DEPRECATED;
    return true;
}

/* The kernel prepares each part of a dump while the one before is read, so no read has to wait. */
size_t host_ip_list(struct host_ip **out)
{
    const struct request request = request_of(RTM_GETADDR, NLM_F_DUMP);
    mem_auto struct nlmsghdr *answer = mem_alloc(ANSWER_MAX);
    struct host_ip ip;
    size_t count = 0;
    int fd = send_request(&request);
    *out = NULL;
    if (fd < 0)
        return 0;
    for (ssize_t left; (left = recv(fd, answer, ANSWER_MAX, 0)) > 0;) {
        for (const struct nlmsghdr *m = answer; NLMSG_OK(m, left); m = NLMSG_NEXT(m, left)) {
            if (!host_ip_from_message(&ip, m))
                continue;
            *out = mem_reallocarray(*out, count + 1, sizeof(ip));
            (*out)[count++] = ip;
        }
    }
    close(fd);
    return count;
}

bool host_ip_is_floating(const struct ifaddrs *entry)
{
    struct ip address, mask;
    if (!ip_from_socket(&address, entry->ifa_addr) || !ip_from_socket(&mask, entry->ifa_netmask) ||
        mask.bytes[mask.bits / 8 - 1] != UINT8_MAX)
        return false;
    mem_auto struct host_ip *all = NULL;
    size_t count = host_ip_list(&all);
    for (size_t i = 0; i < count; i++)
        if (all[i].floating && !memcmp(&all[i].address, &address, sizeof(address)))
            return true;
    return false;
}

/* ---- changing ---- */

static void add_attribute(struct request *r, unsigned short type, const void *value, size_t size)
{
    const struct rtattr attribute = {(unsigned short)RTA_LENGTH(size), type};
    uint8_t *at = r->attributes + r->head.nlmsg_len - offsetof(struct request, attributes);
    memcpy(at, &attribute, sizeof(attribute));
    memcpy(at + sizeof(attribute), value, size);
    r->head.nlmsg_len += (uint32_t)RTA_SPACE(size);
}

/* Returns 0 or an errno. */
static int change(struct request *r, unsigned interface, const struct ip *address)
{
    struct {
        struct nlmsghdr head;
        struct nlmsgerr result;
    } answer = {0};
    size_t size = address->family == IP_V4 ? 4 : sizeof(address->bytes);
    r->address = (struct ifaddrmsg){.ifa_family = (uint8_t)ip_family_domain(address->family),
                                    .ifa_prefixlen = (uint8_t)address->bits,
                                    .ifa_index = interface};
    add_attribute(r, IFA_LOCAL, address->bytes, size);
    add_attribute(r, IFA_ADDRESS, address->bytes, size);
    int fd = send_request(r);
    if (fd < 0)
        return errno;
    int error = recv(fd, &answer, sizeof(answer), 0) < 0 ? errno : -answer.result.error;
    close(fd);
    return error;
}

int host_ip_add_floating(unsigned interface, const struct ip *address, unsigned lifetime_s, struct err *err)
{
    struct request request = request_of(RTM_NEWADDR, NLM_F_ACK | NLM_F_CREATE | NLM_F_REPLACE);
    const struct ifa_cacheinfo lifetimes = {.ifa_prefered = 0, .ifa_valid = lifetime_s};
    /* Duplicate address detection would take a second, and fail while the last holder still has it. */
    const uint32_t flags = address->family == IP_V6 ? IFA_F_NODAD | IFA_F_NOPREFIXROUTE : 0;
    add_attribute(&request, IFA_CACHEINFO, &lifetimes, sizeof(lifetimes));
    add_attribute(&request, IFA_FLAGS, &flags, sizeof(flags));
    int error = change(&request, interface, address);
    return error ? err_set(err, ERR_IO, "%s", strerror(error)) : 0;
}

void host_ip_remove_floating(unsigned interface, const struct ip *address)
{
    struct request request = request_of(RTM_DELADDR, NLM_F_ACK);
    change(&request, interface, address);
}
