/* See flows.h. Connection tracking over netlink: each entry has the tuple of its first packet and that of the
 * answers. */
#include "proxy/flows.h"

#include "base/mem.h"
#include "proxy/host_settings.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <linux/netlink.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define ANSWER_SIZE 65536
#define TUPLE_MAX 128
#define FLOW_END_MAX (IP_TEXT_MAX + 8)

struct request {
    struct nlmsghdr head;
    struct nfgenmsg message;
    char attributes[TUPLE_MAX];
};

/* An attribute among others; NULL: there is none. */
static const struct nlattr *find(const void *attributes, size_t len, unsigned type)
{
    const char *at = attributes, *end = at + len;
    while ((size_t)(end - at) >= sizeof(struct nlattr)) {
        const struct nlattr *attribute = (const void *)at;
        if (attribute->nla_len < NLA_HDRLEN || attribute->nla_len > end - at)
            return NULL;
        if ((attribute->nla_type & NLA_TYPE_MASK) == type)
            return attribute;
        if ((size_t)NLA_ALIGN(attribute->nla_len) >= (size_t)(end - at))
            return NULL;
        at += NLA_ALIGN(attribute->nla_len);
    }
    return NULL;
}

static const struct nlattr *find_in(const struct nlattr *parent, unsigned type)
{
    return parent ? find((const char *)parent + NLA_HDRLEN, parent->nla_len - (size_t)NLA_HDRLEN, type)
                  : NULL;
}

/* The value of an attribute of that size; false: there is none. */
static bool read_value(void *out, size_t size, const struct nlattr *attribute)
{
    if (!attribute || attribute->nla_len != NLA_HDRLEN + size)
        return false;
    memcpy(out, (const char *)attribute + NLA_HDRLEN, size);
    return true;
}

/* One end of a UDP flow as "IP . PORT"; false: it is none. */
static bool read_end(struct ip *ip, char out[FLOW_END_MAX], const struct nlattr *tuple, unsigned ip_type,
                     unsigned port_type)
{
    uint16_t port;
    uint8_t protocol;
    char text[IP_TEXT_MAX];
    bool six = ip_type == CTA_IP_V6_SRC || ip_type == CTA_IP_V6_DST;
    *ip = (struct ip){.family = six ? IP_V6 : IP_V4, .bits = six ? 128 : 32};
    const struct nlattr *addresses = find_in(tuple, CTA_TUPLE_IP), *ports = find_in(tuple, CTA_TUPLE_PROTO);
    if (!read_value(&protocol, sizeof(protocol), find_in(ports, CTA_PROTO_NUM)) || protocol != IPPROTO_UDP ||
        !read_value(ip->bytes, (size_t)ip->bits / 8, find_in(addresses, ip_type)) ||
        !read_value(&port, sizeof(port), find_in(ports, port_type)))
        return false;
    snprintf(out, FLOW_END_MAX, "%s . %u", ip_print(text, ip), ntohs(port));
    return true;
}

static int send_request(int fd, const struct request *request, struct err *err)
{
    struct sockaddr_nl kernel = {.nl_family = AF_NETLINK};
    ssize_t n = sendto(fd, request, request->head.nlmsg_len, 0, (struct sockaddr *)&kernel, sizeof(kernel));
    return n == (ssize_t)request->head.nlmsg_len ? 0 : err_set_errno(err, "ask the kernel about flows");
}

static struct request request_for(enum ip_family family, unsigned type, unsigned flags)
{
    return (struct request){
        .head = {.nlmsg_len = NLMSG_LENGTH(sizeof(struct nfgenmsg)),
                 .nlmsg_type = (uint16_t)(NFNL_SUBSYS_CTNETLINK << 8 | type),
                 .nlmsg_flags = (uint16_t)(NLM_F_REQUEST | flags)},
        .message = {.nfgen_family = (uint8_t)ip_family_domain(family), .version = NFNETLINK_V0},
    };
}

/* The entry is named by the tuple of its first packet. One that has gone meanwhile is no matter. */
static int forget(int fd, enum ip_family family, const struct nlattr *original, struct err *err)
{
    struct request request = request_for(family, IPCTNL_MSG_CT_DELETE, 0);
    if (original->nla_len > sizeof(request.attributes))
        return 0;
    memcpy(request.attributes, original, original->nla_len);
    request.head.nlmsg_len += NLA_ALIGN(original->nla_len);
    return send_request(fd, &request, err);
}

/* What is looked for in the kernel's list. */
struct search {
    enum ip_family family;
    const json_t *before, *now;
    struct ifaddrs *here;
    int delete_fd;
};

/* Whether a flow was sent to a service and is answered by none of its endpoints. */
static bool is_stale(const struct search *search, const struct nlattr *original, const struct nlattr *reply)
{
    struct ip to, from;
    bool six = search->family == IP_V6;
    char destination[FLOW_END_MAX], endpoint[FLOW_END_MAX];
    if (!read_end(&to, destination, original, six ? CTA_IP_V6_DST : CTA_IP_V4_DST, CTA_PROTO_DST_PORT) ||
        !read_end(&from, endpoint, reply, six ? CTA_IP_V6_SRC : CTA_IP_V4_SRC, CTA_PROTO_SRC_PORT))
        return false;
    const char *names[] = {destination, host_interface(search->here, &to) ? strchr(destination, ' ') : NULL};
    for (size_t i = 0; i < 2 && names[i]; i++) {
        const json_t *endpoints = json_object_get(search->now, names[i]);
        if (endpoints || json_object_get(search->before, names[i]))
            return !json_object_get(endpoints, endpoint);
    }
    return false;
}

/* One packet of a dump; false at its end. */
static bool read_packet(const struct search *search, const char *bytes, size_t len, struct err *err)
{
    for (const struct nlmsghdr *head = (const struct nlmsghdr *)(const void *)bytes; NLMSG_OK(head, len);
         head = NLMSG_NEXT(head, len)) {
        if (head->nlmsg_type == NLMSG_DONE || head->nlmsg_type == NLMSG_ERROR)
            return false;
        if (head->nlmsg_len < NLMSG_LENGTH(sizeof(struct nfgenmsg)))
            continue;
        const char *attributes = (const char *)NLMSG_DATA(head) + NLMSG_ALIGN(sizeof(struct nfgenmsg));
        size_t size = head->nlmsg_len - NLMSG_LENGTH(sizeof(struct nfgenmsg));
        const struct nlattr *original = find(attributes, size, CTA_TUPLE_ORIG);
        if (original && is_stale(search, original, find(attributes, size, CTA_TUPLE_REPLY)) &&
            forget(search->delete_fd, search->family, original, err))
            return false;
    }
    return true;
}

int flows_forget(enum ip_family family, const json_t *before, const json_t *now, struct err *err)
{
    if (before ? json_equal(before, now) : json_object_size(now) == 0)
        return 0;
    err->code = 0;
    int fds[2]; /* one for the list, one for what is forgotten meanwhile */
    for (int i = 0; i < 2; i++)
        fds[i] = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
    struct search search = {.family = family, .before = before, .now = now, .delete_fd = fds[1]};
    if (fds[0] < 0 || fds[1] < 0 || getifaddrs(&search.here))
        err_set_errno(err, "look for flows");
    struct request request = request_for(family, IPCTNL_MSG_CT_GET, NLM_F_DUMP);
    mem_auto char *bytes = mem_alloc(ANSWER_SIZE);
    if (!err->code)
        send_request(fds[0], &request, err);
    while (!err->code) {
        ssize_t n = recv(fds[0], bytes, ANSWER_SIZE, 0);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            err_set_errno(err, "read the flows");
        else if (!read_packet(&search, bytes, (size_t)n, err))
            break;
    }
    if (search.here)
        freeifaddrs(search.here);
    for (int i = 0; i < 2; i++)
        if (fds[i] >= 0)
            close(fds[i]);
    return err->code;
}
