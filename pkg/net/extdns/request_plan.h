/*
 * Finds the names that Ingresses and Services request in a zone. Pure.
 *
 * A request is {"namespace", "addresses": a set, "ttl": 0 for the zone's, "object": its kind and metadata}.
 * A warning, which becomes an Event, is {"object", "reason", "message"}.
 */
#ifndef KATENA_EXTDNS_REQUEST_PLAN_H
#define KATENA_EXTDNS_REQUEST_PLAN_H

#include <jansson.h>

#define ZONE_NAMES_MAX 1000
#define NAMESPACE_NAMES_MAX 200

/* What request_plan needs of an object, the caller's; NULL: it names no host. Both are a client_pick_fn. */
json_t *request_source_of_ingress(void *unused, json_t *ingress);
json_t *request_source_of_service(void *unused, json_t *service);

struct request_world {
    const json_t *zone;
    const json_t *zones;      /* an array of all DNSZones */
    const json_t *namespaces; /* {name: labels} */
    const json_t *sources;    /* an array */
};

/* Returns {name: [request, …]} with the oldest objects first, the caller's. Appends a warning for each object
 * with a name that is refused. */
json_t *request_plan(const struct request_world *world, json_t *warnings);

/* Removes the names that belong to a narrower DNSZone which is not ready, except those in the set
 * `published`. */
void request_plan_cede(json_t *requests, const struct request_world *world, const json_t *published);

/* Removes the requests beyond both limits, with warnings. Names in the set `published` have precedence, and
 * then requests with an address. */
void request_plan_limit(json_t *requests, const json_t *published, json_t *warnings);

void request_warn(json_t *warnings, const json_t *request, const char *reason, const char *name,
                  const char *text);

/* The domain below which a DNSZone publishes names. */
const char *dns_zone_domain(const json_t *zone);

#endif
