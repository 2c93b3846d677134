/* Translates Traefik's Middlewares, and its annotations for sticky sessions, into filters. Pure. */
#ifndef KATENA_INGRESS_FILTER_MIDDLEWARE_H
#define KATENA_INGRESS_FILTER_MIDDLEWARE_H

#include "ingress/filter/filter.h"

#define TRAEFIK_ANNOTATION "traefik.ingress.kubernetes.io/"
#define TRAEFIK_PRIORITY TRAEFIK_ANNOTATION "router.priority"
#define TRAEFIK_TLS_OPTIONS TRAEFIK_ANNOTATION "router.tls.options"
#define TRAEFIK_PROVIDER "@kubernetescrd"

/* Appends the filters of a Middleware, and to `ignored` the names of its options that have no effect. A chain
 * adds nothing: its members are the caller's to find. ERR_INVALID: it is wrong, or may restrict access in a
 * way that is not implemented. */
int ingress_middleware_read(json_t *filters, json_t *ignored, const json_t *middleware, struct err *err);

/* The name by which annotations refer to a Middleware, without the provider. The caller frees it. */
char *ingress_middleware_id(const char *namespace, const char *name);

/* Appends the filter for sticky sessions that a Service asks for, if any. */
int ingress_sticky_read(json_t *filters, const json_t *service, struct err *err);
/* The same for the sticky.cookie of an IngressRoute, which may be NULL. It sets the key, too. */
int ingress_sticky_read_cookie(json_t *filters, const json_t *cookie, const json_t *service, struct err *err);

#endif
