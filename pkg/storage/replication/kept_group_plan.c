/* See kept_group_plan.h. */
#include "replication/kept_group_plan.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/node_features.h"
#include "object/storage.h"
#include "volume/local/local_volume_plan.h"

#include <string.h>

bool kept_can_be_sibling(const json_t *volume)
{
    return storage_is_kept(volume) && !storage_is_shared(volume);
}

json_t *kept_sibling_names(const json_t *volumes)
{
    size_t count;
    mem_auto const char **names = json_sorted_keys(volumes, &count);
    json_t *siblings = json_array();
    for (size_t i = 0; i < count && json_array_size(siblings) < KEPT_GROUP_MAX - 1; i++)
        if (kept_can_be_sibling(json_object_get(volumes, names[i])))
            json_array_append_new(siblings, json_string(names[i]));
    return siblings;
}

/* Numbers only rise, so the entry of an old round changes nothing, and a withdrawn copy stays so. */
static bool adopt_newer(json_t *on, json_t *offered, int64_t last_number)
{
    bool changed = false;
    const char *node;
    json_t *copy;
    json_object_foreach(offered, node, copy)
    {
        if (json_int_or(0, copy, "number") <= json_int_or(last_number, on, node, "number"))
            continue;
        json_object_set_new(on, node, json_deep_copy(copy));
        changed = true;
    }
    return changed;
}

/* Only the primary says which copies a volume has, and an agent cannot write another node's name there. */
bool kept_complete_round(struct kept_view *v, const json_t *group)
{
    int64_t last_number = kept_last_number(v);
    bool changed = false;
    const char *name;
    json_t *volume;
    json_object_foreach((json_t *)group, name, volume)
    {
        json_auto_t *state = kept_state(volume);
        const json_t *entry = json_at(state, "round", kube_name(v->volume));
        if (!strcmp(json_str_or_empty(entry, "node"), local_volume_node(v->volume)))
            changed |= adopt_newer(json_object_get(v->state, "on"), json_at(entry, "on"), last_number);
    }
    return changed;
}

/* The copies of one that has failed over already are those of its new primary. */
static bool matches(const struct kept_view *sibling, const char *holder, const char *node)
{
    const json_t *from = json_at(sibling->state, "from");
    if (!strcmp(local_volume_node(sibling->volume), holder))
        return json_at(sibling->state, "on", node);
    return strcmp(json_str_or_empty(from, "node"), holder) != 0 ||
           !strcmp(json_str(from, "source") ?: node, node);
}

json_t *kept_matching_sources(const struct kept_view *v, const json_t *group)
{
    json_t *nodes = json_copy(json_object_get(v->state, "on")), *volume, *copy;
    const char *name, *node;
    void *next;
    json_object_foreach((json_t *)group, name, volume)
    {
        json_auto_t *state = kept_state(volume);
        struct kept_view sibling = {.volume = volume, .state = state};
        kept_complete_round(&sibling, group);
        json_object_foreach_safe(nodes, next, node, copy)
        {
            if (!matches(&sibling, local_volume_node(v->volume), node))
                json_object_del(nodes, node);
        }
    }
    return nodes;
}

static bool has_member_on(const json_t *group, const char *node)
{
    const char *name;
    json_t *volume;
    json_object_foreach((json_t *)group, name, volume)
    {
        if (!strcmp(local_volume_node(volume), node))
            return true;
    }
    return false;
}

/* Whether the node has said that it could not take one of the volumes. */
static bool is_in_doubt(const json_t *group, const char *node)
{
    const char *name;
    json_t *volume;
    json_object_foreach((json_t *)group, name, volume)
    {
        json_auto_t *state = kept_state(volume);
        if (!local_volume_is_here(volume, node) &&
            (json_int_or(0, state, "lacking", node) || json_at(state, "failed", node)))
            return true;
    }
    return false;
}

/* A volume that has failed over is of an earlier moment than those that have stayed, so nothing moves while a
 * comparison can bring it back. */
const char *kept_group_node(const struct kept_view *v, const json_t *group, const json_t *pinned)
{
    size_t count;
    mem_auto const char **names = json_sorted_keys(group, &count);
    const json_t *best = NULL;
    int best_rank = -1;
    bool is_split = false;
    for (size_t i = 0; i < count; i++) {
        const json_t *volume = json_object_get(group, names[i]);
        json_auto_t *state = kept_state(volume);
        const char *holder = local_volume_node(volume), *left = json_str(state, "from", "node") ?: holder;
        const json_t *node = json_object_get(v->nodes, holder);
        bool is_ahead = strcmp(left, holder) != 0 && has_member_on(group, left);
        if (!json_object_get(v->live, holder) || kept_is_abandoned(volume, state) ||
            (is_ahead && json_at(state, "former", left)))
            return NULL;
        is_split |= strcmp(holder, local_volume_node(v->volume)) != 0;
        int rank = json_at(pinned, names[i]) ? 3 : is_in_doubt(group, holder) ? 0 : 1 + is_ahead;
        if (node && needs_replicas_met(node) && kept_suits(v, node) && rank > best_rank) {
            best = node;
            best_rank = rank;
        }
    }
    return is_split && best ? kube_name(best) : NULL;
}
