/*
 * Host firewalls that use the kernel's older ip_tables, which nftables does not show; see firewall.h. Their
 * rules are read and changed with the iptables commands.
 */
#include "proxy/firewall.h"

#include "base/buf.h"
#include "base/ip.h"
#include "base/fnv.h"
#include "base/mem.h"
#include "codec/json.h"
#include "object/pod_ranges.h"

#include <net/if.h>
#include <netinet/in.h>

#include <linux/netfilter_ipv4/ip_tables.h>
#include <linux/netfilter_ipv6/ip6_tables.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const struct {
    const char *loaded, *list, *restore;
} ways[IP_FAMILIES] = {
    {"/proc/net/ip_tables_names", "iptables-legacy -w 5 -S 2>/dev/null",
     "iptables-legacy-restore -w 5 --noflush"},
    {"/proc/net/ip6_tables_names", "ip6tables-legacy -w 5 -S 2>/dev/null",
     "ip6tables-legacy-restore -w 5 --noflush"},
};

/* Asking iptables would load the table. The kernel names those that are loaded. */
static bool is_loaded(enum ip_family family, const char *table)
{
    char name[64];
    bool found = false;
    FILE *names = fopen(ways[family].loaded, "re");
    while (names && !found && fgets(name, sizeof(name), names))
        found = !strcmp(strsep(&(char *){name}, "\n"), table);
    if (names)
        fclose(names);
    return found;
}

/* The part of a rule behind its chain, without a comment. */
static const char *skip_comment(const char *rule)
{
    static const char comment[] = "-m comment --comment ";
    if (strncmp(rule, comment, sizeof(comment) - 1) != 0)
        return rule;
    const char *text = rule + sizeof(comment) - 1;
    const char *end = *text == '"' ? strstr(text, "\" ") : strchr(text, ' ');
    return end ? end + (*text == '"' ? 2 : 1) : "";
}

/* A line "-A CHAIN … -j TARGET …" as firewall_plan takes it. Adds it to its chain. */
static void add_rule(json_t *rules, char *line)
{
    char *chain = line + 3, *rest = strchr(chain, ' ');
    if (!rest)
        return;
    *rest = '\0';
    const char *action = skip_comment(rest + 1);
    bool jumps = !strncmp(action, "-j ", 3), goes = !strncmp(action, "-g ", 3);
    char target[64] = "";
    if (jumps || goes)
        snprintf(target, sizeof(target), "%.*s", (int)strcspn(action + 3, " \n"), action + 3);
    const char *verdict = !strcmp(target, "ACCEPT")                              ? "accept"
                          : !strcmp(target, "DROP") || !strcmp(target, "REJECT") ? "drop"
                          : !strcmp(target, "RETURN")                            ? "return"
                          : goes                                                 ? "goto"
                          : jumps                                                ? "jump"
                          : strstr(action, " -j RETURN\n")                       ? FIREWALL_MAY_RETURN
                                                                                 : "";
    if (!json_object_get(rules, chain))
        json_object_set_new(rules, chain, json_array());
    json_t *all = json_object_get(rules, chain);
    json_array_append_new(all, json_pack("{sI ss ss}", "id", (json_int_t)json_array_size(all) + 1, "verdict",
                                         verdict, "target", target));
}

/* All rules by their chains. */
static int list_rules(json_t **rules, enum ip_family family, struct err *err)
{
    char line[4096], chain[64];
    FILE *list = popen(ways[family].list, "re");
    if (!list)
        return err_set_errno(err, "run iptables-legacy");
    *rules = json_object();
    while (fgets(line, sizeof(line), list)) {
        if (sscanf(line, "-N %63s", chain) == 1)
            json_object_set_new(*rules, chain, json_array());
        else if (!strncmp(line, "-A ", 3))
            add_rule(*rules, line);
    }
    return pclose(list) == 0 ? 0
                             : err_set(err, ERR_IO,
                                       "the host's firewall may block pod traffic: it uses ip_tables, and "
                                       "iptables-legacy does not work on this host");
}

/* Lines of iptables-restore, in force together or not at all. */
static int restore(const struct buf *lines, enum ip_family family, struct err *err)
{
    FILE *out = popen(ways[family].restore, "we");
    if (!out)
        return err_set_errno(err, "run iptables-legacy-restore");
    fprintf(out, "*filter\n%sCOMMIT\n", buf_str(lines));
    return pclose(out) == 0 ? 0 : err_set(err, ERR_IO, "iptables-legacy-restore refuses the pods' chains");
}

/* Returns the number of its rules. */
static size_t put_chain(struct buf *out, const char *own, enum ip_family family,
                        const struct firewall_hook *hook, const struct firewall_options *options)
{
    json_auto_t *rules = firewall_chain_rules(options, hook, family);
    json_t *rule;
    size_t i;
    buf_printf(out, ":%s - [0:0]\n", own);
    json_array_foreach(rules, i, rule)
    {
        buf_printf(out, "-A %s", own);
        if (json_at(rule, "source"))
            buf_printf(out, " -s %s", json_str(rule, "source"));
        if (json_at(rule, "destination"))
            buf_printf(out, " -d %s", json_str(rule, "destination"));
        if (json_at(rule, "interface"))
            buf_printf(out, " -i %s", json_str(rule, "interface"));
        if (json_at(rule, "port"))
            buf_printf(out, " -p %s --dport %d", json_str(rule, "protocol"),
                       (int)json_int_or(0, rule, "port"));
        buf_printf(out, " -j %s\n", strcmp(json_str(rule, "verdict"), "accept") ? "RETURN" : "ACCEPT");
    }
    return json_array_size(rules);
}

static void put_step(struct buf *out, const json_t *step, const char *own)
{
    const char *chain = json_str_or_empty(step, "chain");
    long long rule = json_int_or(0, step, "rule");
    if (json_bool_at(step, "remove"))
        buf_printf(out, "-D %s %lld\n", chain, rule);
    else if (rule)
        buf_printf(out, "-I %s %lld -j %s\n", chain, rule, own);
    else
        buf_printf(out, "-A %s -j %s\n", chain, own);
}

/* The kernel reports no change of these tables, so a policy counts as if it dropped already. */
static int open_hook(enum ip_family family, const struct firewall_hook *hook,
                     const struct firewall_options *options, struct repairs *repairs, struct err *err)
{
    buf_auto struct buf lines = BUF_INIT;
    json_auto_t *rules = NULL;
    char own[FIREWALL_CHAIN_MAX];
    int rc = list_rules(&rules, family, err);
    if (rc)
        return rc;
    firewall_chain_name(own, options->table, hook);
    json_auto_t *steps =
        firewall_plan(rules, &(struct firewall_base){hook->legacy, .policy_drops = true}, own);
    size_t count = put_chain(&lines, own, family, hook, options);
    bool in_use = firewall_has_jump(rules, own);
    bool damaged = in_use && !options->renew && json_array_size(json_at(rules, own)) != count;
    if (!json_array_size(steps) && !damaged && !(in_use && options->renew))
        return 0;
    for (size_t i = 0; i < json_array_size(steps); i++)
        put_step(&lines, json_array_get(steps, i), own);
    rc = restore(&lines, family, err);
    if (!rc && (damaged || json_array_size(steps)))
        repairs_note(repairs, 0, "the chain %s in ip_tables", own);
    return rc;
}

int firewall_legacy_open(const struct firewall_options *options, struct repairs *repairs, struct err *err)
{
    struct pod_ranges ranges;
    int rc = 0;
    pod_ranges_parse(&ranges, options->cluster_cidr);
    for (enum ip_family family = IP_V4; !rc && family <= IP_V6; family++)
        if (ranges.count && ip_pair_find(ranges.items, family) && is_loaded(family, "filter"))
            rc = open_hook(family, &firewall_hooks[0], options, repairs, err)
                     ?: open_hook(family, &firewall_hooks[1], options, repairs, err);
    return rc;
}

/* Each rule that leads to our chain, and the chain. */
static void put_removal(struct buf *out, const json_t *rules, const char *own)
{
    const char *chain;
    json_t *list, *rule;
    size_t i;
    json_object_foreach((json_t *)(uintptr_t)rules, chain, list)
    {
        json_array_foreach(list, i, rule)
        {
            if (!strcmp(json_str_or_empty(rule, "target"), own))
                buf_printf(out, "-D %s -j %s\n", chain, own);
        }
    }
    if (json_object_get(rules, own))
        buf_printf(out, "-F %s\n-X %s\n", own, own);
}

static int close_family(enum ip_family family, const char *table, struct err *err)
{
    json_auto_t *rules = NULL;
    struct buf lines buf_auto = BUF_INIT;
    int rc = is_loaded(family, "filter") ? list_rules(&rules, family, err) : 0;
    for (size_t k = 0; !rc && rules && k < 2; k++) {
        char own[FIREWALL_CHAIN_MAX];
        firewall_chain_name(own, table, &firewall_hooks[k]);
        put_removal(&lines, rules, own);
    }
    return !rc && lines.len ? restore(&lines, family, err) : rc;
}

int firewall_legacy_close(const char *table, struct err *err)
{
    int rc = close_family(IP_V4, table, err);
    return rc ? rc : close_family(IP_V6, table, err);
}

/* ---- changes ---- */

bool firewall_legacy_has_nat(void)
{
    return is_loaded(IP_V4, "nat") || is_loaded(IP_V6, "nat");
}

/* Of all rules, without their counters. The structures around the rules are alike in both families. */
static uint64_t digest_rules(uint64_t hash, const struct ipt_get_entries *table, enum ip_family family)
{
    bool six = family == IP_V6;
    size_t head = six ? sizeof(struct ip6t_entry) : sizeof(struct ipt_entry);
    size_t next_at = six ? offsetof(struct ip6t_entry, next_offset) : offsetof(struct ipt_entry, next_offset);
    const uint8_t *rule = (const uint8_t *)table + sizeof(*table), *end = rule + table->size;
    for (uint16_t size; (size_t)(end - rule) >= head; rule += size) {
        memcpy(&size, rule + next_at, sizeof(size));
        if (size < head || size > end - rule)
            break;
        hash = fnv64(fnv64(hash, rule, next_at), rule + head, size - head);
    }
    return hash;
}

static uint64_t digest_table(enum ip_family family, const char *name)
{
    int level = family == IP_V6 ? IPPROTO_IPV6 : IPPROTO_IP;
    int fd = socket(ip_family_domain(family), SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW);
    uint64_t hash = fnv64_text(FNV64_START, name);
    struct ipt_getinfo info = {0};
    socklen_t len = sizeof(info);
    snprintf(info.name, sizeof(info.name), "%s", name);
    if (fd >= 0 && !getsockopt(fd, level, IPT_SO_GET_INFO, &info, &len)) {
        mem_auto struct ipt_get_entries *table = mem_zalloc(sizeof(*table) + info.size);
        memcpy(table->name, info.name, sizeof(table->name));
        table->size = info.size;
        len = (socklen_t)(sizeof(*table) + info.size);
        if (!getsockopt(fd, level, IPT_SO_GET_ENTRIES, table, &len))
            hash = digest_rules(hash, table, family);
    }
    if (fd >= 0)
        close(fd);
    return hash;
}

uint64_t firewall_legacy_digest(void)
{
    static const char *const tables[] = {"filter", "nat"};
    uint64_t sum = 0;
    for (enum ip_family family = IP_V4; family <= IP_V6; family++)
        for (size_t i = 0; i < sizeof(tables) / sizeof(*tables); i++)
            sum += is_loaded(family, tables[i]) ? digest_table(family, tables[i]) : 0;
    return sum;
}
