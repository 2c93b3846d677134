/* Where replicated volumes would go on, by the decisions of the nodes themselves. See capacity.h. */
#include "capacity.h"

#include "client/kube.h"
#include "codec/json.h"
#include "codec/json_texts.h"
#include "mirror/mirror_record.h"
#include "mirror/pairing_plan.h"
#include "object/storage.h"
#include "replication/kept_plan.h"
#include "volume/local/local_volume_plan.h"

#include <string.h>

/* The caller's. */
static json_t *pods_of(const struct snapshot *world, const json_t *volume)
{
    const json_t *claim = json_at(volume, "spec", "claimRef");
    json_t *pods = snapshot_list(world, "pods", json_str_or_empty(claim, "namespace"));
    for (size_t i = json_array_size(pods); i-- > 0;) {
        const json_t *pod = json_array_get(pods, i);
        if (kube_pod_terminal(pod) || !storage_pod_uses(pod, json_str_or_empty(claim, "name")))
            json_array_remove(pods, i);
    }
    return pods;
}

/* A volume of the manifest is where its pods are, and will have been copied. */
static void assume_copies(const struct snapshot *world, struct kept_view *v)
{
    struct local_keeping keeping = {0};
    local_volume_place(v->volume, json_str_or_empty(json_array_get(v->pods, 0), "spec", "nodeName"), "");
    local_volume_set_keeping(v->volume,
                             snapshot_get(world, "storageclasses", NULL, storage_class(v->volume)));
    local_volume_keeping(v->volume, &keeping, NULL);
    json_auto_t *keepers = kept_keepers(v);
    for (size_t i = 0; i < keeping.copies && i < json_array_size(keepers); i++)
        json_object_ensure(json_at(v->state, "on"), json_string_value(json_array_get(keepers, i)));
}

/* NULL: it stays. */
static const char *next_holder(const struct kept_view *v)
{
    json_auto_t *sources = kept_sources(v);
    const char *name;
    json_t *each;
    size_t i;
    json_array_foreach(v->pods, i, each)
    {
        if (!kube_deleting(each) && json_str(each, "spec", "nodeName") && forecast_stays(each))
            return NULL;
    }
    json_object_foreach(v->live, name, each)
    {
        if (json_array_size(sources) && kept_rank(v, name) == 0)
            return name;
    }
    return NULL;
}

/* NULL: none is in sync. A volume of the manifest will have one. */
static json_t *secondary_of(const struct kept_view *v)
{
    bool is_new = !*kube_uid(v->volume);
    const char *node = is_new ? json_str_or_empty(json_array_get(v->pods, 0), "spec", "nodeName") : "";
    json_auto_t *record = is_new ? mirror_record_first(v->volume, node, "") : mirror_record_of(v->volume);
    if (is_new) {
        local_volume_place(v->volume, node, "");
        pairing_update(&(struct pairing_view){.record = record, .nodes = v->nodes, .leader = record});
    }
    return is_new || json_bool_at(record, "inSync") ? json_incref(json_at(record, "secondary")) : NULL;
}

static void go_on(struct snapshot *world, const struct kept_view *v, const char *holder, const char *how)
{
    local_volume_place(v->volume, holder, "");
    snapshot_put(world, "persistentvolumes", v->volume);
    for (size_t i = 0; i < json_array_size(v->pods); i++) {
        json_auto_t *pod = json_deep_copy(json_array_get(v->pods, i));
        json_object_set_new(json_object_ensure(json_at(pod, "metadata"), "annotations"), FORECAST_FORCED,
                            json_sprintf("its volume goes on at %s, %s", holder, how));
        snapshot_put(world, "pods", pod);
    }
}

static void move_volume(struct snapshot *world, const json_t *stored, const json_t *lost)
{
    json_auto_t *volume = json_deep_copy(stored), *state = kept_state(stored), *pods = pods_of(world, stored);
    json_auto_t *ready = json_object();
    struct kept_view v = {.volume = volume, .state = state, .pods = pods, .nodes = ready, .live = ready};
    const char *key;
    json_t *node;
    json_object_foreach(json_at(world->objects, "nodes"), key, node)
    {
        if (!strcmp(kube_condition_status(node, "Ready"), "True"))
            json_object_set(ready, kube_name(node), node);
    }
    json_auto_t *secondary = storage_is_mirrored(volume) ? secondary_of(&v) : NULL;
    if (storage_is_kept(volume) && !*kube_uid(volume))
        assume_copies(world, &v);
    for (size_t i = 0; i < json_array_size(lost); i++)
        json_object_del(ready, json_string_value(json_array_get(lost, i)));
    if (!json_has_text(lost, local_volume_node(volume)))
        return;
    const char *holder = storage_is_kept(volume) ? next_holder(&v) : json_string_value(secondary);
    if (holder && json_at(ready, holder))
        go_on(world, &v, holder, secondary ? "where it is mirrored" : "from the last copy");
}

void capacity_move_kept(struct snapshot *world, const json_t *lost)
{
    json_auto_t *volumes = snapshot_list(world, "persistentvolumes", NULL);
    for (size_t i = 0; i < json_array_size(volumes); i++)
        if (storage_is_replicated(json_array_get(volumes, i)))
            move_volume(world, json_array_get(volumes, i), lost);
}
