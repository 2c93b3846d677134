/*
 * The components that need the node's options, or libraries of a higher layer than their own. The files here
 * connect them. Like all components, they see only their struct node_env, and never the struct node.
 */
#ifndef KATENA_NODE_COMPONENTS_COMPONENTS_H
#define KATENA_NODE_COMPONENTS_COMPONENTS_H

#include "client/node_component.h"
#include "node/node.h"

/* control.c, extdns.c, leader_election.c */
extern const struct node_component controllers_component, alerts_component, manifests_component,
    updates_component, extdns_component, leader_election_component;

/* network.c, sleep.c. The state of the second is its struct ingress. */
extern const struct node_component netcheck_component, ingress_component, sleep_component;

/* reports.c */
extern const struct node_component hardware_labels_component, graphs_component, billing_reports_component;

/* witness.c */
extern const struct node_component objectives_component, oracles_component;
void objectives_put_metrics(void *state, struct buf *out); /* any thread */

/* volumes.c. The state of the second is its struct replication. */
extern const struct node_component trash_component, replication_component, replica_store_component,
    local_volumes_component;

/* backup.c. For a shutdown of the host, after the pods have exited: finishes the last replicas and the last
 * backup, until a time of clock_mono_us. replication may be NULL. */
extern const struct node_component backup_component;
struct replication;
void backup_save_volumes(void *state, struct replication *replication, int64_t end_us);

/* For the argument of a callback. */
static inline void *node_env_as_arg(const struct node_env *env)
{
    return (void *)(uintptr_t)env;
}

#endif
