/* The cluster's pod ranges (object/pod_ranges.h) in the chain. Ranges are only appended. Any thread that may
 * block. */
#ifndef KATENA_CONTEXT_POD_RANGE_SETTINGS_H
#define KATENA_CONTEXT_POD_RANGE_SETTINGS_H

#include "context/shared.h"

/* The text of cluster_cidr and the added ranges; the caller's. */
char *pod_ranges_load(struct ledger *ledger, const char *cluster_cidr);

/* {"items": [{"cidr", "nodes", "capacity"}], "free", "waiting": Nodes without a pod CIDR}; the caller's. */
json_t *pod_ranges_status(struct api_server *server);

/* The same if the ranges are used up or nearly so; otherwise NULL, usually without parsing a Node. */
json_t *pod_ranges_shortage(struct api_server *server);

/* Waits until the range is active, which it becomes only when its reservation is final. Adding a range again
 * does nothing. */
int pod_ranges_add(struct api_server *server, const char *text, struct err *err);

#endif
