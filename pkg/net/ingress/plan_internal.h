/*
 * What the parts of the planner share. Each part estimates what an Ingress would add to the memory of katena
 * and haproxy, in bytes, without building it; plan.c decides whether it is added.
 */
#ifndef KATENA_INGRESS_PLAN_INTERNAL_H
#define KATENA_INGRESS_PLAN_INTERNAL_H

#include "base/fingerprint.h"
#include "client/kube.h"
#include "codec/json.h"
#include "ingress/annotations.h"
#include "ingress/plan.h"
#include "ingress/subject.h"

#define PLANNING_READ_SHARE 4          /* the account for reading Secrets has a quarter of the limit */
#define PLANNING_BYTES_PER_PEM_BYTE 12 /* of CAs */
#define PLANNING_LAST_PRIORITY INT64_MIN
#define PLANNING_TOO_LARGE "the Ingresses, Gateways and routes of this namespace exceed their limit"

struct planning {
    struct ingress_plan *plan;
    const struct ingress_world *world;
    int64_t limit, total; /* bytes that a namespace may take, and that all have taken */
    json_t *accounts;     /* namespace: {account: bytes} */
    json_t *reported;     /* key of an Ingress: {message: true} */
    json_t *slices;       /* by the key of their Service */
    json_t *services;     /* by their key, once they are used: see index_service */
    json_t *fallbacks;    /* routes that count where no rule does */
    const struct ingress_claims *record;
    json_t *recorded_users; /* planning_users_of its hosts */
    json_t *recorded_below; /* planning_by_wildcard of its certificates */
    json_t *users;          /* of the hosts that were claimed so far, in the same form */
    json_t *keeping;        /* key of an Ingress: a bit for each kind of claim that it keeps unused */
    json_t *left_out;       /* key of an Ingress: the Ingress */
    json_t *displaced;      /* guarded route whose path another namespace has: the key of its Ingress */
    json_t *beginnings;     /* NAMESPACE/HOST: [place with which a restricted pattern begins] */
    json_t *read;           /* keys of the Secrets that were read */
    json_t *secured;        /* host or wildcard: the key of its Secret */
    json_t *secured_below;  /* wildcard: [host that has a certificate] */
    json_t *middlewares;    /* planning_middlewares_by_id */
    json_t *passwords;      /* like the plan's users, also those of Ingresses that are refused */
    json_t *routed_authenticators; /* [{"ingress", "filter"}] where the host of a filter is not a Service */
    /* For restrictions. Requirements are described in plan_restrictions.c; the namespace "" stands for all.
     */
    json_t *traefik;         /* see traefik/values.h; an entry point also has "filters" and their "digest" */
    json_t *tls_options;     /* name in references: {namespace: requirement} */
    json_t *default_options; /* namespace: requirement */
    json_t *named_options;   /* namespace: {host: the first reference to a TLSOption} */
    json_t *host_requirements; /* namespace: {host: requirement} */
    json_t *client_cas;        /* like the plan's, also those that no host gets */
    json_t *outer_filters;     /* what planning_outer_filters has returned */
    json_t *contenders;        /* an array: see plan_precedence.c */
    bool has_priorities;       /* there is an IngressRoute, or an Ingress with router.priority */
    json_t *routers;           /* an array: see traefik/plan_internal.h */
    json_t *streams;           /* SERVER NAME:PORT: {"host", "port", "backend", "ingress", "priority"} */
    json_t *https_hosts;       /* NAMESPACE/HOST with a rule at port 443: whether one of them is guarded */
    /* The Ingress at hand, or another object. */
    const json_t *ingress;
    char key[KUBE_KEY_MAX]; /* its subject */
    struct ingress_annotations asks;
    json_t *tls;                          /* planning_tls_entries */
    json_t *authenticators;               /* the backends of its filters, for planning_add_authenticators */
    char filters_digest[FINGERPRINT_MAX]; /* of asks.filters; empty without */
    int64_t filters_cost;                 /* of the same, for each backend */
    json_t *requirements;                 /* by host */
    bool guarded;                         /* its own filters or TLSOption restrict access */
    bool partly_closed;                   /* a restriction that cannot be met blocks some of its paths */
    bool for_all;                         /* its Middlewares are an administrator's, for all namespaces */
    bool closed;                          /* its routes lead nowhere, rather than to a wider rule */
};

/* ---- plan.c ---- */

/* Makes an object the one at hand, for faults, claims and charges. */
void planning_take_up(struct planning *p, enum ingress_kind kind, const json_t *object);

/* Around adding the Ingress at hand: they read its annotations, and release them. */
void planning_begin_ingress(struct planning *p);
void planning_end_ingress(struct planning *p);

/* It is not added, and its namespace's routes for its hosts are closed at the end. */
void planning_leave_out(struct planning *p);

/* Each message once, and a limited number for an Ingress. The reasons Refused, TooLarge and BadPath also make
 * it incomplete. */
void planning_report(struct planning *p, const char *ingress, const char *reason, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
#define planning_fault(p, ...) planning_report((p), (p)->key, __VA_ARGS__)

/* A Conflict by which the object at hand is incomplete. */
#define planning_lose(p, ...) \
    (planning_first_time((p)->plan->incomplete, (p)->key), planning_fault((p), "Conflict", __VA_ARGS__))

/* A new string for a message, of bounded length. */
json_t *planning_text(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Takes bytes from an account of the namespace at hand. False, and nothing is taken: it would pass `limit`.
 */
bool planning_charge(struct planning *p, const char *account, int64_t bytes, int64_t limit);

/* A Service or a Secret beside the Ingress; NULL when it is not there. */
const json_t *planning_use(struct planning *p, enum ingress_kind kind, const char *name);
const json_t *planning_use_key(struct planning *p, enum ingress_kind kind, const char *key); /* anywhere */

/* The keys of a table of objects, the oldest first. The caller frees the array. */
const char **planning_keys_by_age(json_t *objects, size_t *count);

/* Whether haproxy has rejected the object at hand. */
bool planning_is_rejected(const struct planning *p);

/* Adds a name to a set; false when it was there. */
bool planning_first_time(json_t *set, const char *name);

/* ---- plan_claims.c ---- */

/* Whether the key of an object is of another namespace than the Ingress at hand. False for NULL. */
bool planning_is_foreign(const struct planning *p, const char *key);

/* The Ingress of another namespace that has a name, or NULL. */
const char *planning_rival(const struct planning *p, enum ingress_claim kind, const char *name);
const char *planning_certificate_rival(const struct planning *p, const char *host); /* or its wildcard */

/* Gives a name to the Ingress at hand, unless it has a rival, which is returned. */
const char *planning_claim(struct planning *p, enum ingress_claim kind, const char *name);

/* Notes that the Ingress at hand uses a host. False, after a fault: that is exclusively another namespace's.
 */
bool planning_claim_host(struct planning *p, const char *host);

/* An Ingress of another namespace that uses a host, unless the namespace at hand had it first; else NULL. */
const char *planning_host_owner(const struct planning *p, const char *host);

/* The Ingress at hand cannot be served in full, but keeps its recorded claims of a kind. */
void planning_keep_claims(struct planning *p, enum ingress_claim kind);
void planning_finish_claims(struct planning *p); /* after the last Ingress */

/* Removes from a record what the plan that was made with it has not renewed. False: there was nothing. */
bool planning_release_claims(struct ingress_claims *record, const struct ingress_claims *renewed);

/* The wildcard that stands for a host, which the caller frees; NULL for a wildcard and for a single label. */
char *planning_wildcard_of(const char *host);

/* New indexes of claims: which namespaces use a host; {wildcard: {host below it: the key of its Ingress}}. */
json_t *planning_users_of(json_t *hosts);
json_t *planning_by_wildcard(json_t *claims);

/* ---- plan_backends.c ---- */

int64_t planning_backends_cost(struct planning *p);

/* The name of the backend for a path, which the caller frees. outer: see planning_outer_filters. *guarded: it
 * admits fewer clients than other paths of the host may. */
char *planning_add_backend(struct planning *p, const json_t *backend, const char *path, const json_t *outer,
                           bool *guarded);

/* For forward authentication, a backend also has a namespace and a scheme, and gets no filters. Its name is a
 * new string; NULL: requests cannot be sent there. */
json_t *planning_backend_name(struct planning *p, const json_t *backend);
int64_t planning_authenticators_cost(struct planning *p);
void planning_add_authenticators(struct planning *p);

/* Why a backend cannot have outer filters before its own; NULL: it can. */
const char *planning_outer_obstacle(const json_t *outer, const json_t *filters);

/* A backend of a route. */
struct planning_service {
    const char *namespace, *name; /* name NULL: its filters answer all requests */
    int port;
    const char *protocol;  /* NULL: as the Service says; TLS to the pods also overrules "h2c" */
    const char *port_name; /* if port is 0 */
    /* How connections begin; all optional. For HTTPS {"serverName", "ca": see planning_read_cas,
     * "disableHTTP2"}, and for TCP {"proxyProtocol": its version}. */
    json_t *tls;
};

bool planning_service_has_tls(struct planning *p, const struct planning_service *service);

/* ERR_INVALID: requests cannot be sent there. */
int planning_check_service(struct planning *p, const struct planning_service *service, struct err *err);

/* Adds one that has passed the check, and charges for it. The caller frees its name; NULL: it is too large.
 */
char *planning_add_service(struct planning *p, const struct planning_service *service, json_t *filters);

/* ---- plan_filters.c ---- */

/* A new {id: {key: Middleware}}. */
json_t *planning_middlewares_by_id(const struct ingress_world *world);

/* Completes asks.filters, or closes the Ingress. */
void planning_resolve_filters(struct planning *p);
/* Appends to asks.filters the Middlewares that an administrator has named for all Ingresses, and adds what
 * they need. */
int planning_add_shared_middlewares(struct planning *p, const json_t *references, struct err *err);
/* Likewise for a route of the object at hand, whose references are [{"name", "namespace"}]. */
int planning_add_middlewares(struct planning *p, json_t *filters, const json_t *references, struct err *err);
void planning_check_authenticators(struct planning *p); /* after planning_finish_ranks */

int64_t planning_filters_cost(const json_t *filters);
int64_t planning_users_cost(const struct planning *p);
void planning_add_users(struct planning *p);

/* ---- plan_routes.c ---- */

/* Where a host and path lead. */
struct planning_rule {
    char *names[2]; /* owned: the targets at port 80 and at port 443; NULL: it is not served there */
    bool guarded;
    bool widens;      /* it is a Prefix that its controller compares by characters */
    json_t *tests;    /* what else a request needs; NULL: nothing */
    int64_t priority; /* 0: that of the Ingress at hand */
};
void planning_rule_free(struct planning_rule *rule);
#define planning_rule_auto __attribute__((cleanup(planning_rule_free)))

/* place: a route without its scheme. False, after a fault: another namespace has it. */
bool planning_add_rule(struct planning *p, const char *place, const struct planning_rule *rule);

int64_t planning_route_cost(const json_t *host, const json_t *path);
int64_t planning_routes_cost(const struct planning *p);
void planning_add_routes(struct planning *p);
void planning_add_challenge_route(struct planning *p, const char *host);
void planning_finish_routes(struct planning *p); /* after planning_finish_claims */

/* ---- plan_routing.c ---- */

int64_t planning_condition_cost(const json_t *tests);

/* The target for [{"backend", "weight": positive}], a new string. NULL: the namespace has too many splits. */
json_t *planning_add_split(struct planning *p, const json_t *shares);

struct planning_ranked {
    json_t *item;
    int64_t criteria[6]; /* larger ones come first */
};

/* Sorts them, and numbers the items from 1 on in that member. */
void planning_rank(struct planning_ranked *all, size_t count, const char *member);
void planning_finish_ranks(struct planning *p); /* after all routes and sockets */

/* ---- plan_streams.c ---- */

/* host: a server name; at the port of an entry point also "" for any, or ROUTING_PLAIN. */
void planning_add_stream(struct planning *p, const char *host, int port, const char *target,
                         int64_t priority);
void planning_add_passthrough(struct planning *p,
                              const json_t *rule); /* if the Ingress at hand asks for it */
void planning_note_https(struct planning *p, const char *place, bool guarded);
void planning_finish_streams(struct planning *p); /* after planning_add_gateways */

/* ---- plan_certificates.c ---- */

int64_t planning_certificates_cost(struct planning *p);
void planning_add_certificates(struct planning *p);
void planning_finish_certificates(struct planning *p); /* after planning_finish_routes */

/* Reads and charges a Secret for a Gateway. *found is {"pem", "names"}, borrowed, and stays after a failure.
 */
int planning_load_certificate(struct planning *p, const char *key, const json_t **found, struct err *err);

/* Gives a host a Gateway's certificate, unless it has one or an Ingress has named it. */
void planning_offer_certificate(struct planning *p, const char *host, const char *secret, json_t *pem);

/* Gives a host without a certificate that of a Secret in the plan, or with "" the default one. */
void planning_list_host(struct planning *p, const char *host, const char *secret);

/* Completes the exceptions of a wildcard that has a certificate, and returns them, borrowed. NULL: they are
 * too many. */
json_t *planning_renew_exceptions(struct planning *p, const char *wildcard);

/* ---- traefik/plan_routers.c, traefik/plan_stores.c ---- */

void planning_read_routers(struct planning *p); /* before the first Ingress is added */
void planning_add_routers(struct planning *p);
void planning_add_tls_stores(struct planning *p);

/* ERR_FORBIDDEN: the object at hand is a router, and a route or chain in the namespace `own` may not use
 * this. */
int planning_check_router_middleware(const struct planning *p, const char *own, const json_t *reference,
                                     struct err *err);

/* ---- traefik/plan_options.c ---- */

void planning_read_traefik(struct planning *p); /* before any Ingress is at hand */

/* Whether Traefik would serve the Ingress at hand. */
bool planning_is_for_traefik(const struct planning *p);

/* Merges what the TLSOption of the Ingress at hand requires. Returns whether the Ingress names one itself. */
bool planning_merge_tls_option(const struct planning *p, json_t *requirement);

/* Merges what the TLSOption "default" requires of its namespace. */
void planning_merge_default_option(const struct planning *p, json_t *requirement);

/* Takes the ports from `asks` at which Traefik would not serve it. */
void planning_choose_entry_points(struct planning *p);

/* ---- plan_restrictions.c ---- */

/* `other` may be NULL. */
void planning_merge_requirement(json_t *requirement, const json_t *other);

/* Notes what the Ingress at hand requires of its whole hosts. For all Ingresses, before the first is added.
 */
void planning_read_host_requirements(struct planning *p);

/* What comes before the filters of the Ingress at hand, for a path at one port: {"filters", "digest",
 * "cost"}, or
 * {"blocked": why}. Borrowed; NULL: nothing. */
const json_t *planning_outer_filters(struct planning *p, const char *host, const char *path, bool secure);

/* The CAs of which it requires a client certificate at a host; NULL: none, or it is blocked. */
const char *planning_client_ca_for(struct planning *p, const char *host);

/* ---- plan_client_cas.c ---- */

/* Reads the CAs in an array of names of Secrets. id: their name in the planning's client_cas. */
int planning_read_cas(struct planning *p, char id[FINGERPRINT_MAX], const char *namespace,
                      const json_t *secrets, bool with_crl, struct err *err);

/* Sets "clientCa" to the CAs in an array of names of Secrets beside the object at hand. */
int planning_require_client_ca(struct planning *p, json_t *requirement, const json_t *secrets, bool with_crl,
                               struct err *err);

int64_t planning_client_ca_cost(struct planning *p, const char *host);

/* Has haproxy ask for the certificate that the Ingress at hand requires at a host, if any. */
void planning_add_client_ca(struct planning *p, const char *host, const char *server_name);
void planning_finish_client_cas(struct planning *p); /* after planning_add_gateways */

/* ---- plan_precedence.c ---- */

void planning_note_priority(struct planning *p); /* for all Ingresses, before the first is added */

/* Lets a rule of the object at hand compete by its priority. entry: its route or condition in the plan; may
 * be NULL. Returns whether it wins over another rule that has this route. */
bool planning_contend(struct planning *p, const char *route, const struct planning_rule *rule,
                      const char *backend, json_t *entry);
void planning_finish_precedence(struct planning *p); /* after planning_finish_routes */

/* ---- plan_acme.c ---- */

/* A new array: spec.tls, and an entry for each other host that gets its certificate by ACME. */
json_t *planning_tls_entries(const struct planning *p);

/* Adds the order for such an entry. False: its Secret is the user's to provide. */
bool planning_order(struct planning *p, const json_t *tls);

/* ---- gateway/plan.c, gateway/plan_acme.c ---- */

void planning_order_for_gateways(struct planning *p); /* before planning_finish_claims */
void planning_add_gateways(struct planning *p);       /* after all that finishes the Ingresses */

#endif
