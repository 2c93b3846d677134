/* Translates the annotations of ingress-nginx into filters. Pure. */
#ifndef KATENA_INGRESS_FILTER_NGINX_H
#define KATENA_INGRESS_FILTER_NGINX_H

#include "ingress/filter/filter.h"

#define NGINX_ANNOTATION "nginx.ingress.kubernetes.io/"
#define NGINX_CLIENT_CA NGINX_ANNOTATION "auth-tls-secret"
#define NGINX_VERIFY_CLIENT NGINX_ANNOTATION "auth-tls-verify-client"

/* Appends the filters that hold for all paths of an Ingress. Removes the annotations that it understands from
 * `annotations`, and sets in `unmet` why one of them cannot be honoured. */
void ingress_nginx_read(json_t *filters, json_t *unmet, json_t *annotations, const json_t *ingress);

/* Sets *name to the Secret beside the Ingress that has the CAs of its clients, borrowed, or to NULL if it
 * asks for no certificate. ERR_INVALID: its annotations for that cannot be honoured. */
int ingress_nginx_client_ca(const json_t *ingress, const char **name, struct err *err);

/* Whether its pods end TLS themselves. */
bool ingress_nginx_passes_through(const json_t *ingress);

/* Whether its paths are regular expressions. */
bool ingress_nginx_has_patterns(const json_t *ingress);

/* Appends the filters that depend on the path of a rule: rewriting, and the cookie of sticky sessions. */
int ingress_nginx_read_path(json_t *filters, const json_t *ingress, const char *path, struct err *err);

#endif
