/*
 * The proxy's model of the cluster: API objects, reduced to what rules and routes are built from. Only valid
 * addresses and ports are taken in, in one canonical spelling, whatever an object contains. Pure; the owner
 * does the locking.
 *
 * A PAIR is [IPv4, IPv6], with null for what is missing.
 */
#ifndef KATENA_PROXY_MODEL_H
#define KATENA_PROXY_MODEL_H

#include "base/ip.h"

#include <jansson.h>
#include <stdbool.h>

struct proxy_model {
    /* "ns/name" to {uid, created, ips: PAIR, portCount, and
     *   ports     [{name, protocol, port, nodePort, withheld}], unless packed (proxy_model_pack_ports)
     *   outer     [addresses] that others route to this host (externalIPs)
     *   balancer  [addresses] of its load balancer; a port that is withheld is not there
     *   onNodes   the nodes are that balancer
     *   pooled    its addresses are from a pool, and may be on an interface of this host
     *   nodePorts some of its ports have one
     *   keeps     the nodes show pods the addresses of clients that come from outside
     *   hosts     also pods in a host's network (host_endpoints.h), and guests (migrated_ips.h)
     *   sources   [networks] of the balancer's clients; missing: all
     *   badSource the first of those that is no network
     *   health    the port at which a balancer asks for this node's endpoints; 0: none
     *   affinity  for how many seconds a client stays with its endpoint; 0: not at all
     *   near      what reaches a node stays there as long as an endpoint on it is ready
     *   onDemand  connections wait for an endpoint (on_demand.h)
     *   localIn, localOut   what comes for the cluster's address, or from outside, always stays there} */
    json_t *services;
    /* "ns/service" to {"ns/slice": {ports (proxy_model_numbers), endpoints: [{ip, node, zones, ready,
     * serving}]}} */
    json_t *slices;
    json_t *slice_services; /* "ns/slice" to "ns/service" */
    /* name to {pods, inner, outer: PAIR, zone, link, nodePorts, allWays, hosts, created, metered, wireguard,
     *   addresses: [all], ownPorts (network_node_ports), namesPorts, ingressPorts: [{use, port}]} */
    json_t *nodes;
    /* By their names, the nodes whose pods are behind the tunnel or WireGuard: true, or false if that is only
     * for encryption. */
    json_t *far;
    json_t *policies;   /* "ns/name" to {namespace, spec} */
    json_t *namespaces; /* name to labels */
    /* "ns/name" to {uid, namespace, node, labels, ips: PAIR, ports, told}; without those of
     * hosts' networks and those that have ended. told: the addresses are from the kubelet itself. */
    json_t *pods;

    json_t *virtual_ips;    /* [addresses] of the cluster; may be NULL */
    json_t *guests;         /* address to the node that has it (migrated_ips.h); may be NULL */
    bool lends;             /* some node does, or did: it has "lent" then */
    json_t *host_endpoints; /* PAIR of {"tcp . 80": port}, at this node's address; may be NULL */

    /* By the names of Services; each may be NULL. */
    json_t *gated;     /* see on_demand.h */
    json_t *refused;   /* why one gets no rules (service_quota.h) */
    json_t *conflicts; /* {reason, message, closed: addresses and destinations} (service_conflicts.h) */

    bool api_unready;   /* this node's own API is not ready */
    bool endpoint_left; /* some endpoint has left its Service; whoever acts on that clears it */

    /* What has changed since the rules were made. */
    json_t *stale_services; /* names as members */
    bool stale_nodes, stale_policies;
};

void proxy_model_init(struct proxy_model *m);
void proxy_model_free(struct proxy_model *m);

/* Takes note of an object as it is now, or that it is gone; returns whether that changes anything here. */
typedef bool proxy_model_note(struct proxy_model *m, const json_t *object, bool gone);
proxy_model_note proxy_model_service, proxy_model_slice, proxy_model_node, proxy_model_policy,
    proxy_model_namespace, proxy_model_pod;

/* Takes over what far is from now on. */
void proxy_model_far(struct proxy_model *m, json_t *far);
#define PROXY_MODEL_API "default/kubernetes"

/* Where a pod is known to be; "": nowhere. */
const char *proxy_model_pod_node(const struct proxy_model *m, const json_t *pod);
/* Gives a pod its addresses, a text with commas, ahead of its status. False: the pod is not known. */
bool proxy_model_pod_addresses(struct proxy_model *m, const json_t *pod, const char *addresses);

/* One of the PAIR that is a member of something above; NULL: there is none. */
const char *proxy_model_ip(const json_t *fact, const char *member, enum ip_family family);

/* The numbers of a named port of a slice or a pod, as an array; NULL: it has none. */
const json_t *proxy_model_numbers(const json_t *fact, const char *protocol, const char *name);

/* The ports of a Service that is not served are packed into one text: that takes a tenth of the memory, and
 * whoever goes through them finds none. One with many ports comes in packed, until service_quota_follow
 * admits it. Returns whether this changes the Service. */
bool proxy_model_pack_ports(json_t *service, bool packed);

/* Whether a node's ingress listens at a port. */
bool proxy_model_has_ingress(const json_t *node, int port);

/* Whether a node is one of a service's load balancers. */
bool proxy_model_balances(const json_t *service, const json_t *node, enum ip_family family);

/* The TCP ports at which it is, as a new array of {service, port}. */
json_t *proxy_model_balanced_ports(const struct proxy_model *m, const char *node_name);

/* Of a port in any object: "tcp", "udp" or "sctp"; NULL for anything else. */
const char *proxy_model_protocol(const json_t *port);

#endif
