/* Reads what katena honours of the values for k3s' Traefik, which are in a HelmChartConfig. Pure. */
#ifndef KATENA_INGRESS_TRAEFIK_VALUES_H
#define KATENA_INGRESS_TRAEFIK_VALUES_H

#include <jansson.h>

#define TRAEFIK_CONTROLLER "traefik.io/ingress-controller"
#define TRAEFIK_STORE "default"
#define TRAEFIK_CONFIG_NAMESPACE "kube-system"
#define TRAEFIK_CONFIG_NAME "traefik"
#define TRAEFIK_CONFIG_KEY TRAEFIK_CONFIG_NAMESPACE "/" TRAEFIK_CONFIG_NAME

/* "web" for port 80, and "websecure" for port 443. */
extern const char *const traefik_entry_points[2];

/*
 * A new object, in which all members are optional. The HelmChartConfig may be NULL.
 *
 *     web, websecure  {"middlewares": [reference], "options": the reference to a TLSOption, "asDefault",
 *                     "redirects": to HTTPS, "hidden": Ingresses are not reachable there, "blocked": why}
 *     entryPoints     all others: see entry_points.h
 *     blocked         why all of them are
 *     networks        from which clients may connect
 *     tlsOptions      {name: spec} of the TLSOptions that the chart would create
 *     tlsStore        the spec of its TLSStore "default"
 *     syntax          of rules that name none
 *     allowCrossNamespace  IngressRoutes and forwardAuth may refer to objects of other namespaces
 *     insecureSkipVerify   without a ServersTransport, they accept any certificate of a pod
 */
json_t *traefik_values_read(const json_t *config);

#endif
