/* Partition policies for the servers of api_cluster.h, which begin as Available. */
#ifndef KATENA_TEST_API_PARTITION_H
#define KATENA_TEST_API_PARTITION_H

#include "api_cluster.h"

#include "context/partition_state.h"
#include "helpers/partition/partition_rule.h"

/* The node reports a binary of this level, as it does when it starts. */
static inline void cluster_report_level(struct cluster_node *node, uint32_t level)
{
    struct err err;
    struct registry_validator self = cluster_validator(node);
    self.program.level = level;
    if (ledger_ensure_registered(node->ledger, &self, &err))
        fail_msg("%s", err.message);
}

struct expected_policy {
    struct api_fixture *api;
    const char *namespace;
    enum partition_policy policy;
};

static inline bool api_cluster_has_policy(struct cluster *cluster, void *arg)
{
    const struct expected_policy *expected = arg;
    for (size_t i = 0; i < cluster->count; i++) {
        struct partition_view view;
        api_partition_view(expected->api[i].server, expected->namespace, &view);
        if (view.policy != expected->policy)
            return false;
    }
    return api_cluster_rests(cluster, expected->api);
}

/* Returns when the policy is in force on all nodes. */
static inline void api_cluster_set_policy(struct cluster *cluster, struct api_fixture api[API_NODES],
                                          enum partition_policy policy)
{
    struct err err;
    json_auto_t *settings = json_pack("{s:s}", "policy", partition_policy_name(policy));
    for (size_t i = 0; i < cluster->count; i++)
        cluster_report_level(&cluster->nodes[i], PROGRAM_LEVEL);
    if (partition_config_update(api->ledger, PARTITION_SETTINGS, PARTITION_SETTINGS_NAME, settings, &err))
        fail_msg("%s", err.message);
    assert_true(cluster_wait(api_cluster_has_policy, cluster, &(struct expected_policy){api, NULL, policy}));
}

#endif
