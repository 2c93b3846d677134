/*
 * Leader election and work queues for pods: ComponentNetworks and their Works
 * (docs/workloads/leader-election.md). Until the cluster has a ComponentNetwork, only one watch runs. This is
 * not a controller of the manager: it sends requests to other nodes, and every node runs it for its own pods.
 */
#ifndef KATENA_LEADER_ELECTION_COMPONENT_H
#define KATENA_LEADER_ELECTION_COMPONENT_H

#include "blob/blob.h"
#include "client/client.h"

#define COMPONENTS_USER "system:kube-components"

extern const struct client_resource component_networks;

/* All is borrowed until the stop. */
struct components_options {
    struct client *client;       /* nobody else's */
    struct client *watch_client; /* may watch networks, and has a dispatcher anyway */
    struct peer_rpc *peers;
    struct blobs *blobs;
    const char *data_dir, *node_name;
    int64_t checkpoint_limit; /* bytes on this node for each namespace; 0: a tenth of the disk */
    /* A new object with the nodes of the chain, this one too: {NAME: {"live", "givenUp", "votes", "serves":
     * true or false}}. This one is always live; it has given up while the others count it as down. Any
     * thread. */
    json_t *(*nodes)(void *arg);
    /* A new object with which another process can ask the nodes of an array for some minutes: "ca", "cert",
     * "key", "addresses" by their names, and the "path" before a service's name. NULL: it can't. Any thread.
     */
    json_t *(*directions)(void *arg, const json_t *names);
    /* clock_mono_us of the last change of the committee; 0: there was none. Any thread. May be NULL. */
    int64_t (*reseated_us)(void *arg);
    void *arg;
};

struct components *components_start(const struct components_options *options);
/* Leaders on this node step down. After peer_rpc_interrupt; NULL is fine. */
void components_stop(struct components *c);

#endif
