/* Interprets the annotations of an Ingress, both katena's and those of other ingress controllers. Pure. */
#ifndef KATENA_INGRESS_ANNOTATIONS_H
#define KATENA_INGRESS_ANNOTATIONS_H

#include <jansson.h>
#include <stdbool.h>

#define INGRESS_ACME_ANNOTATION "katena.io/acme"

struct ingress_annotations {
    bool http, https;        /* the ports on which it is served */
    bool redirects;          /* port 80 redirects to HTTPS; the first filter does that */
    const char *protocol;    /* towards the pods: "http", "h2c" or "https"; NULL: as the Service says */
    const char *middlewares; /* references to Traefik's, borrowed; may be NULL */
    json_t *filters;         /* for all paths, without those of the Middlewares: see filter/filter.h */
    json_t *clients; /* {"allow": [network], "deny": [network]}, either optional; NULL: all may come */
    json_t *ignored; /* names of other controllers' annotations that have no effect */
    json_t *unmet;   /* {name: why} of those that are wrong, or restrict access and are not implemented */
};

/* redirects: to HTTPS, unless an annotation turns that off. */
void ingress_annotations_read(struct ingress_annotations *out, const json_t *ingress, bool redirects);
void ingress_annotations_free(struct ingress_annotations *annotations);

/* The class that an Ingress names, borrowed; NULL: none. */
const char *ingress_class_of(const json_t *ingress);

/* Whether it only offers another backend for the paths of another Ingress. */
bool ingress_is_canary(const json_t *ingress);

/* The name of an annotation that may restrict all Ingresses of its hosts and is not implemented, borrowed;
 * NULL: none. */
const char *ingress_unmet_host_annotation(const json_t *ingress);

/* The name of an annotation by which a Service restricts access through an ingress, borrowed; NULL: none. */
const char *ingress_service_restriction(const json_t *service);

/* Whether an Ingress asks for certificates by ACME, and not cert-manager for them. */
bool ingress_asks_for_acme(const json_t *ingress);

/* "http", "h2c" or "https" for a port of a Service. */
const char *ingress_service_protocol(const json_t *service, const json_t *port);

#endif
