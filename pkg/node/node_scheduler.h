/*
 * Runs the scheduler, and implements `disable: scheduler`. As in k3s, pods are scheduled as long as any
 * member has a scheduler. The members shard that work, so a node with the option still takes its share until
 * all have it. They list themselves in the ConfigMap kube-system/katena-scheduler-disabled.
 */
#ifndef KATENA_NODE_SCHEDULER_H
#define KATENA_NODE_SCHEDULER_H

#include "base/err.h"

struct node;

/* On the thread that starts and stops the node, while node->scheduler_client exists. */
int node_start_scheduler(struct node *node, struct err *err);
void node_stop_scheduler(struct node *node);

#endif
