/* The options --partition-policy and --partition-witness. See node_internal.h. */
#include "node/node_internal.h"

#include "base/log.h"
#include "codec/json.h"
#include "context/partition_config.h"
#include "helpers/partition/partition_rule.h"

#include <string.h>

/* A chain that a reset or a restore has begun carries its settings over. */
static bool is_new_cluster(struct ledger *ledger)
{
    struct err err;
    struct blockstore_head head;
    return !blockstore_head(ledger_store(ledger), &head, &err) && !head.header.height &&
           !(head.header.flags & BLOCK_CARRIES) &&
           !memcmp(head.header.producer, ledger_node_public(ledger), TX_KEY_SIZE);
}

static void warn_if_different(const char *setting, const char *given, const char *stored)
{
    if (given && strcmp(given, stored) != 0)
        log_warn("node",
                 "--partition-%s %s has no effect: it applies only when a cluster is created, and this one "
                 "has %s. To change it: katena partition %s %s",
                 setting, given, stored, setting, given);
}

int node_apply_partition_options(struct node *node, struct err *err)
{
    const char *policy = node->options.partition_policy, *witness = node->options.partition_witness;
    if (is_new_cluster(node->ledger)) {
        json_auto_t *settings =
            json_pack("{s:s, s:s?, s:s, s:b, s:b, s:b}", "policy",
                      policy ?: partition_policy_name(PARTITION_SAFE), "witness", witness, "consistency",
                      "on", "committee", true, "agentLoadBalancers", true, SETTING_INGRESS_FROM_PODS, true);
        return partition_config_update(node->ledger, PARTITION_SETTINGS, PARTITION_SETTINGS_NAME, settings,
                                       err);
    }
    if (!policy && !witness)
        return 0;
    struct partition_config config;
    int rc = partition_config_load(&config, ledger_store(node->ledger), BLOCKSTORE_AT_HEAD, err);
    if (!rc) {
        warn_if_different("policy", policy, partition_policy_name(config.policy));
        warn_if_different("witness", witness, config.witness);
    }
    partition_config_free(&config);
    return rc;
}
