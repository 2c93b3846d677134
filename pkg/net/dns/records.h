/*
 * The DNS records of one API object, by the DNS specification of Kubernetes (schema version 1.1.0): {name:
 * [record]}, owned by the caller. A name with an empty list exists, but has no records of its own.
 *
 * Records are text as in a zone file, without owner and TTL: "A 10.43.0.1", "SRV 0 100 80 web.default.svc.…".
 * Pure.
 */
#ifndef KATENA_DNS_RECORDS_H
#define KATENA_DNS_RECORDS_H

#include <jansson.h>

/* A headless Service has this in the place of records: those of its endpoints count, which their slices put
 * under the same name behind it. */
#define RECORDS_ENDPOINTS "*"

/* There is an SRV record for each port times each endpoint, so these are made when they are asked for. Behind
 * these marks and the name of a Service, an object lists its ports ("_http._tcp 80") and its targets. A slice
 * has RECORDS_ENDPOINTS between the two. */
#define RECORDS_PORTS ":"
#define RECORDS_TARGETS "@"

/* Before a name of a node. These are outside of the cluster domain, and come before those of endpoints. */
#define RECORDS_NODE "="

/* The addresses of the nodes that serve Ingresses are under this key. They answer for the name of k3s'
 * Service, unless such a Service exists. */
#define RECORDS_INGRESS "+"
#define RECORDS_INGRESS_SERVICE "traefik.kube-system.svc."

json_t *records_of_service(const json_t *service);
json_t *records_of_slice(const json_t *slice);
json_t *records_of_pod(const json_t *pod);
json_t *records_of_node(const json_t *node);

/* What is there without any object. */
json_t *records_of_zone(void);

#endif
