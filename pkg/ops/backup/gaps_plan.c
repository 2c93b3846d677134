/* See gaps_plan.h. */
#include "backup/gaps_plan.h"

#include "backup/volumes_plan.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"

#include <string.h>

static bool has_wanted_data(const json_t *volume)
{
    const char *phase = json_str_or_empty(volume, "status", "phase");
    bool retained = !strcmp(json_str_or_empty(volume, "spec", "persistentVolumeReclaimPolicy"), "Retain");
    return !strcmp(phase, "Bound") || (!strcmp(phase, "Released") && retained && !kube_deleting(volume));
}

/* Takes the message. */
static json_t *gap_of(const json_t *volume, const char *reason, json_t *message)
{
    const json_t *claim = json_at(volume, "spec", "claimRef");
    return json_pack("{ss ss ss ss so}", "volume", kube_name(volume), "namespace",
                     json_str_or_empty(claim, "namespace"), "claim", json_str_or_empty(claim, "name"),
                     "reason", reason, "message", message);
}

static json_t *own_gap(const struct gap_view *v, const json_t *volume)
{
    const char *problem = json_str(v->problems, kube_name(volume));
    return gap_of(volume, BACKUP_GAP_NO_COPY,
                  problem ? json_sprintf("node %s cannot copy it: %s", v->node, problem)
                          : json_sprintf("node %s has not copied it yet", v->node));
}

static json_t *agent_gap(const struct gap_view *v, const json_t *volume, const json_t *agent, bool *unknown)
{
    if (json_at(v->point, "volumes", kube_name(volume)))
        return NULL;
    bool own = backup_copies_agents(v->nodes, v->node);
    if (unknown)
        *unknown = !own;
    json_t *gap = own ? own_gap(v, volume) : NULL;
    json_object_set_new(gap, "agent", json_string(kube_name(agent)));
    return gap;
}

json_t *backup_gap(const struct gap_view *v, const json_t *volume, bool *unknown)
{
    const json_t *node, *owner = NULL;
    bool own = false, covered = false;
    size_t i;
    if (!backup_includes_volume(volume) || !has_wanted_data(volume))
        return NULL;
    const json_t *agent = backup_agent_of(volume, v->nodes);
    if (agent)
        return agent_gap(v, volume, agent, unknown);
    json_array_foreach(v->nodes, i, node)
    {
        if (!backup_volume_is_on(volume, node))
            continue;
        bool self = !strcmp(kube_name(node), v->node);
        own |= self;
        covered |= !self && !node_is_agent(node) && kube_condition(node, BACKUP_NODE_CONDITION);
        owner = node;
    }
    if (own && json_at(v->point, "volumes", kube_name(volume)))
        return NULL;
    if (unknown)
        *unknown = covered;
    if (covered)
        return NULL;
    if (own)
        return own_gap(v, volume);
    if (!owner)
        return gap_of(volume, BACKUP_GAP_NO_NODE,
                      json_string("it is on no node of the cluster, so it gets no new copies. `katena backup "
                                  "list pvc/NAME` shows earlier ones"));
    if (node_is_agent(owner))
        return gap_of(volume, "OnAgent",
                      json_sprintf("it is on the agent %s and on other nodes, so its copy would be ambiguous",
                                   kube_name(owner)));
    return gap_of(volume, "NodeWithoutBackup",
                  json_sprintf("it is on node %s, which has no backup configured", kube_name(owner)));
}

void backup_gaps_print(struct buf *out, const json_t *gaps)
{
    const json_t *gap;
    size_t i;
    json_array_foreach(gaps, i, gap) buf_printf(
        out, "%s/%s (%s): %s\n", json_str_or_empty(gap, "namespace"), json_str_or_empty(gap, "claim"),
        json_str_or_empty(gap, "volume"), json_str_or_empty(gap, "message"));
}

int backup_gaps_error(const json_t *gaps, struct err *err)
{
    size_t count = json_array_size(gaps);
    const json_t *first = json_array_get(gaps, 0);
    if (!count)
        return 0;
    return err_set(
        err, ERR_NOT_FOUND,
        "the backup has no current copy of %zu volume%s %s/%s. If a volume needs none, annotate its "
        "PersistentVolume with " BACKUP_ANNOTATION "=false",
        count, count == 1 ? ", that of" : "s, such as that of", json_str_or_empty(first, "namespace"),
        json_str_or_empty(first, "claim"));
}
