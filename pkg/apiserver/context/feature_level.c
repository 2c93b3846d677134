/* See feature_level.h. */
#include "context/feature_level.h"

#include "base/log.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"
#include "context/object_bytes.h"
#include "validator/program.h"
#include "validator/upgrade.h"

#include <string.h>

static int check_annotations(const json_t *node, struct err *err)
{
    const char *key;
    json_t *value;
    json_object_foreach(json_at(node, "metadata", "annotations"), key, value)
    {
        if (!strncmp(key, AGENT_ANNOTATION_PREFIX, strlen(AGENT_ANNOTATION_PREFIX)))
            return err_set(err, ERR_CONFLICT,
                           "a Node has an annotation that is reserved for agents. Remove it first: kubectl "
                           "annotate node %s %s-",
                           kube_name(node), key);
    }
    return 0;
}

/* Earlier releases let users write the annotations that register an agent. */
static int check_no_agents(struct api_server *server, struct err *err)
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    buf_auto struct buf prefix = BUF_INIT;
    int rc = 0;
    key_encode(&prefix, &(struct resource_key){"", kube_nodes.resource, "", ""});
    struct state_iter *iter = ops->iter_begin(snapshot, prefix.data, prefix.len, NULL, 0);
    for (struct state_object state; !rc && ops->iter_next(iter, &state);) {
        json_auto_t *node = object_parse(server, &state, NULL);
        rc = check_annotations(node, err);
    }
    ops->iter_end(iter);
    ops->snapshot_end(snapshot);
    return rc;
}

/* ledger_level follows a moment later. */
static uint32_t stored_level(struct ledger *ledger)
{
    const struct state_store_ops *ops = ledger_store_ops(ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(ledger));
    uint32_t level = upgrade_level(ops, snapshot, NULL);
    ops->snapshot_end(snapshot);
    return level;
}

int feature_level_raise(struct api_server *server, uint32_t level, struct err *err)
{
    bool enables_agents =
        ledger_level(server->ledger) < PROGRAM_LEVEL_AGENTS && level >= PROGRAM_LEVEL_AGENTS;
    int rc = enables_agents ? check_no_agents(server, err) : 0;
    return rc ?: ledger_finish_upgrade(server->ledger, level, err);
}

int feature_level_require(struct api_server *server, uint32_t level, const char *feature, struct err *err)
{
    uint32_t available = ledger_available_level(server->ledger);
    struct err why;
    if (ledger_level(server->ledger) >= level)
        return 0;
    if (available < level)
        return err_set(err, ERR_CONFLICT, "%s requires feature level %u, and " FEATURE_LEVEL_ADVICE, feature,
                       level);
    int rc = feature_level_raise(server, available, &why);
    if (!rc)
        log_info("api", "the feature level is now %u, for %s: earlier releases can no longer join", available,
                 feature);
    if (!rc || stored_level(server->ledger) >= level) /* another request may have raised it */
        return 0;
    return err_set(err, rc == ERR_STALE || rc == ERR_EXISTS ? ERR_UNAVAILABLE : rc,
                   "cannot raise the feature level for %s: %s", feature, why.message);
}

bool call_require_level(struct api_call *call, uint32_t level)
{
    if (ledger_available_level(call->server->ledger) < level)
        return false;
    call->level = level > call->level ? level : call->level;
    return true;
}
