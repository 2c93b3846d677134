/*
 * What the parts of the planner for Traefik's kinds share.
 *
 * The entry points, TLS settings and certificates of an IngressRoute mean the same as the annotations of an
 * Ingress. So it is planned as a *router*: an Ingress with those annotations, whose rules have only hosts,
 * and with
 *
 *     source  its enum ingress_kind
 *     object  the IngressRoute or IngressRouteTCP
 *     parsed  for each route {"alternatives": [{"place", "host", "tests"}], "blocked": why}; absent if the
 *             object is too large or in quarantine
 *     ports   only of an IngressRouteTCP: see traefik_choose_ports
 *     blocked why none of its routes is served
 */
#ifndef KATENA_INGRESS_TRAEFIK_PLAN_INTERNAL_H
#define KATENA_INGRESS_TRAEFIK_PLAN_INTERNAL_H

#include "ingress/plan_internal.h"

/* ---- plan_routers.c ---- */

/* Checks the names of the fields that are set. Each list has them between spaces. Those without an effect are
 * reported. ERR_INVALID: one is in neither list, and so may restrict access. */
int traefik_check_fields(struct planning *p, const json_t *object, const char *known,
                         const char *without_effect, struct err *err);

/* ERR_FORBIDDEN: Traefik would not let an object of the namespace `own` use this {"name", "namespace"}. */
int traefik_check_reference(const struct planning *p, const char *own, const json_t *reference,
                            struct err *err);

/* ---- plan_ports.c ---- */

/* Refuses those of the declared entry points whose port the ingress cannot have. */
void traefik_check_entry_points(struct planning *p);

/* A new array with the ports of the IngressRouteTCP at hand. Reports the entry points that it cannot use. */
json_t *traefik_choose_ports(struct planning *p);

/* ---- plan_services.c ---- */

/* A new array with the Services that a route leads to; NULL with an error. */
json_t *traefik_read_services(struct planning *p, const json_t *route, bool tcp, struct err *err);

/* Adds their backends, with these filters. The target is a new string; NULL with ERR_TOO_LARGE. */
json_t *traefik_add_target(struct planning *p, const json_t *services, json_t *filters, struct err *err);

/* ---- plan_transports.c ---- */

/* Fills in the service's `tls`. name: that of its ServersTransport; NULL: the default one. */
int traefik_read_transport(struct planning *p, const struct planning_service *service, const json_t *name,
                           struct err *err);

/* ---- plan_routes.c ---- */

/* Of the router at hand, apart from its backends. */
int64_t traefik_routes_cost(struct planning *p);
void traefik_add_routes(struct planning *p, bool tcp);

#endif
