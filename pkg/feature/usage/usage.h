/*
 * The last day of CPU, memory, disk and network usage of nodes and pods. Each node keeps its own in memory
 * (sampler.h), so a node's series begin at its last start.
 *
 * Threads: any that may block.
 */
#ifndef KATENA_USAGE_USAGE_H
#define KATENA_USAGE_USAGE_H

#include "context/shared.h"
#include "usage/series.h"

/* Asks the selected nodes in parallel, without checking any rights. It does not wait for a node that is known
 * to be unreachable, and a few seconds for another. */
struct usage_result usage_fetch(struct api_server *server, const struct usage_query *query);

/* The rights are those of `kubectl top`: get or list on nodes or pods of metrics.k8s.io. For a user who has
 * them only in the namespace, the query is narrowed to exclude earlier namespaces of that name. Fails with
 * ERR_FORBIDDEN. */
int usage_authorize(struct api_server *server, const struct api_user *user, struct usage_query *query,
                    struct err *err);

#endif
