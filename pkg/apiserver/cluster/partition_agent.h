/*
 * The blocking work behind a node's partition state (context/partition_state.h): it probes the witness,
 * publishes its gateway, detects when it has caught up after a partition, saves its record, and removes its
 * own out-of-service taint. Its thread starts when there is a second member, and sleeps while nothing
 * changes.
 */
#ifndef KATENA_CLUSTER_PARTITION_AGENT_H
#define KATENA_CLUSTER_PARTITION_AGENT_H

#include "context/shared.h"

/* The one byte of a note (PEER_CHANNEL_NOTES) which says that its sender has just reached the witness. */
#define PARTITION_WITNESS_NOTE 0x80

struct partition_agent;

struct partition_agent *partition_agent_start(struct api_server *server);
void partition_agent_stop(struct partition_agent *agent); /* takes NULL */

#endif
