/* A running node removes the out-of-service taint from its own Node, and records a Conflict. */
#ifndef KATENA_CLUSTER_OUT_OF_SERVICE_H
#define KATENA_CLUSTER_OUT_OF_SERVICE_H

#include "client/client.h"
#include "context/shared.h"

/* 0: the Node has no such taint, or no longer. After an error it is to be called again. Blocks; one thread.
 */
int out_of_service_drop(struct api_server *server, struct client *client, const char *node, struct err *err);

#endif
