/*
 * Host firewalls that use the kernel's older ip_tables, which nftables does not show; see firewall.h. Their
 * rules are read and changed with the iptables commands.
 */
#include "proxy/firewall.h"

#include "base/buf.h"
#include "base/ip.h"
#include "base/log.h"
#include "codec/json.h"
#include "object/pod_ranges.h"
#include "object/storage.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const struct {
    const char *loaded, *list, *restore;
} ways[IP_FAMILIES] = {
    {"/proc/net/ip_tables_names", "iptables-legacy -w 5 -S 2>/dev/null",
     "iptables-legacy-restore -w 5 --noflush"},
    {"/proc/net/ip6_tables_names", "ip6tables-legacy -w 5 -S 2>/dev/null",
     "ip6tables-legacy-restore -w 5 --noflush"},
};

/* Asking iptables would load the table. The kernel names those that are loaded. */
static bool in_use(enum ip_family family)
{
    char name[64];
    bool found = false;
    FILE *names = fopen(ways[family].loaded, "re");
    while (names && !found && fgets(name, sizeof(name), names))
        found = !strcmp(name, "filter\n");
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

/* A line "-A CHAIN … -j TARGET …" as firewall_find takes it. Adds it to its chain. */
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

static void put_port(struct buf *out, const char *own, const char *cidr, const char *protocol, int port)
{
    if (port)
        buf_printf(out, "-A %s -s %s -p %s --dport %d -j ACCEPT\n", own, cidr, protocol, port);
}

static void put_range(struct buf *out, const char *own, const char *cidr, const struct firewall_hook *hook,
                      const struct firewall_options *options)
{
    if (!strcmp(hook->hook, "forward")) {
        buf_printf(out, "-A %s -s %s -j ACCEPT\n-A %s -d %s -j ACCEPT\n", own, cidr, own, cidr);
        return;
    }
    put_port(out, own, cidr, "tcp", options->api_port);
    put_port(out, own, cidr, "tcp", options->kubelet_port);
    put_port(out, own, cidr, "udp", options->dns_port);
    put_port(out, own, cidr, "tcp", options->dns_port);
}

static void put_chain(struct buf *out, const char *own, enum ip_family family,
                      const struct firewall_hook *hook, const struct firewall_options *options)
{
    struct pod_ranges ranges;
    char cidr[IP_TEXT_MAX];
    pod_ranges_parse(&ranges, options->cluster_cidr);
    buf_printf(out, ":%s - [0:0]\n", own);
    for (size_t i = 0; i < ranges.count; i++)
        if (pod_range_print(cidr, &ranges.items[i], family))
            put_range(out, own, cidr, hook, options);
    if (!strcmp(hook->hook, "input") && family == IP_V4)
        buf_printf(out, "-A %s -i " STORAGE_MIRROR_DEVICE " -j ACCEPT\n", own);
}

static int open_family(enum ip_family family, const struct firewall_options *options, struct err *err)
{
    json_auto_t *rules = NULL;
    struct buf lines buf_auto = BUF_INIT;
    int rc = in_use(family) ? list_rules(&rules, family, err) : 0;
    for (size_t k = 0; !rc && rules && k < 2; k++) {
        const struct firewall_hook *hook = &firewall_hooks[k];
        char own[FIREWALL_CHAIN_MAX];
        struct firewall_place place;
        firewall_chain_name(own, options->table, hook);
        /* The kernel tells of no change of these tables, so what a policy may refuse later counts already. */
        bool closed = firewall_find(&place, rules, hook->legacy, true, own);
        if (closed || (options->renew && json_object_get(rules, own)))
            put_chain(&lines, own, family, hook, options);
        if (closed && place.rule)
            buf_printf(&lines, "-I %s %lld -j %s\n", place.chain, place.rule, own);
        else if (closed)
            buf_printf(&lines, "-A %s -j %s\n", place.chain, own);
        if (closed)
            log_info("proxy", "the host's ip_tables now allow pod traffic (chain %s)", own);
    }
    return !rc && lines.len ? restore(&lines, family, err) : rc;
}

int firewall_legacy_open(const struct firewall_options *options, struct err *err)
{
    struct pod_ranges ranges;
    int rc = 0;
    pod_ranges_parse(&ranges, options->cluster_cidr);
    for (enum ip_family family = IP_V4; !rc && family <= IP_V6; family++)
        if (ranges.count && ip_pair_find(ranges.items, family))
            rc = open_family(family, options, err);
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
    int rc = in_use(family) ? list_rules(&rules, family, err) : 0;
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
