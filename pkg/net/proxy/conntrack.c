/* See conntrack.h. Uses netlink; each entry has the tuple of its first packet and that of the replies. */
#include "proxy/conntrack.h"

#include "base/mem.h"
#include "host/netlink_attribute.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter/nf_conntrack_tcp.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <linux/netlink.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define ANSWER_SIZE 65536
#define TUPLE_MAX 128
#define TIMEOUT_SIZE (NLA_HDRLEN + sizeof(uint32_t))

struct request {
    struct nlmsghdr head;
    struct nfgenmsg message;
    char attributes[TUPLE_MAX + TIMEOUT_SIZE];
};

struct visit {
    enum ip_family family;
    conntrack_fn *fn;
    void *arg;
    int change_fd; /* the other socket is busy with the list */
};

char *conntrack_print(char out[CONNTRACK_END_MAX], const struct conntrack_end *end)
{
    char ip[IP_TEXT_MAX];
    snprintf(out, CONNTRACK_END_MAX, "%s . %u", ip_print(ip, &end->ip), end->port);
    return out;
}

/* ---- reading ---- */

static bool read_end(struct conntrack_end *out, enum ip_family family, const struct nlattr *tuple,
                     bool source)
{
    static const unsigned types[IP_FAMILIES][2] = {{CTA_IP_V4_DST, CTA_IP_V4_SRC},
                                                   {CTA_IP_V6_DST, CTA_IP_V6_SRC}};
    const struct nlattr *ip =
        attribute_find_in(attribute_find_in(tuple, CTA_TUPLE_IP), types[family][source]);
    const struct nlattr *port = attribute_find_in(attribute_find_in(tuple, CTA_TUPLE_PROTO),
                                                  source ? CTA_PROTO_SRC_PORT : CTA_PROTO_DST_PORT);
    *out = (struct conntrack_end){.ip = {.family = family, .bits = ip_family_bits(family)}};
    bool whole = attribute_read(out->ip.bytes, (size_t)out->ip.bits / 8, ip) &&
                 attribute_read(&out->port, sizeof(out->port), port);
    out->port = ntohs(out->port);
    return whole;
}

/* False: it has no ports. */
static bool read_flow(struct conntrack_flow *out, enum ip_family family, const char *attributes, size_t size)
{
    const struct nlattr *original = attribute_find(attributes, size, CTA_TUPLE_ORIG);
    const struct nlattr *tcp =
        attribute_find_in(attribute_find(attributes, size, CTA_PROTOINFO), CTA_PROTOINFO_TCP);
    uint8_t state = TCP_CONNTRACK_NONE;
    *out = (struct conntrack_flow){.closed = false};
    attribute_read(&state, sizeof(state), attribute_find_in(tcp, CTA_PROTOINFO_TCP_STATE));
    attribute_read(&out->timeout_s, sizeof(out->timeout_s), attribute_find(attributes, size, CTA_TIMEOUT));
    out->closed = state == TCP_CONNTRACK_TIME_WAIT || state == TCP_CONNTRACK_CLOSE;
    out->reset = state == TCP_CONNTRACK_CLOSE;
    out->timeout_s = ntohl(out->timeout_s);
    return attribute_read(&out->protocol, sizeof(out->protocol),
                          attribute_find_in(attribute_find_in(original, CTA_TUPLE_PROTO), CTA_PROTO_NUM)) &&
           read_end(&out->client, family, original, true) &&
           read_end(&out->destination, family, original, false) &&
           read_end(&out->endpoint, family, attribute_find(attributes, size, CTA_TUPLE_REPLY), true);
}

/* ---- requests ---- */

static int send_request(int fd, const struct request *request, struct err *err)
{
    struct sockaddr_nl kernel = {.nl_family = AF_NETLINK};
    ssize_t n = sendto(fd, request, request->head.nlmsg_len, 0, (struct sockaddr *)&kernel, sizeof(kernel));
    return n == (ssize_t)request->head.nlmsg_len ? 0
                                                 : err_set_errno(err, "query the kernel's conntrack table");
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

static void append(struct request *request, const void *attribute, size_t len)
{
    memcpy((char *)request + request->head.nlmsg_len, attribute, len);
    request->head.nlmsg_len += (uint32_t)NLA_ALIGN(len);
}

/* The entry is named by the tuple of its first packet. One that has gone meanwhile is no matter. */
static int set_timeout(const struct visit *v, const struct nlattr *original, uint32_t timeout_s,
                       struct err *err)
{
    struct request request = request_for(v->family, timeout_s ? IPCTNL_MSG_CT_NEW : IPCTNL_MSG_CT_DELETE, 0);
    const struct {
        struct nlattr head;
        uint32_t seconds;
    } timeout = {{TIMEOUT_SIZE, CTA_TIMEOUT}, htonl(timeout_s)};
    if (!original || original->nla_len > TUPLE_MAX)
        return 0;
    append(&request, original, original->nla_len);
    if (timeout_s)
        append(&request, &timeout, sizeof(timeout));
    return send_request(v->change_fd, &request, err);
}

/* One packet of a dump; false at its end. */
static bool read_packet(const struct visit *v, const char *bytes, size_t len, struct err *err)
{
    for (const struct nlmsghdr *head = (const struct nlmsghdr *)(const void *)bytes; NLMSG_OK(head, len);
         head = NLMSG_NEXT(head, len)) {
        struct conntrack_flow flow;
        if (head->nlmsg_type == NLMSG_DONE || head->nlmsg_type == NLMSG_ERROR)
            return false;
        if (head->nlmsg_len < NLMSG_LENGTH(sizeof(struct nfgenmsg)))
            continue;
        const char *attributes = (const char *)NLMSG_DATA(head) + NLMSG_ALIGN(sizeof(struct nfgenmsg));
        size_t size = head->nlmsg_len - NLMSG_LENGTH(sizeof(struct nfgenmsg));
        uint32_t keep_s =
            read_flow(&flow, v->family, attributes, size) ? v->fn(v->arg, &flow) : CONNTRACK_KEEP;
        if ((!keep_s || keep_s < flow.timeout_s) &&
            set_timeout(v, attribute_find(attributes, size, CTA_TUPLE_ORIG), keep_s, err))
            return false;
    }
    return true;
}

int conntrack_visit(enum ip_family family, conntrack_fn *fn, void *arg, struct err *err)
{
    int fds[2];
    for (int i = 0; i < 2; i++)
        fds[i] = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
    const struct visit visit = {family, fn, arg, fds[1]};
    const struct request request = request_for(family, IPCTNL_MSG_CT_GET, NLM_F_DUMP);
    mem_auto char *bytes = mem_alloc(ANSWER_SIZE);
    err->code = 0;
    if (fds[0] < 0 || fds[1] < 0)
        err_set_errno(err, "list conntrack entries");
    else
        send_request(fds[0], &request, err);
    while (!err->code) {
        ssize_t n = recv(fds[0], bytes, ANSWER_SIZE, 0);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            err_set_errno(err, "read conntrack entries");
        else if (!read_packet(&visit, bytes, (size_t)n, err))
            break;
    }
    for (int i = 0; i < 2; i++)
        if (fds[i] >= 0)
            close(fds[i]);
    return err->code;
}
