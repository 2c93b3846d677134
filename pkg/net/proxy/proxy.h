/*
 * The service proxy, the node's part of the cluster network: forwards the addresses of Services to their
 * endpoints, enforces NetworkPolicies, and maintains the routes to the pods of other nodes. Packets pass
 * through this process only on their way to a node outside this subnet (tun.h): all else is rules and routes
 * in the kernel. Each node of a host has its own tables: `ip` and `ip6 katena-<hash of the data directory>`.
 *
 * Watches maintain a compact model (model.h), from which pure functions build rules (ruleset.h) and routes
 * (routes.h). A dedicated thread sends the differences to the kernel, a few milliseconds after a change, so
 * that a burst becomes one update. The same thread compares the host with the plan (kernel.h), after
 * each notification of the kernel and at a slow interval.
 */
#ifndef KATENA_PROXY_PROXY_H
#define KATENA_PROXY_PROXY_H

#include "base/err.h"
#include "client/client.h"

struct proxy;

/* All that it points to outlives the proxy. Networks and addresses are one, or one of each family with a
 * comma. */
struct proxy_options {
    struct client *client;
    const char *node_name;
    const char *node_ips; /* may be NULL */
    const char *data_dir; /* absolute: names the tables */
    /* Of this node, "10.42.0.0/24". NULL: the pods' network is somebody else's work, with its routes, and the
     * masquerading of what leaves it. */
    const char *pod_cidr;
    const char *bridge;       /* of these pods; NULL: it belongs to another runtime */
    int pod_mtu;              /* 0: Ethernet's */
    const char *cluster_cidr; /* of all pods; traffic to services from elsewhere is masqueraded */
    const char *service_cidr; /* NULL: no rule for addresses that no service has */
    int api_port;             /* of this node's API, which pods reach whatever the firewall says; 0: none */
    int kubelet_port;         /* likewise */
    const char *api_address;  /* of its endpoint in the Service `kubernetes`; NULL: the Node's InternalIP */
    int peer_port;
    const json_t *virtual_ips; /* as for proxy_set_virtual_ips; needed only for the start */
    const char *dns_address;   /* of the cluster's DNS, if this node answers it (dns/dns.h) */
    int dns_port;              /* where */
    bool policies;             /* NetworkPolicies are enforced */
    bool leaves_services;      /* another proxy serves them, and their connections */
    /* These are called on the proxy's thread, and may be NULL. The first two are as containerd_repair_ports
     * and containerd_pod_links. */
    json_t *(*repair_host_ports)(void *arg, const json_t *last, bool may_have_rules);
    json_t *(*pod_links)(void *arg);
    uint32_t (*ingress_user)(void *arg);             /* see ruleset_options; asked when the members change */
    bool (*sends_back)(void *arg, const char *node); /* routes_able_fn of routes.h */
    bool (*api_ready)(void *arg);                    /* as /readyz; asked when the members change */
    json_t *(*peer_addresses)(void *arg);            /* of all members: a new array of {ip, port} */
    /* The tunnel; both or none. far_nodes gives a new object with the names of the nodes that are behind it
     * (true), or may be (false). */
    json_t *(*far_nodes)(void *arg);
    void (*send_packet)(void *arg, const char *node, const void *bytes, size_t len);
    bool probes_routes; /* and uses the tunnel for those that do not work (paths.h) */
    bool wireguard;     /* all other nodes are reached by that, or else through the tunnel */
    void *arg;
};

/* Needs CAP_NET_ADMIN. The rules appear once the watches have delivered what exists. */
int proxy_start(struct proxy **out, const struct proxy_options *options, struct err *err);

/* Waits until the policies for a pod of this node with these addresses are in force, so that its containers
 * never run without. ERR_TIMEOUT: that is not so after some seconds. Any thread. */
int proxy_guard_pod(struct proxy *proxy, const json_t *pod, const char *addresses, struct err *err);

/* What far_nodes gives may have changed. Any thread, as the next two. */
void proxy_check_routes(struct proxy *proxy);
/* The array of the cluster's virtual IPs, at which no Service may take katena's ports. It is copied. */
void proxy_set_virtual_ips(struct proxy *proxy, const json_t *addresses);
/* What another node's send_packet was given. */
void proxy_receive_packet(struct proxy *proxy, const char *node, const void *bytes, size_t len);

const struct proxy_options *proxy_options_of(const struct proxy *proxy); /* lives as long as the proxy */

/* What the last repair has found; the caller's. NULL: there was none yet. Any thread, as the next two.
 *
 *     faults      [sentences] about what keeps pods from working
 *     mac         the address of the node's interface; missing: it has none
 *     hostPorts   the "ports" of repair_host_ports
 *     firewall    why the exceptions in the host's firewall could not be made
 *     changes     counts the repairs, and the changes of the host's network and firewall */
json_t *proxy_report(struct proxy *proxy);
/* fn is called with the proxy's lock held whenever that changes. NULL ends it. */
void proxy_follow_report(struct proxy *proxy, void (*fn)(void *arg), void *arg);
/* Calls fn with the model, which does not change meanwhile. */
struct proxy_model;
void proxy_read_model(struct proxy *proxy, void (*fn)(void *arg, const struct proxy_model *model), void *arg);

/* Ends the watches and the thread; rules and routes stay, so that a restart of the node interrupts no
 * connection. NULL is fine. */
void proxy_stop(struct proxy *proxy);

/* Removes the tables, the chains in others and the routes of the node with this data directory; none is no
 * error. */
int proxy_cleanup(const char *data_dir, struct err *err);

/* The name of a node's tables, without the family. */
#define PROXY_TABLE_MAX 32
void proxy_table_name(char out[PROXY_TABLE_MAX], const char *data_dir);

#endif
