/*
 * Lets pod traffic through the host's own firewall. A packet passes only if every table accepts it: what the
 * node's table accepts can still be refused by the rules of Docker, ufw or an nftables configuration file. So
 * the node finds their catch-all deny (a policy, or a rule without a condition), and inserts two chains of
 * its own right before it:
 *
 *     katena-HASH       forward: accepts what comes from pods, or goes to them
 *     katena-HASH-in    input: accepts what pods send to this node's API and DNS, and the traffic of
 *                       mirrored volumes, which a table of their own filters
 *
 * Whatever an earlier, conditional rule refuses is still refused. Both kinds of tables are supported:
 * nftables (including those of iptables-nft) and the older ip_tables (iptables-legacy).
 */
#ifndef KATENA_PROXY_FIREWALL_H
#define KATENA_PROXY_FIREWALL_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>

struct firewall_options {
    const char *table;        /* the node's own: names the chains */
    const char *cluster_cidr; /* all pod ranges (object/pod_ranges.h) */
    int api_port;             /* 0: none */
    int kubelet_port;         /* 0: none */
    int dns_port;             /* 0: none */
    bool renew;               /* writes the chains again where they are, for they may say something else */
};

/* Opens the way where it is closed. Needs CAP_NET_ADMIN. */
int firewall_open(const struct firewall_options *options, struct err *err);

/* Removes the chains from all tables. */
int firewall_close(const char *table, struct err *err);

/* ---- the parts ---- */

/* One base chain that firewalls use, and the chain that it gets. */
struct firewall_hook {
    const char *hook;   /* of nftables: "forward" */
    const char *legacy; /* the chain of ip_tables: "FORWARD" */
    const char *suffix;
};
extern const struct firewall_hook firewall_hooks[2];

#define FIREWALL_CHAIN_MAX 29 /* of iptables */
void firewall_chain_name(char out[FIREWALL_CHAIN_MAX], const char *table, const struct firewall_hook *hook);

/* Where the way is closed: before this rule of the chain; 0: at its end. */
struct firewall_place {
    const char *chain; /* of the rules' */
    long long rule;
};

/* rules: {CHAIN: [{id, verdict, target}]}, verdict being "accept", "drop", "return", "jump", "goto", or "" of
 * a rule that has a condition. False: the way from the base chain is open, or `own` is in it already. Pure.
 */
bool firewall_find(struct firewall_place *out, const json_t *rules, const char *base, bool policy_drops,
                   const char *own);

/* The same for ip_tables and ip6_tables, through iptables-legacy; nothing where the host does not use it. */
int firewall_legacy_open(const struct firewall_options *options, struct err *err);
int firewall_legacy_close(const char *table, struct err *err);

#endif
