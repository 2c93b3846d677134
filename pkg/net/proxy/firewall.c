/* Host firewalls that use nftables; see firewall.h. */
#include "proxy/firewall.h"

#include "base/buf.h"
#include "base/ip.h"
#include "base/mem.h"
#include "codec/json.h"
#include "object/pod_ranges.h"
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

/* Only what iptables-nft can say, too: it refuses to read a table with anything else. */
static void put_rule(struct buf *out, const json_t *rule, const char *ip)
{
    if (json_at(rule, "source"))
        buf_printf(out, " %s saddr %s", ip, json_str(rule, "source"));
    if (json_at(rule, "destination"))
        buf_printf(out, " %s daddr %s", ip, json_str(rule, "destination"));
    if (json_at(rule, "interface"))
        buf_printf(out, " iifname %s", json_str(rule, "interface"));
    if (json_at(rule, "port"))
        buf_printf(out, " %s dport %d", json_str(rule, "protocol"), (int)json_int_or(0, rule, "port"));
    buf_printf(out, " %s\n", json_str(rule, "verdict"));
}

/* Returns the number of its rules. */
static size_t put_chain(struct buf *out, const char *table_family, const char *table, const char *name,
                        const struct firewall_hook *hook, const struct firewall_options *options)
{
    size_t count = 0;
    buf_printf(out, "add chain %s %s\nflush chain %s %s\n", table, name, table, name);
    for (enum ip_family family = IP_V4; family <= IP_V6; family++) {
        const char *ip = family == IP_V6 ? "ip6" : "ip";
        bool applies = !strcmp(table_family, "inet") || !strcmp(table_family, ip);
        json_auto_t *rules = applies ? firewall_chain_rules(options, hook, family) : NULL;
        for (size_t i = 0; i < json_array_size(rules); i++, count++) {
            buf_printf(out, "add rule %s %s", table, name);
            put_rule(out, json_array_get(rules, i), ip);
        }
    }
    return count;
}

static void put_step(struct buf *out, const char *table, const json_t *step, const char *own)
{
    const char *chain = json_str_or_empty(step, "chain");
    long long rule = json_int_or(0, step, "rule");
    if (json_bool_at(step, "remove"))
        buf_printf(out, "delete rule %s %s handle %lld\n", table, chain, rule);
    else if (rule)
        buf_printf(out, "insert rule %s %s handle %lld jump %s\n", table, chain, rule, own);
    else
        buf_printf(out, "add rule %s %s jump %s\n", table, chain, own);
}

static bool shares_table(const json_t *chain, const json_t *all)
{
    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *other = json_at(json_array_get(all, i), "chain");
        if (other != chain && json_equal(json_at(other, "family"), json_at(chain, "family")) &&
            json_equal(json_at(other, "table"), json_at(chain, "table")) &&
            json_equal(json_at(other, "hook"), json_at(chain, "hook")))
            return true;
    }
    return false;
}

/* firewalld refuses by interface, too, so there the jump comes first of all, as its zone for trusted sources
 * would. */
static struct firewall_base base_of(const json_t *chain, const json_t *all)
{
    return (struct firewall_base){.chain = json_str_or_empty(chain, "name"),
                                  .policy_drops = !strcmp(json_str_or_empty(chain, "policy"), "drop"),
                                  .jumps_first = !strcmp(json_str_or_empty(chain, "table"), "firewalld"),
                                  .shares_table = shares_table(chain, all)};
}

/* For a base chain of another table, which is one of `all`. */
static int open_chain(const json_t *chain, const json_t *all, const struct firewall_hook *hook,
                      const struct firewall_options *options, struct repairs *repairs, struct err *err)
{
    const char *family = json_str_or_empty(chain, "family"), *name = json_str_or_empty(chain, "table");
    const struct firewall_base base = base_of(chain, all);
    buf_auto struct buf commands = BUF_INIT;
    char own[FIREWALL_CHAIN_MAX];
    json_auto_t *rules = NULL;
    int rc = nft_foreign_rules(&rules, family, name, err);
    if (rc)
        return rc;
    firewall_chain_name(own, options->table, hook);
    mem_auto char *table = mem_printf("%s %s", family, name);
    json_auto_t *steps = firewall_plan(rules, &base, own);
    size_t count = put_chain(&commands, family, table, own, hook, options);
    bool in_use = firewall_has_jump(rules, own);
    bool damaged = in_use && !options->renew && json_array_size(json_at(rules, own)) != count;
    if (!json_array_size(steps) && !damaged && !(in_use && options->renew))
        return 0;
    for (size_t i = 0; i < json_array_size(steps); i++)
        put_step(&commands, table, json_array_get(steps, i), own);
    rc = nft_run(buf_str(&commands), err);
    if (!rc && (damaged || json_array_size(steps)))
        repairs_note(repairs, 0, "the chain %s in the firewall's table \"%s\"", own, table);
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

int firewall_open(const struct firewall_options *options, struct repairs *repairs, struct err *err)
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
                open_chain(chain, chains, &firewall_hooks[k], options, repairs, err))
                rc = err->code;
    }
    return firewall_legacy_open(options, repairs, rc ? &(struct err){0} : err) ?: rc;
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
