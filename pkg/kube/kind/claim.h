/* A pod's resource requests and a node's allocatable resources, as the claims of a transaction. Pure. */
#ifndef KATENA_KIND_CLAIM_H
#define KATENA_KIND_CLAIM_H

#include "kind/kind.h"

#include <jansson.h>
#include <stdbool.h>

/* The requests of a bound pod that has not ended; false (and an empty claim) otherwise. out->node is
 * borrowed from pod. */
bool pod_claim(const json_t *pod, struct tx_claim *out);

/* status.allocatable of a node; while that is unknown, it refuses no pod. out->node is borrowed. */
bool node_claim(const json_t *node, struct tx_claim *out);

/* What such a pod takes beside: other resources of its node than those, and a place among the users of each
 * of its PersistentVolumeClaims. */
void pod_takes(struct kind_takes *out, const json_t *pod);
int64_t node_offers(const json_t *node, const char *name);
int64_t volume_claim_offers(const json_t *claim, const char *name);

/* The entry for the same thing of the same object; NULL: there is none. */
const struct kind_take *kind_takes_find(const struct kind_takes *takes, const struct kind_take *like);

#endif
