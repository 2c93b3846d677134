/*
 * Runs the scheduler, and implements `disable: scheduler`. As in k3s, pods are scheduled as long as any
 * member has a scheduler. The members shard that work, so a node with the option still takes its share until
 * all have it. They list themselves in the ConfigMap kube-system/katena-scheduler-disabled.
 */
#ifndef KATENA_SCHEDULER_COMPONENT_H
#define KATENA_SCHEDULER_COMPONENT_H

#include "client/node_component.h"

extern const struct node_component scheduler_component;

/* The scheduler in the component's state. Any thread. */
struct scheduler *scheduler_of(void *state);

#endif
