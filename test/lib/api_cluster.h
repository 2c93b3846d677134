/* Three ledgers whose links can be cut, each with an API server: for watches over chain switches. */
#ifndef KATENA_TEST_API_CLUSTER_H
#define KATENA_TEST_API_CLUSTER_H

#include "api_fixture.h"
#include "ledger_cluster.h"

#include "watch/dispatcher_internal.h"

#define API_NODES 3

/* A switch is over for the ledger a moment before watches hear of it. */
static inline bool api_is_told(struct api_fixture *f)
{
    struct dispatcher *hub = f->server->hub;
    pthread_mutex_lock(&hub->lock);
    bool told = hub->branch == ledger_branch(f->ledger);
    pthread_mutex_unlock(&hub->lock);
    return told;
}

/* All have one final head, and nothing is left to be brought back; with servers (else NULL), or to be told.
 */
static inline bool api_cluster_rests(struct cluster *cluster, void *servers)
{
    struct api_fixture *api = servers;
    if (!cluster_agrees(cluster, NULL)) /* or a switch could begin after the look at a node */
        return false;
    for (size_t i = 0; i < API_NODES; i++) {
        struct ledger_state state;
        ledger_state(cluster->nodes[i].ledger, &state);
        if (state.orphans || state.pending || state.final_height != state.head_height ||
            (api && !api_is_told(&api[i])))
            return false;
    }
    return cluster_agrees(cluster, NULL);
}

static inline struct cluster *api_cluster_new(struct api_fixture api[API_NODES])
{
    struct cluster *cluster = cluster_new_bare(API_NODES);
    for (size_t i = 0; i < API_NODES; i++) {
        api[i].ledger = cluster->nodes[i].ledger;
        snprintf(api[i].dir, sizeof(api[i].dir), "%s", cluster->nodes[i].dir.path);
        api_fixture_serve(&api[i]);
    }
    if (!cluster_wait(api_cluster_rests, cluster, api)) {
        cluster_dump(cluster);
        fail_msg("the new cluster does not come to rest");
    }
    return cluster;
}

static inline void api_cluster_free(struct cluster *cluster, struct api_fixture api[API_NODES])
{
    for (size_t i = 0; i < API_NODES; i++)
        api_fixture_end(&api[i]);
    cluster_free(cluster);
}

#endif
