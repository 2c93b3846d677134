/* Host firewalls that use nftables; see firewall.h. */
#include "proxy/firewall.h"

#include "base/buf.h"
#include "base/ip.h"
#include "base/log.h"
#include "base/mem.h"
#include "codec/json.h"
#include "object/pod_ranges.h"
#include "object/storage.h"
#include "proxy/nft.h"
#include "proxy/nft_foreign.h"

#include <stdlib.h>
#include <string.h>

/* The pods' network of a family, if a table for this one ("ip", "ip6", "inet") sees its packets. */
static bool network_for(char out[IP_TEXT_MAX], const char *table_family, enum ip_family family,
                        const struct ip_pair *range)
{
    return (!strcmp(table_family, "inet") || !strcmp(table_family, family == IP_V6 ? "ip6" : "ip")) &&
           pod_range_print(out, range, family);
}

static void put_port(struct buf *out, const char *start, const char *cidr, const char *protocol, int port)
{
    if (port)
        buf_printf(out, "%s saddr %s %s dport %d accept\n", start, cidr, protocol, port);
}

/* What the chain says. Only what iptables-nft can say, too: it refuses to read a table with anything else. */
static void put_range(struct buf *out, const struct ip_pair *range, const char *table_family,
                      const char *table, const char *name, const struct firewall_hook *hook,
                      const struct firewall_options *options)
{
    char cidr[IP_TEXT_MAX];
    for (enum ip_family family = IP_V4; family <= IP_V6; family++) {
        if (!network_for(cidr, table_family, family, range))
            continue;
        mem_auto char *start = mem_printf("add rule %s %s %s", table, name, family == IP_V6 ? "ip6" : "ip");
        if (!strcmp(hook->hook, "forward")) {
            buf_printf(out, "%s saddr %s accept\n%s daddr %s accept\n", start, cidr, start, cidr);
            continue;
        }
        put_port(out, start, cidr, "tcp", options->api_port);
        put_port(out, start, cidr, "tcp", options->kubelet_port);
        put_port(out, start, cidr, "udp", options->dns_port);
        put_port(out, start, cidr, "tcp", options->dns_port);
    }
}

static void put_chain(struct buf *out, const char *table_family, const char *table, const char *name,
                      const struct firewall_hook *hook, const struct firewall_options *options)
{
    struct pod_ranges ranges;
    pod_ranges_parse(&ranges, options->cluster_cidr);
    buf_printf(out, "add chain %s %s\nflush chain %s %s\n", table, name, table, name);
    for (size_t i = 0; i < ranges.count; i++)
        put_range(out, &ranges.items[i], table_family, table, name, hook, options);
    if (!strcmp(hook->hook, "input") && strcmp(table_family, "ip6") != 0)
        buf_printf(out, "add rule %s %s iifname " STORAGE_MIRROR_DEVICE " accept\n", table, name);
}

/* firewalld refuses by interface, too, so there the jump comes first of all, as its zone for trusted sources
 * would. */
static void put_jump(struct buf *out, const char *table, const char *base, const struct firewall_place *place,
                     const char *own)
{
    if (!strcmp(table, "inet firewalld"))
        buf_printf(out, "insert rule %s %s jump %s\n", table, base, own);
    else if (place->rule)
        buf_printf(out, "insert rule %s %s handle %lld jump %s\n", table, place->chain, place->rule, own);
    else
        buf_printf(out, "add rule %s %s jump %s\n", table, place->chain, own);
}

/* A base chain of another table: opens the way through it. */
static int open_chain(const json_t *chain, const struct firewall_hook *hook,
                      const struct firewall_options *options, struct err *err)
{
    const char *family = json_str_or_empty(chain, "family"), *name = json_str_or_empty(chain, "table"),
               *base = json_str_or_empty(chain, "name");
    struct buf table buf_auto = BUF_INIT;
    struct buf commands buf_auto = BUF_INIT;
    char own[FIREWALL_CHAIN_MAX];
    struct firewall_place place;
    json_auto_t *rules = NULL;
    int rc = nft_foreign_rules(&rules, family, name, err);
    if (rc)
        return rc;
    firewall_chain_name(own, options->table, hook);
    buf_printf(&table, "%s %s", family, name);
    bool closed =
        firewall_find(&place, rules, base, !strcmp(json_str_or_empty(chain, "policy"), "drop"), own);
    if (closed || (options->renew && json_object_get(rules, own)))
        put_chain(&commands, family, buf_str(&table), own, hook, options);
    if (closed)
        put_jump(&commands, buf_str(&table), base, &place, own);
    if (commands.len)
        rc = nft_run(buf_str(&commands), err);
    if (closed && !rc)
        log_info("proxy", "the table \"%s\" of the host's firewall now allows pod traffic (chain %s)",
                 buf_str(&table), own);
    return rc;
}

/* Whether it is a chain of a firewall that pods pass, and not of a node. */
static bool is_foreign(const json_t *chain, const struct firewall_hook *hook,
                       const struct firewall_options *options)
{
    char cidr[IP_TEXT_MAX];
    struct pod_ranges ranges;
    const char *family = json_str_or_empty(chain, "family");
    return !strcmp(json_str_or_empty(chain, "hook"), hook->hook) &&
           !strcmp(json_str_or_empty(chain, "type"), "filter") &&
           pod_ranges_parse(&ranges, options->cluster_cidr) &&
           (network_for(cidr, family, IP_V4, ranges.items) ||
            network_for(cidr, family, IP_V6, ranges.items)) &&
           !nft_table_is_own(json_str_or_empty(chain, "table"));
}

int firewall_open(const struct firewall_options *options, struct err *err)
{
    json_auto_t *chains = NULL;
    int rc = nft_list(&chains, "list chains", err);
    size_t i;
    json_t *item;
    json_array_foreach(chains, i, item)
    {
        const json_t *chain = json_object_get(item, "chain");
        for (size_t k = 0; k < 2; k++)
            if (chain && is_foreign(chain, &firewall_hooks[k], options) &&
                open_chain(chain, &firewall_hooks[k], options, err))
                rc = err->code;
    }
    return rc ? rc : firewall_legacy_open(options, err);
}

/* The rules that lead to one of our chains, then the chain itself. */
static int put_removal(struct buf *out, const json_t *own, struct err *err)
{
    const char *family = json_str_or_empty(own, "family"), *table = json_str_or_empty(own, "table"),
               *name = json_str_or_empty(own, "name"), *chain;
    json_auto_t *all = NULL;
    json_t *rules, *rule;
    size_t i;
    int rc = nft_foreign_rules(&all, family, table, err);
    json_object_foreach(all, chain, rules)
    {
        json_array_foreach(rules, i, rule)
        {
            if (!strcmp(json_str_or_empty(rule, "target"), name))
                buf_printf(out, "delete rule %s %s %s handle %lld\n", family, table, chain,
                           (long long)json_int_or(0, rule, "id"));
        }
    }
    buf_printf(out, "flush chain %s %s %s\ndelete chain %s %s %s\n", family, table, name, family, table,
               name);
    return rc;
}

int firewall_close(const char *table, struct err *err)
{
    json_auto_t *items = NULL;
    struct buf commands buf_auto = BUF_INIT;
    int rc = nft_list(&items, "list chains", err);
    for (size_t k = 0; k < 2; k++) {
        char own[FIREWALL_CHAIN_MAX];
        firewall_chain_name(own, table, &firewall_hooks[k]);
        for (size_t i = 0; !rc && i < json_array_size(items); i++) {
            const json_t *chain = json_object_get(json_array_get(items, i), "chain");
            if (!strcmp(json_str_or_empty(chain, "name"), own))
                rc = put_removal(&commands, chain, err);
        }
    }
    if (!rc && commands.len)
        rc = nft_run(buf_str(&commands), err);
    return rc ? rc : firewall_legacy_close(table, err);
}
