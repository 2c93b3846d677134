/* See check_partition.h. */
#include "check_partition.h"

#include "base/mem.h"
#include "cluster/partition_settings.h"
#include "cluster/witness_probe.h"
#include "codec/json.h"
#include "helpers/partition/partition_rule.h"

#include <string.h>

/* Takes message and remedy, which is NULL if all is well. */
static void add(json_t *findings, json_t *message, json_t *remedy)
{
    json_array_append_new(findings, json_pack("{s:o, s:o*}", "message", message, "remedy", remedy));
}

static void check_witness(json_t *findings, const char *witness)
{
    struct err err;
    if (!witness_probe(witness, -1, &err))
        add(findings, json_sprintf("the witness %s responds", witness), NULL);
    else
        add(findings, json_sprintf("the witness %s: %s", witness, err.message),
            json_string("without a witness, exactly half of the nodes cannot take over workloads. To set "
                        "another one, run: katena partition witness IP[:PORT]"));
}

static void check_option(json_t *findings, const char *setting, const char *given, const char *stored)
{
    if (given && strcmp(given, stored) != 0)
        add(findings,
            json_sprintf("--partition-%s %s has no effect: the cluster has %s", setting, given, stored),
            json_sprintf("remove the option, or run: katena partition %s %s", setting, given));
}

static void check_cluster(json_t *findings, const struct node_options *node,
                          const struct partition_config *config)
{
    const char *policy = partition_policy_name(config->policy), *witness = partition_config_witness(config);
    if (config->chosen)
        add(findings, json_sprintf("partition policy %s", policy), NULL);
    json_auto_t *warnings = partition_settings_warnings(config, NULL);
    json_array_extend(findings, warnings);
    check_option(findings, "policy", node->partition_policy, policy);
    check_option(findings, "witness", node->partition_witness, config->witness);
    if (witness && partition_config_uses(config, PARTITION_SAFE))
        check_witness(findings, witness);
}

/* ---- plugins that a pod needs to start ---- */

struct plugin_search {
    json_t *findings;
    const struct partition_config *config;
};

/* "CNI" or "CSI", by the host directories that it mounts; NULL: neither. */
static const char *plugin_type(const json_t *pod_spec)
{
    size_t i;
    const json_t *volume;
    json_array_foreach(json_at(pod_spec, "volumes"), i, volume)
    {
        const char *path = json_str_or_empty(volume, "hostPath", "path");
        if (strstr(path, "/cni/"))
            return "CNI";
        if (strstr(path, "/plugins_registry"))
            return "CSI";
    }
    return NULL;
}

static void check_plugin(void *arg, const struct state_object *state)
{
    const struct plugin_search *search = arg;
    json_auto_t *daemon_set = json_parse_stored(state->content, state->content_len, NULL);
    const json_t *spec = json_at(daemon_set, "spec", "template", "spec");
    const char *type = plugin_type(spec), *namespace = state->key.namespace;
    const char *account = json_str(spec, "serviceAccountName") ?: "default";
    mem_auto char *user = mem_printf("system:serviceaccount:%s:%s", namespace, account);
    if (type && !json_object_get(search->config->accounts, user))
        add(search->findings,
            json_sprintf("the %s plugin %s/%s is refused on a side without the majority, where pods that "
                         "need it may not start",
                         type, namespace, state->key.name),
            json_sprintf("kubectl label serviceaccount -n %s %s " PARTITION_POLICY_LABEL "=Available",
                         namespace, account));
}

static int check_plugins(json_t *findings, struct blockstore *store, const struct partition_config *config,
                         struct err *err)
{
    static const struct resource_key daemon_sets = {"apps", "daemonsets", NULL, NULL};
    struct plugin_search search = {findings, config};
    const struct blockstore_final_read read = {&daemon_sets, 1, check_plugin, &search};
    uint64_t height = BLOCKSTORE_AT_HEAD;
    if (config->consistency != CONSISTENCY_ON || config->policy != PARTITION_SAFE ||
        json_object_size(config->members) < 2)
        return 0;
    return blockstore_read_final(store, &read, &height, err);
}

/* ---- the check ---- */

static void check_new_cluster(json_t *findings, const struct node_options *node)
{
    const char *witness = node->partition_witness ?: PARTITION_WITNESS_GATEWAY;
    add(findings,
        json_sprintf("partition policy %s for a new cluster",
                     node->partition_policy ?: partition_policy_name(PARTITION_SAFE)),
        NULL);
    if (strcmp(witness, PARTITION_WITNESS_GATEWAY) != 0 && strcmp(witness, PARTITION_WITNESS_NONE) != 0)
        check_witness(findings, witness);
}

json_t *check_partition(const struct node_options *node)
{
    json_t *findings = json_array();
    mem_auto char *dir = mem_printf("%s/chain", node->data_dir);
    struct partition_config config = {0};
    struct blockstore *store = NULL;
    struct err err;
    if (!blockstore_exists(dir)) {
        if (!node->join)
            check_new_cluster(findings, node);
        return findings;
    }
    if (blockstore_open(&store, &(struct blockstore_options){.dir = dir, .read_only = true}, &err) ||
        partition_config_load(&config, store, BLOCKSTORE_AT_HEAD, &err) ||
        check_plugins(findings, store, &config, &err))
        add(findings, json_sprintf("the partition policy cannot be read: %s", err.message),
            json_string("run this against a running node: katena partition status"));
    else
        check_cluster(findings, node, &config);
    partition_config_free(&config);
    blockstore_close(store);
    return findings;
}
