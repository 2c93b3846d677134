/* Interprets the annotations of an Ingress, both katena's and those of other ingress controllers. Pure. */
#ifndef KATENA_INGRESS_ANNOTATIONS_H
#define KATENA_INGRESS_ANNOTATIONS_H

#include <jansson.h>
#include <stdbool.h>

#define INGRESS_NETWORKS_MAX 1000 /* in one client list */

struct ingress_annotations {
    bool http, https;     /* the ports on which it is served */
    bool redirects;       /* port 80 redirects to HTTPS */
    const char *protocol; /* towards the pods: "http", "h2c" or "https"; NULL: as the Service says */
    json_t *clients;      /* {"allow": [network], "deny": [network]}, either optional; NULL: all may come */
    json_t *ignored;      /* names of other controllers' annotations that have no effect */
    json_t *unmet;        /* {name: why} of those that restrict access in a way that is not implemented */
};

void ingress_annotations_read(struct ingress_annotations *out, const json_t *ingress);
void ingress_annotations_free(struct ingress_annotations *annotations);

/* The name of an annotation by which a Service restricts access through an ingress, borrowed; NULL: none. */
const char *ingress_service_restriction(const json_t *service);

/* "http", "h2c" or "https" for a port of a Service. */
const char *ingress_service_protocol(const json_t *service, const json_t *port);

#endif
