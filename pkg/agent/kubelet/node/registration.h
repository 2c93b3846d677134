/*
 * The labels and taints that a node's options ask for, and its role label. Each item of an option is applied
 * once, which an annotation of the Node records, so that later changes by users and controllers stay.
 */
#ifndef KATENA_KUBELET_REGISTRATION_H
#define KATENA_KUBELET_REGISTRATION_H

#include "client/client.h"

#define REGISTRATION_ROLE "node-role.kubernetes.io/control-plane"

/* Lists with commas, NULL for none: KEY=VALUE, and KEY[=VALUE]:EFFECT. Borrowed. */
struct registration {
    const char *labels, *taints;
};

/* The errors continue a sentence that begins with the option's name. */
int registration_check_labels(const char *list, struct err *err);
int registration_check_taints(const char *list, struct err *err);

/* Sets valid labels and taints on a Node in memory, without a record or a role label. */
void registration_set(json_t *node, const struct registration *wanted);

/* Changes a Node in memory. The lists have to be valid. Nodes are listed only if it has no role label. */
int registration_apply(json_t *node, const struct registration *wanted, struct client *client,
                       struct err *err);

#endif
