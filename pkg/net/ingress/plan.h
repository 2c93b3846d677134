/* The ingress planner: computes routes, backends, certificates and addresses from Ingresses, IngressRoutes
 * and Gateways. Pure. */
#ifndef KATENA_INGRESS_PLAN_H
#define KATENA_INGRESS_PLAN_H

#include "helpers/network.h"
#include "ingress/claims.h"
#include "ingress/gateway/plan.h"
#include "ingress/routing.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define INGRESS_CONTROLLER "katena.io/ingress"
#define INGRESS_SLICE_LABEL "kubernetes.io/service-name"
#define INGRESS_HTTP_PORT 80
#define INGRESS_HTTPS_PORT 443
#define INGRESS_ENTRY_POINTS_MAX 32 /* further ports, for IngressRouteTCPs */

/* Of the memory of katena and haproxy, by estimate: for the Ingresses of one namespace, and for all. */
#define INGRESS_NAMESPACE_BYTES (INT64_C(64) << 20)
#define INGRESS_TOTAL_BYTES (INT64_C(160) << 20)

#define INGRESS_ROUTE_MAX 2048 /* of host and path: haproxy would read a very long line as two */

/* Backends that are always there. */
#define INGRESS_UNAVAILABLE "unavailable"
#define INGRESS_NOT_FOUND "not-found"
#define INGRESS_CHALLENGE "acme-challenge" /* while the plan has a thumbprint */

enum ingress_kind {
    INGRESS_INGRESSES,
    INGRESS_CLASSES,
    INGRESS_SERVICES,
    INGRESS_SLICES,
    INGRESS_SECRETS,
    INGRESS_NODES,
    INGRESS_PODS,            /* of this node */
    INGRESS_RECORDS,         /* the ConfigMap of claims.h */
    INGRESS_SETTINGS,        /* that of settings.h */
    INGRESS_ACME,            /* that of acme/record.h */
    INGRESS_OLD_MIDDLEWARES, /* in the API group of Traefik 2 */
    INGRESS_MIDDLEWARES,
    INGRESS_OLD_TLS_OPTIONS,
    INGRESS_TLS_OPTIONS,
    INGRESS_ROUTES, /* IngressRoutes; each of the next kinds is followed by that of Traefik 2 */
    INGRESS_OLD_ROUTES,
    INGRESS_TCP_ROUTES,
    INGRESS_OLD_TCP_ROUTES,
    INGRESS_UDP_ROUTES, /* only to refuse them */
    INGRESS_OLD_UDP_ROUTES,
    INGRESS_TRAEFIK_SERVICES,
    INGRESS_OLD_TRAEFIK_SERVICES,
    INGRESS_TRANSPORTS, /* ServersTransports */
    INGRESS_OLD_TRANSPORTS,
    INGRESS_TLS_STORES,
    INGRESS_OLD_TLS_STORES,
    INGRESS_TRAEFIK_CONFIG, /* the HelmChartConfig of traefik/values.h */
    INGRESS_GATEWAY_CLASSES,
    INGRESS_GATEWAYS,
    INGRESS_HTTP_ROUTES, /* the three are in the order of gateway_route_kinds */
    INGRESS_GRPC_ROUTES,
    INGRESS_TLS_ROUTES,
    INGRESS_GRANTS,
    INGRESS_TLS_POLICIES,
    INGRESS_NAMESPACES,
    INGRESS_POOLS, /* the ConfigMap of helpers/cluster_addresses.h */
    INGRESS_KINDS,
};

struct ingress_world {
    json_t *objects[INGRESS_KINDS]; /* by kube_key */
    /* {"pem": …, "names": […]} or {"fault": …} of a Secret that is there, borrowed. */
    const json_t *(*certificate)(void *arg, const json_t *secret);
    /* Likewise {"users": see filter/users.h} or {"fault": …}. */
    const json_t *(*users)(void *arg, const json_t *secret);
    /* Likewise {"pem", "crl": optional} or {"fault": …}. */
    const json_t *(*client_ca)(void *arg, const json_t *secret);
    void *arg;
    const json_t *virtual_ips; /* an array; may be NULL */
    const json_t *rejected;    /* has the subjects that are blocked: see rejection.h; may be NULL */
    bool exclusive_hosts;      /* a host belongs to the namespace that named it first */
    bool has_gateway_api;      /* its definitions are installed, and this node is a server */
};

/*
 * A request is known as SCHEME:HOST PATH "/?", and goes by the longest route that this begins with. No path
 * has a "?", so that one kind of look-up serves all types of paths:
 *
 *   Exact /a                    http:shop.example/a/?
 *   Prefix /a                   http:shop.example/a/
 *   ImplementationSpecific /a   http:shop.example/a
 *
 * Paths are in the normal form of path.h. All names, routes and addresses in a plan are printable ASCII
 * without spaces.
 */
struct ingress_plan {
    json_t *carried; /* subject of an Ingress or IngressRoute of ours: false when a part of it is blocked */
    json_t *incomplete; /* a set of subjects of which a path, a host or a port is not served */
    json_t *ports;      /* subject of an IngressRouteTCP or UDP: [port]; all others use 80 and 443 */
    /* route: {"backend", "ingress": its subject, "guarded": closed, or for some clients only, "rank"; if
     * overrides apply to it, "order" and "namespace"} */
    json_t *routes;
    json_t *conditions, *overrides; /* see routing.h; sorted arrays */
    json_t *splits;                 /* likewise; by name */
    size_t host_ranks;              /* so many ranks come before those of Gateways */
    /* The ports that have listeners of Gateways or passthrough. port: {"port": that of its listeners,
     * "plain", "secure", "passthrough": which protocols they have, "certificates" as below, "pem": the
     * default}. 80 and 443 use the plan's certificates. That of an entry point has "entryPoint", and
     * "serverNames" if it has a route for TLS. */
    json_t *sockets;
    /* HOSTNAME:SOCKET: a target, for sockets with passthrough. The hostname may be "" for any, or
     * ROUTING_PLAIN. */
    json_t *server_names;
    /* name: {"protocol": "http", "h2c", "https" or "tcp", "namespace", "service", "servers": {name:
     * "address:port"}, "filters": see filter/filter.h, "onDemand": its workload scales to zero, "tls": see
     * planning_service, "pem": its CAs}. A name begins with NAMESPACE_SERVICE_, and ends in "_" and the
     * protocol. */
    json_t *backends;
    /* key of a Secret: {"pem", "hosts": {host or wildcard: [hosts that the wildcard does not stand for]}}.
     * The key "" has no "pem", and stands for the default. */
    json_t *certificates;
    json_t *default_pem; /* NULL: a self-signed certificate is shown */
    json_t *client_cas;  /* name: {"pem", "crl": optional}, for verifying the certificates of clients */
    json_t
        *client_hosts; /* server name, wildcard, or "" for all others: one of those names, or "" for none */
    json_t *required_cas; /* NAMESPACE/HOST: the one that all its rules for that host require, or "" */
    json_t *users;        /* by the member "users" of a filter: see filter/users.h */
    json_t *orders;       /* by the key of their Secret, with its "version": see acme/record.h */
    json_t *thumbprint;   /* of the ACME account; may be NULL */
    json_t *settings;     /* see settings.h */
    json_t *faults;       /* [{"ingress": see subject.h, "reason", "message"}] */
    json_t *used;         /* keys of the Services and Secrets that were asked for */
    json_t *missing;      /* keys of those Secrets that are not there */
    bool has_ingress_routes;
    struct ingress_claims claims;
    struct gateway_plan gateway;
};

/* Whether an Ingress is for us; classes are all IngressClasses by their names. */
bool ingress_is_ours(const json_t *ingress, const json_t *classes);
/* The same for an IngressRoute, IngressRouteTCP or IngressRouteUDP. */
bool ingress_route_is_ours(const json_t *route, const json_t *classes);
bool ingress_world_has_ours(const struct ingress_world *world); /* any of those */

bool ingress_ports_have(const json_t *ports, int port);                      /* of an array of numbers */
bool ingress_plan_is_entry_point(const struct ingress_plan *plan, int port); /* other than 80 and 443 */

bool ingress_plan_has_ranks(const struct ingress_plan *plan); /* else the map of routes alone decides */

void ingress_plan_make(struct ingress_plan *plan, const struct ingress_world *world);
void ingress_plan_free(struct ingress_plan *plan);
void ingress_plan_fault(struct ingress_plan *plan, const char *ingress, const char *reason,
                        const char *format, ...) __attribute__((format(printf, 4, 5)));

/* ---- plan_nodes.c ---- */

/* status.loadBalancer.ingress of what is carried, the caller's: the virtual IPs, unless there are none or a
 * node has an ExternalIP. *first is the name of the first server that serves at any port, or NULL. */
json_t *ingress_addresses(const struct ingress_world *world, const char **first);
/* The same for an array of Nodes. has_server: one of them may hold a virtual IP. */
json_t *ingress_addresses_of(const struct ingress_world *world, const json_t *nodes, bool has_server);

/* Whether a ready node serves at any port, other than for Gateways. */
bool ingress_is_served(const struct ingress_world *world);

/* Whether katena needs a TCP port on some node, so that no entry point may have it. */
bool ingress_port_is_reserved(const struct ingress_world *world, int port);

/* Whether a pod has a TCP port of its host; port 0: any. */
bool ingress_pod_takes(const json_t *pod, int port);

/* The Service or the pod to which the kernel leads a port of this node, past whoever listens there. The
 * caller frees the text; NULL: none. */
char *ingress_port_taker(const struct ingress_world *world, const char *node, int port);
/* The same for an entry point that is not open yet, which also yields to node ports and external IPs. */
char *ingress_entry_point_taker(const struct ingress_world *world, const char *node, int port);

/* This Node's NETWORK_INGRESS_YIELDS, with the namespaces added whose pods have one of the plan's ports now.
 * The caller frees the text, which may be empty. */
char *ingress_yields_to(const struct ingress_world *world, const struct ingress_plan *plan,
                        const json_t *node);

#endif
