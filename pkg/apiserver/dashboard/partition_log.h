/* The cuts and merges that this node has seen since its start, which the chain does not keep: it has only the
 * branch that won. Any thread. */
#ifndef KATENA_DASHBOARD_PARTITION_LOG_H
#define KATENA_DASHBOARD_PARTITION_LOG_H

#include "context/shared.h"

struct partition_log;
struct partition_log *partition_log_start(struct api_server *server);
void partition_log_stop(struct partition_log *cuts);

/* The last ones, oldest first, the caller's: [{timeUs, node, what}]. A node was "cut" off or came "back", or
 * this one left its branch and "merged" its changes into the other. */
json_t *partition_log_read(struct partition_log *cuts);

#endif
