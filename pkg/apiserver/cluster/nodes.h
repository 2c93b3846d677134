/*
 * The status of the cluster's nodes, for users and metrics: their role in the chain, and their state as this
 * node sees it.
 */
#ifndef KATENA_CLUSTER_NODES_H
#define KATENA_CLUSTER_NODES_H

#include "context/shared.h"
#include "validator/registry.h"

/* {"kind":"NodeStatusList",…,"items":[{"name","key","phase","self","live","producer",…}]}, by name. New. */
json_t *nodes_list(struct api_server *server);

/* {"head","final","pending",…}: how far this node's chain is. New. */
json_t *nodes_status(struct api_server *server);

/* Of an item of the list: whether its removal has begun. */
bool nodes_is_leaving(const json_t *node);
bool nodes_has_seat(const json_t *node, enum registry_seat seat);
/* Whether its process is known to run, be it with a disk that keeps it from being live. */
bool nodes_is_running(const json_t *node);

/* Begins the removal of a node; it acts when it is final. */
int nodes_remove(struct api_server *server, const char *name, struct err *err);

/* Begins a change of this node's key; name has to be this node's. */
int nodes_rotate(struct api_server *server, const char *name, struct err *err);

/* Prometheus text: the chain's and the peers' figures. */
void nodes_metrics(struct api_server *server, struct buf *out);

#endif
