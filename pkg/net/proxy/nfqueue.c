/* See nfqueue.h. Uses netlink. */
#include "proxy/nfqueue.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nf_tables_compat.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_queue.h>
#include <linux/netlink.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#define HEADER_SIZE NLMSG_LENGTH(sizeof(struct nfgenmsg))
#define RECEIVE_BUFFER (4 << 20) /* for a burst of some thousand connections */
#define QUEUE_MESSAGE(type) (NFNL_SUBSYS_QUEUE << 8 | (type))

/* One datagram. */
struct messages {
    _Alignas(struct nlmsghdr) char bytes[2048];
    size_t len;
    struct nlmsghdr *last;
};

/* ---- netlink ---- */

static void *append(struct messages *m, const void *data, size_t len)
{
    assert(m->len + NLA_ALIGN(len) <= sizeof(m->bytes));
    void *at = memcpy(m->bytes + m->len, data, len);
    m->len += NLA_ALIGN(len);
    m->last->nlmsg_len += (uint32_t)NLA_ALIGN(len);
    return at;
}

static void begin(struct messages *m, uint16_t type, uint16_t flags, uint8_t family, uint16_t resource)
{
    const struct nlmsghdr head = {.nlmsg_type = type, .nlmsg_flags = NLM_F_REQUEST | flags};
    const struct nfgenmsg body = {.nfgen_family = family, .version = NFNETLINK_V0, .res_id = htons(resource)};
    m->last = (void *)(m->bytes + m->len);
    append(m, &head, sizeof(head));
    append(m, &body, sizeof(body));
}

static struct nlattr *put(struct messages *m, uint16_t type, const void *value, size_t len)
{
    const struct nlattr head = {(uint16_t)(NLA_HDRLEN + len), type};
    struct nlattr *attribute = append(m, &head, sizeof(head));
    append(m, value, len);
    return attribute;
}

static void put_text(struct messages *m, uint16_t type, const char *text)
{
    put(m, type, text, strlen(text) + 1);
}

static void put_u32(struct messages *m, uint16_t type, uint32_t value)
{
    put(m, type, &(uint32_t){htonl(value)}, sizeof(value));
}

static struct nlattr *begin_nested(struct messages *m, uint16_t type)
{
    return put(m, NLA_F_NESTED | type, "", 0);
}

static void end_nested(const struct messages *m, struct nlattr *attribute)
{
    attribute->nla_len = (uint16_t)(m->bytes + m->len - (char *)attribute);
}

static int open_socket(void)
{
    return socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_NETFILTER);
}

/* The kernel handles a request within send, and answers only if it fails. False with errno then. */
static bool request(int fd, const struct messages *m)
{
    struct {
        struct nlmsghdr head;
        struct nlmsgerr body;
    } answer;
    if (fd < 0 || send(fd, m->bytes, m->len, 0) < 0)
        return false;
    if (recv(fd, &answer, sizeof(answer), MSG_PEEK) != sizeof(answer) ||
        answer.head.nlmsg_type != NLMSG_ERROR)
        return true;
    errno = -answer.body.error;
    return false;
}

/* ---- the rule ---- */

static void put_expression(struct messages *m, uint16_t number, bool xtables)
{
    struct nlattr *list = begin_nested(m, NFTA_RULE_EXPRESSIONS), *item = begin_nested(m, NFTA_LIST_ELEM);
    put_text(m, NFTA_EXPR_NAME, xtables ? "target" : "queue");
    struct nlattr *data = begin_nested(m, NFTA_EXPR_DATA);
    if (xtables) {
        const uint16_t info[4] = {number}; /* struct xt_NFQ_info, padded as by XT_ALIGN */
        put_text(m, NFTA_TARGET_NAME, "NFQUEUE");
        put_u32(m, NFTA_TARGET_REV, 0);
        put(m, NFTA_TARGET_INFO, info, sizeof(info));
    } else {
        put(m, NFTA_QUEUE_NUM, &(uint16_t){htons(number)}, sizeof(number));
    }
    end_nested(m, data);
    end_nested(m, item);
    end_nested(m, list);
}

static bool add_rule(enum ip_family family, const char *table, const char *chain, uint16_t number,
                     bool xtables)
{
    struct messages m = {.len = 0};
    begin(&m, NFNL_MSG_BATCH_BEGIN, 0, AF_UNSPEC, NFNL_SUBSYS_NFTABLES);
    begin(&m, NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_NEWRULE, NLM_F_CREATE | NLM_F_APPEND,
          family == IP_V6 ? NFPROTO_IPV6 : NFPROTO_IPV4, 0);
    put_text(&m, NFTA_RULE_TABLE, table);
    put_text(&m, NFTA_RULE_CHAIN, chain);
    put_expression(&m, number, xtables);
    begin(&m, NFNL_MSG_BATCH_END, 0, AF_UNSPEC, NFNL_SUBSYS_NFTABLES);
    int fd = open_socket();
    bool added = request(fd, &m);
    if (fd >= 0)
        close(fd);
    return added;
}

/* Some kernels have only the target of iptables, which libnftables cannot express. */
int nfqueue_add_rule(enum ip_family family, const char *table, const char *chain, uint16_t number,
                     struct err *err)
{
    if (add_rule(family, table, chain, number, false) || add_rule(family, table, chain, number, true))
        return 0;
    return err_set_errno(err, "add a rule that needs the kernel module nft_queue or xt_NFQUEUE");
}

/* ---- the queue ---- */

int nfqueue_open(struct nfqueue *out, uint16_t number, uint32_t max_packets, struct err *err)
{
    const struct nfqnl_msg_config_cmd command = {.command = NFQNL_CFG_CMD_BIND};
    const struct nfqnl_msg_config_params copy = {htonl(NFQUEUE_COPY_SIZE), NFQNL_COPY_PACKET};
    struct messages m = {.len = 0};
    begin(&m, QUEUE_MESSAGE(NFQNL_MSG_CONFIG), 0, AF_UNSPEC, number);
    put(&m, NFQA_CFG_CMD, &command, sizeof(command));
    put(&m, NFQA_CFG_PARAMS, &copy, sizeof(copy));
    put_u32(&m, NFQA_CFG_QUEUE_MAXLEN, max_packets);
    *out = (struct nfqueue){open_socket(), number};
    if (request(out->fd, &m)) {
        setsockopt(out->fd, SOL_SOCKET, SO_RCVBUFFORCE, &(int){RECEIVE_BUFFER}, sizeof(int));
        setsockopt(out->fd, SOL_NETLINK, NETLINK_NO_ENOBUFS, &(int){1}, sizeof(int));
        return 0;
    }
    int rc = err_set_errno(err, "open queue %u of the kernel module nfnetlink_queue", number);
    if (out->fd >= 0)
        close(out->fd);
    out->fd = -1;
    return rc;
}

static void read_attributes(struct nfqueue_packet *out, const char *bytes, size_t len)
{
    struct nlattr head;
    *out = (struct nfqueue_packet){.len = 0};
    for (size_t at = HEADER_SIZE; at + NLA_HDRLEN <= len; at += NLA_ALIGN(head.nla_len)) {
        memcpy(&head, bytes + at, sizeof(head));
        if (head.nla_len < NLA_HDRLEN || head.nla_len > len - at)
            return;
        size_t size = head.nla_len - (size_t)NLA_HDRLEN;
        if (head.nla_type == NFQA_PACKET_HDR && size >= sizeof(out->id)) {
            memcpy(&out->id, bytes + at + NLA_HDRLEN, sizeof(out->id)); /* it stays in network byte order */
        } else if (head.nla_type == NFQA_PAYLOAD) {
            out->len = MIN(size, sizeof(out->bytes));
            memcpy(out->bytes, bytes + at + NLA_HDRLEN, out->len);
        }
    }
}

/* The other messages are errors for verdicts on packets that the kernel had already dropped. */
bool nfqueue_read(const struct nfqueue *queue, struct nfqueue_packet *out)
{
    union {
        struct nlmsghdr head;
        char bytes[2048];
    } message;
    for (ssize_t n; (n = recv(queue->fd, &message, sizeof(message), 0)) >= (ssize_t)HEADER_SIZE;) {
        if (message.head.nlmsg_type == QUEUE_MESSAGE(NFQNL_MSG_PACKET)) {
            read_attributes(out, message.bytes, (size_t)n);
            return true;
        }
    }
    return false;
}

static void send_verdict(const struct nfqueue *queue, struct nfqnl_msg_verdict_hdr verdict)
{
    struct messages m = {.len = 0};
    begin(&m, QUEUE_MESSAGE(NFQNL_MSG_VERDICT), 0, AF_UNSPEC, queue->number);
    put(&m, NFQA_VERDICT_HDR, &verdict, sizeof(verdict));
    send(queue->fd, m.bytes, m.len, 0);
}

void nfqueue_repeat(const struct nfqueue *queue, uint32_t id)
{
    send_verdict(queue, (struct nfqnl_msg_verdict_hdr){htonl(NF_REPEAT), id});
}

void nfqueue_drop(const struct nfqueue *queue, uint32_t id)
{
    send_verdict(queue, (struct nfqnl_msg_verdict_hdr){htonl(NF_DROP), id});
}
