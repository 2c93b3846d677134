/* The agents of the cluster, for `katena node list`. Any thread. */
#ifndef KATENA_CLUSTER_AGENT_LIST_H
#define KATENA_CLUSTER_AGENT_LIST_H

#include "context/shared.h"

#define AGENT_LIST_PHASE "Agent"

/* Adds "agents": [{"name", "key", "phase", "live", "server", "address", "version"}] to a result of
 * nodes_list, if there are any. */
void agent_list_add(struct api_server *server, json_t *list);

#endif
