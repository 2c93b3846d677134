/* The part of `katena check` about the partition policy and the witness. */
#ifndef KATENA_CMD_CHECK_PARTITION_H
#define KATENA_CMD_CHECK_PARTITION_H

#include "node/node.h"

#include <jansson.h>

/* A new array of {"message"}, with "remedy" where it is a warning. Reads the node's chain, whether the node
 * runs or not, and probes the witness. */
json_t *check_partition(const struct node_options *node);

#endif
