/*
 * The part of a plan (ingress/plan.h) that comes from the Gateway API. Pure. Its routes are in the
 * model of ingress/routing.h; docs/internals/gateway-api.md explains the rest.
 */
#ifndef KATENA_INGRESS_GATEWAY_PLAN_H
#define KATENA_INGRESS_GATEWAY_PLAN_H

#include "object/selector/selector.h"

#include <jansson.h>
#include <stdbool.h>

#define GATEWAY_GROUP "gateway.networking.k8s.io"
#define GATEWAY_CONTROLLER "katena.io/gateway"
#define GATEWAY_CLASS "katena"

#define GATEWAY_SOCKETS_MAX 256
#define GATEWAY_VALUES_MAX 16 /* headers, or parameters, of a match: a line of haproxy has 64 words */
#define GATEWAY_ROUTE_KINDS 3 /* HTTPRoute, GRPCRoute and TLSRoute, in this order */

#define GATEWAY_ROUTE_PREFIX "gateway:" /* of a route of the plan, followed by a group and a path */

enum gateway_protocol { GATEWAY_HTTP, GATEWAY_HTTPS, GATEWAY_TLS, GATEWAY_UNSUPPORTED };

/* Why a condition does not hold. reason NULL: it does. */
struct gateway_problem {
    const char *reason;
    char *message;
};

struct gateway_listener {
    const struct gateway *gateway;
    const json_t *spec;
    const char *hostname; /* "": any */
    enum gateway_protocol protocol;
    int port;
    int socket;           /* the port on which haproxy serves it; 0: none */
    unsigned route_kinds; /* a bit for each that may attach */
    int attached_routes;
    struct gateway_problem refused, unresolved;
    bool conflicted;
    /* Only for the planner. */
    size_t number;
    struct selector *namespaces;
    json_t *certificates; /* key of a Secret: {"pem", "names"} */
    json_t *groups;       /* hostname of a route: the number of its group; for TLS, its target */
};

struct gateway {
    const json_t *object;
    char *service_name;
    const json_t *service; /* NULL: it has none yet */
    bool own_address;      /* else it shares the nodes' addresses with Ingresses */
    struct gateway_problem refused;
    struct gateway_listener *listeners;
    size_t listener_count;
};

/*
 * A group stands for the routes of one listener that have the same hostname. Hostnames, targets and paths are
 * printable ASCII without spaces.
 */
struct gateway_plan {
    struct gateway *gateways; /* those of our classes, the oldest first; their objects are the world's */
    size_t count;
    json_t *parents[GATEWAY_ROUTE_KINDS]; /* key of a route: its entries of status.parents, without times */
    json_t *hosts; /* HOSTNAME:SOCKET: "LISTENER:/GROUP/GROUP/", the most specific group first */
    size_t depth;  /* the most groups that a host has */
};

extern const char *const gateway_route_kinds[GATEWAY_ROUTE_KINDS];

/* Whether a Gateway is for us; classes are all GatewayClasses by their names. */
bool gateway_is_ours(const json_t *gateway, const json_t *classes);

/* Whether a ReferenceGrant lets the Gateways of a namespace refer to a Secret in its own. */
bool gateway_grant_allows_secret(const json_t *grant, const char *from_namespace, const char *name);

/* Whether it is accepted, and has the certificates that it needs. */
bool gateway_listener_is_valid(const struct gateway_listener *listener);

/* Whether a listener is reached through the Service of its Gateway. */
bool gateway_uses_service(const struct gateway_listener *listener);

void gateway_plan_free(struct gateway_plan *plan);

/* Appends a condition without its time. message may be NULL. */
void gateway_add_condition(json_t *conditions, const char *type, bool holds, const char *reason,
                           const char *message);

#endif
