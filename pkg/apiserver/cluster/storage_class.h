/*
 * Removes the StorageClass local-path when the last node stops provisioning volumes, since the chart of
 * Rancher's provisioner installs one of that name. A ConfigMap records that no user deleted it, so it is
 * restored when a node provisions volumes again.
 */
#ifndef KATENA_CLUSTER_STORAGE_CLASS_H
#define KATENA_CLUSTER_STORAGE_CLASS_H

#include "client/node_component.h"

/* It acts once, at its start. */
extern const struct node_component storage_class_component;

#endif
