/* What the parts of the planner for the Gateway API share. They run after all Ingresses, in this order. */
#ifndef KATENA_INGRESS_GATEWAY_PLAN_INTERNAL_H
#define KATENA_INGRESS_GATEWAY_PLAN_INTERNAL_H

#include "ingress/gateway/hostname.h"
#include "ingress/plan_internal.h"

#define GATEWAY_REJECTED "haproxy rejects its configuration: see its Events"

struct gateway_planning {
    struct planning *base;
    struct gateway_plan *plan;
    json_t *gateways; /* key: its index in the plan */
    json_t
        *grants; /* NAMESPACE/KIND/NAMESPACE of a grant and a referrer: by kind, the names that it may use */
    json_t *tls_policies; /* NAMESPACE/SERVICE:PORT: the name of a BackendTLSPolicy for it */
    json_t *listeners;    /* HOSTNAME:SOCKET: [index of a Gateway, index of its listener] */
    json_t *matches; /* [{"group", "hostname", "weight", "backend", "guarded", "ingress", "path" or "pattern",
                        "method", "headers" and "queryParams": tests}] */
    json_t *own_ports; /* KEY:PORT of the listeners that use a Service */
    size_t listener_count, group_count;
};

/* The route at hand. */
struct gateway_route {
    struct gateway_planning *g;
    const json_t *object;
    enum ingress_kind kind;
    struct gateway_problem unresolved, invalid; /* the first of each */
    bool too_large;                             /* or rejected: it is not served, and its paths are blocked */
    bool rejected;                              /* by haproxy */
};

/* ---- plan.c ---- */

/* Keeps the first problem. */
void gateway_problem_set(struct gateway_problem *problem, const char *reason, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Whether `from`, an object of the given kind, may refer to a Service or Secret. */
bool gateway_may_refer(const struct gateway_planning *g, const json_t *from, const char *from_kind,
                       const char *kind, const char *namespace, const char *name);

/* Takes bytes from the namespace of a route. False: the route is too large. */
bool gateway_route_charge(struct gateway_route *r, int64_t bytes);

/* ---- plan_listeners.c ---- */

void gateway_add(struct gateway_planning *g, const json_t *object);

/* The listener that gets the requests for a hostname at a socket; NULL: none. */
struct gateway_listener *gateway_listener_for(const struct gateway_planning *g, int socket,
                                              const char *hostname);

/* ---- plan_attachment.c ---- */

void gateway_add_route(struct gateway_planning *g, enum ingress_kind kind, const json_t *object);

/* ---- plan_rules.c ---- */

/* Finds the problems of a route's rules. False: none of them is valid. */
bool gateway_check_rules(struct gateway_route *r);

/* The target for a match of a rule at a listener, a new string. path: the match's, in normal form. *guarded:
 * the rule is invalid, or restricts access. */
json_t *gateway_add_target(struct gateway_route *r, const json_t *rule, const char *path,
                           const struct gateway_listener *listener, bool *guarded);

/* ---- plan_matches.c ---- */

/* A match of an HTTPRoute or GRPCRoute in the form of gateway_planning.matches, without its target and group.
 * NULL with ERR_INVALID. `spec` may be NULL, which matches all requests. */
json_t *gateway_read_match(enum ingress_kind kind, const json_t *spec, struct err *err);
bool gateway_match_is_conditional(const json_t *match);

/* The same with nothing but its path; NULL if that is a pattern. */
json_t *gateway_read_path(enum ingress_kind kind, const json_t *spec);

/* How many patterns reading a match would compile. */
int64_t gateway_match_patterns(const json_t *spec);

/* Ranks all matches, and adds them to the routes or the conditions. */
void gateway_finish_matches(struct gateway_planning *g);

/* ---- plan_hosts.c ---- */

void gateway_finish_hosts(struct gateway_planning *g); /* and the certificates of the sockets */

#endif
