/* See agent_relations.h. */
#include "admission/agent_relations.h"

#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"
#include "context/agent_identity.h"
#include "context/object_bytes.h"
#include "context/object_mention.h"
#include "helpers/move.h"
#include "object/storage.h"
#include "replication/kept_plan.h"
#include "replication/retained_plan.h"
#include "volume/local/local_volume_plan.h"

#define CLAIMS "persistentvolumeclaims"
#define SNAPSHOTS "claimsnapshots"

json_t *agent_read(const struct agent_view *v, struct resource_key key)
{
    struct state_object state;
    return !*key.name || ledger_store_ops(v->server->ledger)->get(v->snapshot, &key, &state, NULL)
               ? NULL
               : object_parse(v->server, &state, NULL);
}

/* An array of the objects under a key prefix that may contain the word. */
static json_t *mentioning(const struct agent_view *v, struct resource_key prefix, const char *word)
{
    const struct state_store_ops *ops = ledger_store_ops(v->server->ledger);
    buf_auto struct buf bytes = BUF_INIT;
    json_t *found = json_array();
    key_encode(&bytes, &prefix);
    struct state_iter *iter = ops->iter_begin(v->snapshot, bytes.data, bytes.len, NULL, 0);
    for (struct state_object state; ops->iter_next(iter, &state);)
        if (object_may_mention(&state, word))
            json_array_append_new(found, object_parse(v->server, &state, NULL));
    ops->iter_end(iter);
    return found;
}

/* ---- volumes ---- */

json_t *agent_volume_of(const struct agent_view *v, const json_t *claim)
{
    json_auto_t *volume =
        agent_read(v, (struct resource_key){"", "persistentvolumes", "",
                                            json_str_or_empty(claim, "spec", "volumeName")});
    bool bound = !strcmp(json_str_or_empty(volume, "spec", "claimRef", "uid"), kube_uid(claim));
    return bound ? json_incref(volume) : NULL;
}

static bool has_volume_of(const struct agent_view *v, const char *namespace, const char *name)
{
    json_auto_t *claim = agent_read(v, (struct resource_key){"", CLAIMS, namespace, name});
    json_auto_t *volume = agent_volume_of(v, claim);
    return local_volume_is_here(volume, kube_name(v->node));
}

static bool is_lost(const struct agent_view *v, const char *name)
{
    json_auto_t *node = agent_read(v, (struct resource_key){"", kube_nodes.resource, "", name});
    json_auto_t *nodes = json_pack("{sO*}", name, node);
    return api_liveness_in(v->server, v->snapshot, name) != CLIENT_LIVE &&
           kept_node_lost(&(struct kept_view){.nodes = nodes}, name);
}

/* The pod is bound to the agent, or has no node yet. */
static bool has_waiting_pod(const struct agent_view *v, const json_t *volume)
{
    const json_t *claim = json_at(volume, "spec", "claimRef"), *pod;
    const char *name = json_str_or_empty(claim, "name"), *agent = kube_name(v->node);
    json_auto_t *pods =
        mentioning(v, (struct resource_key){"", "pods", json_str_or_empty(claim, "namespace"), ""}, name);
    size_t i;
    json_array_foreach(pods, i, pod)
    {
        if (!kube_pod_terminal(pod) && storage_pod_uses(pod, name) &&
            !strcmp(json_str(pod, "spec", "nodeName") ?: agent, agent))
            return true;
    }
    return false;
}

bool agent_may_take_volume(const struct agent_view *v, const json_t *volume)
{
    bool allowed = node_is_allowed(v->node, AGENT_ALLOW_REPLICAS);
    if (retained_is(volume)) {
        json_auto_t *record = retained_record(volume);
        if (kube_annotation(volume, RETAINED_SWAP)) /* its data is to be that of the claim's volume */
            return has_volume_of(v, json_str_or_empty(volume, "spec", "claimRef", "namespace"),
                                 json_str_or_empty(record, "claim"));
        if (allowed && retained_has_claim(volume) && has_waiting_pod(v, volume))
            return true;
    }
    json_auto_t *state = kept_state(volume);
    return allowed && storage_is_kept(volume) &&
           (json_at(state, "last") || kept_is_abandoned(volume, state) ||
            is_lost(v, local_volume_node(volume)));
}

/* ---- snapshots ---- */

bool agent_owns_snapshot(const struct agent_view *v, const json_t *snapshot)
{
    const char *node = json_str(snapshot, "status", "node");
    return node ? !strcmp(node, kube_name(v->node))
                : has_volume_of(v, kube_namespace(snapshot), json_str_or_empty(snapshot, "spec", "claim"));
}

bool agent_restores_snapshot(const struct agent_view *v, const json_t *snapshot)
{
    if (!node_is_allowed(v->node, AGENT_ALLOW_REPLICAS))
        return false;
    json_auto_t *claims =
        mentioning(v, (struct resource_key){"", CLAIMS, kube_namespace(snapshot), ""}, kube_name(snapshot));
    const json_t *claim;
    size_t i;
    json_array_foreach(claims, i, claim)
    {
        if (!strcmp(storage_snapshot_of(claim) ?: "", kube_name(snapshot)) &&
            local_volume_wanted(claim, kube_name(v->node)))
            return true;
    }
    return false;
}

bool agent_restores_from(const struct agent_view *v, const char *volume)
{
    json_auto_t *snapshots =
        mentioning(v, (struct resource_key){STORAGE_SNAPSHOT_GROUP, SNAPSHOTS, NULL, ""}, volume);
    const json_t *snapshot;
    size_t i;
    json_array_foreach(snapshots, i, snapshot)
    {
        if (!strcmp(json_str_or_empty(snapshot, "status", "volume"), volume) &&
            agent_restores_snapshot(v, snapshot))
            return true;
    }
    return false;
}

/* ---- migrations ---- */

/* The Moves of a pod run one at a time, so one that has ended was last written before the next began. */
static bool is_later(const json_t *move, const json_t *other)
{
    if (move_ended(move) != move_ended(other))
        return move_ended(other);
    return strtoull(json_str_or_empty(move, "metadata", "resourceVersion"), NULL, 10) >
           strtoull(json_str_or_empty(other, "metadata", "resourceVersion"), NULL, 10);
}

json_t *agent_latest_move(const struct agent_view *v, const char *namespace, const char *pod_uid)
{
    json_auto_t *moves =
        mentioning(v, (struct resource_key){kube_moves.group, kube_moves.resource, namespace, ""}, pod_uid);
    json_t *latest = NULL, *move;
    size_t i;
    json_array_foreach(moves, i, move)
    {
        if (json_at(move, "status", "to") && !strcmp(json_str_or_empty(move, "status", "podUID"), pod_uid) &&
            (!latest || is_later(move, latest)))
            latest = move;
    }
    return json_incref(latest);
}

bool agent_migrates_pod(const struct agent_view *v, const json_t *pod)
{
    json_auto_t *move = pod ? agent_latest_move(v, kube_namespace(pod), kube_uid(pod)) : NULL;
    return move_entitles(move, pod, kube_name(v->node));
}

json_t *agent_arriving_pods(const struct agent_view *v, const char *namespace)
{
    const char *agent = kube_name(v->node);
    json_auto_t *moves =
        mentioning(v, (struct resource_key){kube_moves.group, kube_moves.resource, namespace, ""}, agent);
    json_t *pods = json_array(), *move;
    size_t i;
    json_array_foreach(moves, i, move)
    {
        if (move_ended(move) || strcmp(json_str_or_empty(move, "status", "to"), agent) != 0)
            continue;
        json_auto_t *pod = agent_read(v, (struct resource_key){"", "pods", kube_namespace(move),
                                                               json_str_or_empty(move, "spec", "pod")});
        if (move_entitles(move, pod, agent))
            json_array_append(pods, pod);
    }
    return pods;
}
