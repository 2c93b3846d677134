/* Reads the Reputation (docs/operations/reputation.md), which may be NULL. Pure. */
#ifndef KATENA_HELPERS_REPUTATION_H
#define KATENA_HELPERS_REPUTATION_H

#include "client/client.h"

#define REPUTATION_NAME "default"
#define REPUTATION_PATH "/apis/katena.io/v1alpha1/reputations/" REPUTATION_NAME
#define REPUTATION_NEW_SCORE 500
#define REPUTATION_MICRO INT64_C(1000000) /* one Job or breach */

extern const struct client_resource kube_reputations;

/* A node's item of status.nodes, borrowed; NULL if it has none. */
json_t *reputation_of_node(const json_t *reputation, const char *name);

/* The scores by node name, in a new object; NULL unless the scheduler is to prefer higher ones. */
json_t *reputation_preference(const json_t *reputation);

int64_t reputation_interval_s(const json_t *reputation);

#endif
