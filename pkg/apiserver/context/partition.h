/* The functions of client/partition.h, for the API server itself. Any thread; none blocks. */
#ifndef KATENA_CONTEXT_PARTITION_H
#define KATENA_CONTEXT_PARTITION_H

#include "client/partition.h"
#include "context/shared.h"

void api_partition_view(struct api_server *server, const char *namespace, struct partition_view *out);
bool api_created_on_this_side(struct api_server *server, const json_t *object);
bool api_majority_is_current(struct api_server *server, int64_t age_us);
void api_require_proof_of_contact(struct api_server *server);
bool api_node_is_autonomous(struct api_server *server, const char *name);
bool api_is_final(struct api_server *server, const json_t *object);
/* Whether this node has rejoined others and is still fetching their blocks: it shows past states. */
bool api_partition_is_behind(struct api_server *server);

#endif
