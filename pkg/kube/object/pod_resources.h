/* The total resource requests of a Pod's containers. Pure. */
#ifndef KATENA_OBJECT_POD_RESOURCES_H
#define KATENA_OBJECT_POD_RESOURCES_H

#include <jansson.h>
#include <stdint.h>

/* In thousandths; -1: none of them requests this. Sidecars count beside the containers; an init container
 * counts where it needs more than all that run later. */
int64_t pod_resources_requested(const json_t *spec, const char *name);

/* The same for the whole Pod, whose own amounts go before those of its containers. list is "requests" or
 * "limits". Without overhead. */
int64_t pod_resources_total(const json_t *spec, const char *list, const char *name);

/* The same of all resources in one pass: an object of integers by name, the caller's. */
json_t *pod_resources_totals(const json_t *spec, const char *list);

/* An amount as a quantity: "1500m", "96Mi". */
void pod_resources_text(char out[32], const char *name, int64_t milli);

#endif
