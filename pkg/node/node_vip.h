/* The virtual IPs, load balancer pools and certificate names of the cluster, on one node. Only the node's
 * main thread. */
#ifndef KATENA_NODE_NODE_VIP_H
#define KATENA_NODE_NODE_VIP_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>

struct node;
struct node_vip;

/* Whether the node's own options fit its networks, once they are known. */
int node_vip_check(const struct node *node, struct err *err);
/* Before a reload: whether these virtual IPs or pools, separated by commas, stay clear of the pod ranges.
 * Only a running node knows those that were added. */
int node_vip_check_pod_ranges(const struct node *node, const char *addresses, struct err *err);

void node_vip_start(struct node *node);
/* The array of the cluster's virtual IPs, borrowed until the next call of this header. May be NULL. */
const json_t *node_vip_addresses(const struct node_vip *v);
/* When all else runs: the node takes part in the elections. */
void node_vip_serve(struct node *node);
/* Clients move on at once, unless another node follows: then the addresses stay for that one. */
void node_vip_interrupt(struct node *node);
void node_vip_stop(struct node *node); /* may be called twice */

/* node_vip_follow is due when the descriptor is readable. False: it has to be called again soon. */
int node_vip_fd(const struct node_vip *v);
bool node_vip_follow(struct node_vip *v);

#endif
