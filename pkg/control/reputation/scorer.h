/*
 * Keeps the scores of the nodes (docs/operations/reputation.md). Until a Reputation exists, it only watches
 * for one. Then every node follows Jobs and breaches, and one node of the majority writes the status.
 */
#ifndef KATENA_REPUTATION_SCORER_H
#define KATENA_REPUTATION_SCORER_H

#include "client/node_component.h"

extern const struct node_component reputation_component;

#endif
