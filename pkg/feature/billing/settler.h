/*
 * The settler makes the payments of the cluster on one node, and on every node keeps unpaid blocks from being
 * pruned. Until there is a PriceList, it is one watch and has no thread.
 */
#ifndef KATENA_BILLING_SETTLER_H
#define KATENA_BILLING_SETTLER_H

#include "client/node_component.h"

extern const struct node_component billing_component;

#endif
