/* See loss_plan.h. */
#include "dashboard/loss_plan.h"

#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/storage.h"
#include "volume/backup_scope.h"
#include "volume/local/kept_lineage.h"
#include "volume/local/local_volume_plan.h"
#include "mirror/mirror_record.h"

#include <string.h>

static json_t *loss(const char *loses, const char *message)
{
    return json_pack("{ss ss}", "loses", loses, "message", message);
}

static bool has_status(const json_t *object, const char *type, const char *status)
{
    return !strcmp(kube_condition_status(object, type), status);
}

/* The newest on another node that is ready. */
static const json_t *surviving_copy(const json_t *volume, const json_t *state, const json_t *nodes)
{
    const json_t *newest = NULL, *node;
    size_t i;
    json_array_foreach(nodes, i, node)
    {
        const json_t *copy = json_at(state, "on", kube_name(node));
        if (copy && strcmp(kube_name(node), local_volume_node(volume)) != 0 &&
            has_status(node, "Ready", "True") &&
            json_int_or(0, copy, "number") > json_int_or(-1, newest, "number"))
            newest = copy;
    }
    return newest;
}

static json_t *loss_with_copy(const json_t *claim, const json_t *state, const json_t *copy)
{
    const char *time = json_str_or_empty(copy, "time");
    if (json_equal(json_at(copy, "id"), json_at(state, "last")))
        return loss("Nothing", "nothing: its final copy is on another node");
    bool is_stuck = storage_cannot_fail_over(kube_condition(claim, "Kept"));
    return json_pack(
        "{ss ss so}", "loses", "SinceCopy", "since", time, "message",
        json_sprintf("changes since %s%s", time, is_stuck ? ", and no node could take it over" : ""));
}

/* Of the node that backs the volume up: True if that is late, False if not, and "" if there is none. */
static const char *backup_lateness(const json_t *volume, const json_t *nodes)
{
    const json_t *agent = backup_agent_of(volume, nodes), *node;
    const char *found = "";
    size_t i;
    json_array_foreach(nodes, i, node)
    {
        const char *late = kube_condition_status(node, BACKUP_NODE_CONDITION);
        if (!node_is_agent(node) && (agent || backup_volume_is_on(volume, node)) && *late &&
            strcmp(found, "False") != 0)
            found = late;
    }
    return found;
}

json_t *claim_loss(const json_t *claim, const json_t *volume, const json_t *nodes)
{
    const json_t *spec = json_at(volume, "spec");
    if (!volume)
        return loss("Nothing", "nothing: it has no volume");
    if (json_at(spec, "nfs") || json_at(spec, "iscsi") || json_at(spec, "fc"))
        return loss("Nothing", "nothing: its data is on a storage server");
    if (!*local_volume_path(volume))
        return loss("Unknown", "that depends on its driver");
    json_auto_t *state = kept_state(volume), *mirror = mirror_record_of(volume);
    if (storage_is_mirrored(volume) && json_bool_at(mirror, "inSync"))
        return loss("Nothing", "nothing: it is mirrored");
    const json_t *copy = storage_is_kept(volume) ? surviving_copy(volume, state, nodes) : NULL;
    if (copy)
        return loss_with_copy(claim, state, copy);
    const char *late = backup_lateness(volume, nodes);
    const json_t *gap = kube_condition(claim, BACKUP_CLAIM_CONDITION);
    if (!strcmp(json_str_or_empty(gap, "reason"), BACKUP_GAP_NO_NODE))
        return loss("Unknown", "all that the backup lacks: its node has left the cluster");
    if (!*late || !backup_includes_volume(volume) || gap)
        return loss("Everything", "everything: it has no replica and no backup");
    return loss("SinceBackup", !strcmp(late, "False") ? "changes since the last backup"
                                                      : "changes since the last backup, which is overdue");
}
