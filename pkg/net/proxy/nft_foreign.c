/* See nft_foreign.h. */
#include "proxy/nft_foreign.h"

#include "base/mem.h"
#include "host/netlink_attribute.h"
#include "proxy/firewall.h"

#include <arpa/inet.h>
#include <endian.h>
#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nf_tables_compat.h>
#include <linux/netfilter/nfnetlink.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define OWN_PREFIX "katena-"
#define HEAD_SIZE NLMSG_SPACE(sizeof(struct nfgenmsg))
#define TABLE_NAME 1 /* the type of this attribute in every message about a table or its contents */
#define ANSWER_SIZE 65536
#define DUMPS_MAX 10 /* while other programs change the rules */

bool nft_table_is_own(const char *name)
{
    return !strncmp(name, OWN_PREFIX, strlen(OWN_PREFIX));
}

static bool is_of_nftables(const struct nlmsghdr *message)
{
    return NFNL_SUBSYS_ID(message->nlmsg_type) == NFNL_SUBSYS_NFTABLES && message->nlmsg_len >= HEAD_SIZE;
}

static const struct nlattr *find(const struct nlmsghdr *message, unsigned type)
{
    return attribute_find((const char *)message + HEAD_SIZE, message->nlmsg_len - HEAD_SIZE, type);
}

/* ---- hiding ---- */

/* Parsers skip the type 0. */
static void hide_attribute(struct nlmsghdr *message, unsigned type)
{
    struct nlattr *attribute = (struct nlattr *)find(message, type);
    if (attribute)
        attribute->nla_type = 0;
}

static void hide_message(struct nlmsghdr *message)
{
    unsigned type = NFNL_MSG_TYPE(message->nlmsg_type);
    unsigned family = ((const struct nfgenmsg *)NLMSG_DATA(message))->nfgen_family;
    bool filters_pods = family == NFPROTO_IPV4 || family == NFPROTO_IPV6 || family == NFPROTO_INET;
    if (type == NFT_MSG_NEWGEN || nft_table_is_own(attribute_string(find(message, TABLE_NAME))))
        return;
    if (filters_pods && type == NFT_MSG_NEWTABLE) {
        hide_attribute(message, NFTA_TABLE_FLAGS);
        hide_attribute(message, NFTA_TABLE_USERDATA);
    } else if (filters_pods && type == NFT_MSG_NEWCHAIN) {
        hide_attribute(message, NFTA_CHAIN_USERDATA);
    } else if (filters_pods && type == NFT_MSG_NEWRULE) { /* its handle may be named in a command */
        hide_attribute(message, NFTA_RULE_EXPRESSIONS);
        hide_attribute(message, NFTA_RULE_USERDATA);
    } else {
        message->nlmsg_type = NLMSG_NOOP;
    }
}

void nft_foreign_hide(void *messages, size_t len)
{
    ssize_t left = (ssize_t)len;
    for (struct nlmsghdr *message = messages; NLMSG_OK(message, left); message = NLMSG_NEXT(message, left))
        if (is_of_nftables(message))
            hide_message(message);
}

/* ---- the verdict of a rule ---- */

static int32_t number_in(const struct nlattr *parent, unsigned type)
{
    uint32_t value = 0;
    return attribute_read(&value, sizeof(value), attribute_find_in(parent, type)) ? (int32_t)ntohl(value)
                                                                                  : INT32_MIN;
}

static bool is_named(const struct nlattr *expression, const char *name)
{
    return !strcmp(attribute_string(attribute_find_in(expression, NFTA_EXPR_NAME)), name);
}

static const struct nlattr *data_of(const struct nlattr *expression)
{
    return attribute_find_in(expression, NFTA_EXPR_DATA);
}

static bool only_observes(const struct nlattr *expression)
{
    return is_named(expression, "counter") || is_named(expression, "log");
}

/* nft limits a rejection to the packets that it suits, by a comparison which the user has not written. */
static bool is_implied_by_reject(const struct nlattr *expressions, const struct nlattr *meta)
{
    const struct nlattr *comparison = attribute_next_in(expressions, meta);
    if (!is_named(comparison, "cmp"))
        return false;
    const struct nlattr *reject = attribute_next_in(expressions, comparison);
    while (only_observes(reject))
        reject = attribute_next_in(expressions, reject);
    if (!is_named(reject, "reject"))
        return false;
    int32_t key = number_in(data_of(meta), NFTA_META_KEY),
            type = number_in(data_of(reject), NFTA_REJECT_TYPE);
    return (key == NFT_META_NFPROTO && type == NFT_REJECT_ICMP_UNREACH) ||
           (key == NFT_META_L4PROTO && type == NFT_REJECT_TCP_RST);
}

static const char *immediate_verdict(const struct nlattr *data, const char **target)
{
    const struct nlattr *verdict =
        attribute_find_in(attribute_find_in(data, NFTA_IMMEDIATE_DATA), NFTA_DATA_VERDICT);
    *target = attribute_string(attribute_find_in(verdict, NFTA_VERDICT_CHAIN));
    switch (number_in(verdict, NFTA_VERDICT_CODE)) {
    case NF_ACCEPT:
        return "accept";
    case NF_DROP:
        return "drop";
    case NFT_RETURN:
        return "return";
    case NFT_JUMP:
        return "jump";
    case NFT_GOTO:
        return "goto";
    default:
        return "";
    }
}

/* NULL: the expression has no verdict and tests nothing. "match" and "target" are those of iptables-nft. */
static const char *verdict_of(const struct nlattr *expressions, const struct nlattr *expression,
                              const char **target)
{
    const struct nlattr *data = data_of(expression);
    if (only_observes(expression))
        return NULL;
    if (is_named(expression, "match"))
        return strcmp(attribute_string(attribute_find_in(data, NFTA_MATCH_NAME)), "comment") != 0 ? "" : NULL;
    if (is_named(expression, "target")) {
        const char *name = attribute_string(attribute_find_in(data, NFTA_TARGET_NAME));
        return !strcmp(name, "REJECT") || !strcmp(name, "DROP") ? "drop" : NULL;
    }
    if (is_named(expression, "immediate"))
        return immediate_verdict(data, target);
    bool rejects = is_named(expression, "reject") ||
                   (is_named(expression, "meta") && is_implied_by_reject(expressions, expression));
    return rejects ? "drop" : "";
}

static bool ends_in_return(const struct nlattr *expressions)
{
    const struct nlattr *last = NULL;
    const char *target;
    for (const struct nlattr *each = attribute_find_in(expressions, NFTA_LIST_ELEM); each;
         each = attribute_next_in(expressions, each))
        last = each;
    return is_named(last, "immediate") && !strcmp(immediate_verdict(data_of(last), &target), "return");
}

static void add_rule(json_t *rules, const struct nlmsghdr *message)
{
    const struct nlattr *expressions = find(message, NFTA_RULE_EXPRESSIONS);
    const char *chain = attribute_string(find(message, NFTA_RULE_CHAIN)), *verdict = NULL, *target = "";
    uint64_t handle = 0;
    attribute_read(&handle, sizeof(handle), find(message, NFTA_RULE_HANDLE));
    for (const struct nlattr *expression = attribute_find_in(expressions, NFTA_LIST_ELEM);
         expression && !verdict; expression = attribute_next_in(expressions, expression))
        verdict = verdict_of(expressions, expression, &target);
    if (verdict && !*verdict && ends_in_return(expressions))
        verdict = FIREWALL_MAY_RETURN;
    if (!json_object_get(rules, chain))
        json_object_set_new_nocheck(rules, chain, json_array());
    json_array_append_new(json_object_get(rules, chain),
                          json_pack("{sI ss so}", "id", (json_int_t)be64toh(handle), "verdict", verdict ?: "",
                                    "target", json_string_nocheck(target)));
}

/* ---- the rules of a table ---- */

static bool request_rules(int fd, const char *family, const char *table)
{
    struct {
        struct nlmsghdr head;
        struct nfgenmsg message;
        struct nlattr attribute;
        char name[NFT_TABLE_MAXNAMELEN];
    } request = {.head = {.nlmsg_type = NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETRULE,
                          .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
                 .message.nfgen_family = !strcmp(family, "ip")    ? NFPROTO_IPV4
                                         : !strcmp(family, "ip6") ? NFPROTO_IPV6
                                                                  : NFPROTO_INET,
                 .attribute.nla_type = NFTA_RULE_TABLE};
    size_t len = strnlen(table, sizeof(request.name) - 1);
    memcpy(request.name, table, len);
    request.attribute.nla_len = (uint16_t)(NLA_HDRLEN + len + 1);
    request.head.nlmsg_len = (uint32_t)(HEAD_SIZE + NLA_ALIGN(request.attribute.nla_len));
    return send(fd, &request, request.head.nlmsg_len, 0) > 0;
}

/* 0, or an errno. EINTR: the rules have changed meanwhile. */
static int receive_rules(int fd, json_t *rules)
{
    mem_auto struct nlmsghdr *answer = mem_alloc(ANSWER_SIZE);
    for (ssize_t left; (left = recv(fd, answer, ANSWER_SIZE, 0)) > 0;) {
        for (const struct nlmsghdr *m = answer; NLMSG_OK(m, left); m = NLMSG_NEXT(m, left)) {
            if (m->nlmsg_flags & NLM_F_DUMP_INTR)
                return EINTR;
            if (m->nlmsg_type == NLMSG_DONE || m->nlmsg_type == NLMSG_ERROR)
                return -*(const int *)NLMSG_DATA(m);
            if (is_of_nftables(m))
                add_rule(rules, m);
        }
    }
    return errno;
}

int nft_foreign_rules(json_t **out, const char *family, const char *table, struct err *err)
{
    json_auto_t *rules = json_object();
    int error = EINTR;
    for (int dumps = 0; error == EINTR && dumps < DUMPS_MAX; dumps++) {
        int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
        json_object_clear(rules);
        error = fd >= 0 && request_rules(fd, family, table) ? receive_rules(fd, rules) : errno;
        if (fd >= 0)
            close(fd);
    }
    if (error)
        return err_set(err, ERR_IO, "cannot read the nftables table %s %s: %s", family, table,
                       strerror(error));
    *out = json_incref(rules);
    return 0;
}
