/*
 * The node's deadline monitor (base/deadline.h). A late task without a condition of its own gets the Node
 * condition TASK + "OnTime", from which all nodes can alert. It is first written when the task is late.
 * The condition for settings that endanger data is written with them.
 */
#ifndef KATENA_HEALTH_DEADLINE_CONDITIONS_H
#define KATENA_HEALTH_DEADLINE_CONDITIONS_H

#include "client/node_component.h"

extern const struct node_component deadlines_component;

#endif
