/*
 * The partitions and merges that this node has seen since its start. The chain does not record them: it has
 * only the winning branch. Any thread.
 */
#ifndef KATENA_DASHBOARD_PARTITION_LOG_H
#define KATENA_DASHBOARD_PARTITION_LOG_H

#include "context/shared.h"

struct partition_log;
void *partition_log_start(struct api_server *server);
void partition_log_stop(void *log);

/* The last ones, oldest first, the caller's: [{timeUs, node, what}]. A node was "cut" off or came "back", or
 * this one left its branch and "merged" its changes into the other. */
json_t *partition_log_read(struct partition_log *cuts);

#endif
