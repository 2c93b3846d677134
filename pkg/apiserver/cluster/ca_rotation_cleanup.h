/* The last step of a rotation: rewrites the Secrets and, after a compromise, deletes what would turn old
 * credentials into new ones. It can be repeated. */
#ifndef KATENA_CLUSTER_CA_ROTATION_CLEANUP_H
#define KATENA_CLUSTER_CA_ROTATION_CLEANUP_H

#include "cluster/ca_rotation_plan.h"

/* Blocks. An error: try again. A Secret that cannot be rewritten, or an object that cannot be deleted, is
 * noted in the array `warnings` instead, so that nobody can hold up a rotation. */
int ca_rotation_clean_up(struct api_server *server, const struct ca_rotation_view *view,
                         const atomic_bool *stopping, json_t *warnings, struct err *err);

#endif
