/*
 * The cluster's DNS zone: the records of all objects (records.h), indexed by name. A change of an object
 * replaces its own records, and nothing else is recomputed. Pure.
 */
#ifndef KATENA_DNS_ZONE_H
#define KATENA_DNS_ZONE_H

#include "client/kube.h"
#include "dns/name.h"
#include "dns/resolver.h"
#include "object/pod_ranges.h"

#include <jansson.h>
#include <stdbool.h>

#define ZONE_NETWORKS_MAX ((size_t)IP_FAMILIES * (POD_RANGES_MAX + 1))

struct zone {
    json_t *names;   /* name: {object: [record]} */
    json_t *objects; /* object: {name: [record]}, the same arrays */
    struct ip networks[ZONE_NETWORKS_MAX];
    size_t network_count;
};

void zone_init(struct zone *zone);
void zone_free(struct zone *zone);

/* Addresses of pods and Services, in the form of object/pod_ranges.h, whose names nobody else knows. */
void zone_add_network(struct zone *zone, const char *cidr);

enum zone_kind { ZONE_SERVICE, ZONE_SLICE, ZONE_POD, ZONE_NODE };

/* What stands for an object in the zone, and its records (records.h), the caller's. */
#define ZONE_KEY_MAX (KUBE_KEY_MAX + 2)
void zone_key(char out[ZONE_KEY_MAX], enum zone_kind kind, const json_t *object);
json_t *zone_records(enum zone_kind kind, const json_t *object);
/* Takes the records. NULL: the object is gone. */
void zone_replace(struct zone *zone, const char *object, json_t *records);

/* Whether the zone is the one to ask for a name. */
bool zone_owns(const struct zone *zone, const char *name);

/* The records of a name as the members of an object, which is the caller's; NULL: there is no such name. */
json_t *zone_find(const struct zone *zone, const char *name);

/* The same for the name of a node, and for the reverse name of its address. */
json_t *zone_find_node(const struct zone *zone, const char *name);

#endif
