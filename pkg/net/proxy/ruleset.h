/*
 * Builds the nftables rules for a model, as parts of a table (table.h); each IP family has a table. Pure:
 * equal models give equal parts. Each function returns a new value.
 *
 *     ruleset.c           what is always there: the hooks, the maps that lead to Services, masquerading, DNS
 *     ruleset_service.c   the chains and elements of one Service
 *     ruleset_return.c    the return path of connections that preserve the client's source IP
 *     ruleset_ingress.c   the ExternalIPs of the built-in ingress
 *     ruleset_policy.c    NetworkPolicies
 */
#ifndef KATENA_PROXY_RULESET_H
#define KATENA_PROXY_RULESET_H

#include "object/pod_ranges.h"
#include "proxy/model.h"
#include "proxy/table.h"

/* Bits of a packet's mark. */
#define RULESET_MASQUERADE 0x4000U /* the bit that kube-proxy uses too */
#define RULESET_KEEP 0x1000U       /* not after all, if answers find their way without */
#define RULESET_VIA 0x0fffU        /* the number of the node through which answers go */
#define RULESET_OWN RULESET_KEEP   /* beside that number: the packet is to or from a socket of this host */
/* A connection's mark has that number, and these. */
#define RULESET_OUTER 0x1000U /* it came by an external IP, or by the address of another load balancer */
#define RULESET_HOSTS 0x2000U /* its Service has "hosts" (model.h) */

/* The set of TCP flows whose next packet is answered with a reset: client . port . endpoint . port. */
#define RULESET_RESETS "resets"
#define RULESET_RESET_S 30 /* for how long one stays in it */

/* The chain that queues packets (on_demand.h). It is planned as an empty one; rules.c adds its rule. */
#define RULESET_HOLD "hold"

/* Networks are one, or one of each family with a comma between them. */
struct ruleset_options {
    const char *node_name;
    const char *table; /* "katena-0123abcd" */
    /* Of this node. What its pods send out of the cluster is masqueraded. NULL: the pods' network is somebody
     * else's work. */
    const char *pod_cidr;
    const char *cluster_cidr; /* all pod ranges (object/pod_ranges.h): says which families there are */
    const char *service_cidr; /* may be NULL */
    /* Port 53 of this address leads to a port of this host, unless a Service with that address has endpoints
     * for it (dns/dns.h). NULL: there is no such address. */
    const char *dns_address;
    int dns_port;
    /* The address of this host that it leads to. NULL: that of the interface by which a question comes, which
     * those of other plugins may lack. */
    const char *dns_host;
    /* The kernel does not show this table the packets between two ports of a bridge. Answers of a pod to
     * another pod of this host would then bypass the translation: such connections are masqueraded too. */
    bool bridge_bypasses;
    /* This node's endpoint of the Service `kubernetes`. NULL: the Node's InternalIP; 0: any port. */
    const char *api_address;
    int api_port;
    const char *tunnel;    /* the name that the interface of tun.h has when it is there; may be NULL */
    const char *wireguard; /* the same for the device of wireguard.h */
    /* An array of the host's networks within the cluster's ranges, which count as outside. May be NULL. */
    const json_t *outside;
    /* What this user sends to the pods of other nodes comes from the node's pod network. 0: nobody's does. */
    uint32_t ingress_user;
    uint16_t queue; /* the number of the queue of RULESET_HOLD */
};

/* The options for one family. */
struct ruleset_scope {
    const struct ruleset_options *options;
    enum ip_family family;
    const char *ip;                                /* as nftables calls the family: "ip", "ip6" */
    const char *type;                              /* and its addresses */
    char cluster[POD_RANGES_MAX * IP_TEXT_MAX];    /* a network, or an anonymous set of them */
    char pods[IP_TEXT_MAX], services[IP_TEXT_MAX]; /* "": none */
    const char *dns;                               /* NULL: none */
};
/* False: the cluster does not have the family. options outlives out. */
bool ruleset_scope(struct ruleset_scope *out, const struct ruleset_options *options, enum ip_family family);

json_t *ruleset_base(const struct ruleset_scope *scope);
json_t *ruleset_service(const struct ruleset_scope *scope, const struct proxy_model *m, const char *name);
/* The names of those that find no room become members of too_large. */
json_t *ruleset_policies(const struct ruleset_scope *scope, const struct proxy_model *m, json_t *too_large);
/* ways: of routes_ways_back. Replaces the base's empty chain `keep`. */
json_t *ruleset_return(const struct ruleset_scope *scope, const struct proxy_model *m, const json_t *ways);
/* For such a part with ways: has a chain return where the client may be a node. */
void ruleset_return_spare_nodes(json_t *table, const char *chain, const struct ruleset_scope *scope);
/* Adds to a part what leads to the ingress. */
void ruleset_add_ingress(json_t *table, const struct ruleset_scope *scope, const struct proxy_model *m);

/* Where the ports of Services with a protocol are, and what they lead to; shares nothing with the model:
 *     destinations   "IP . PORT" or, at all addresses of the host, " . PORT", to "ns/name:port"
 *     endpoints      "ns/name:port" to an object with "IP . PORT" as members
 * What the node's own DNS answers is none of them. */
json_t *ruleset_destinations(const struct ruleset_scope *scope, const struct proxy_model *m,
                             const char *protocol);

/* Adds this family's part to the result of proxy_on_demand; shares nothing with the model. */
void ruleset_on_demand(json_t *all, const struct ruleset_scope *scope, const struct proxy_model *m);

#endif
