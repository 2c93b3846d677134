/* See kept_rights_plan.h. */
#include "replication/kept_rights_plan.h"

#include "client/kube.h"
#include "codec/json.h"
#include "object/storage.h"
#include "replication/kept_plan.h"
#include "replication/retained_plan.h"
#include "volume/local/local_volume_plan.h"

#include <string.h>

static bool is_of(const json_t *entry, const char *node)
{
    return !strcmp(json_str_or_empty(entry, "node"), node);
}

bool kept_is_managed(const json_t *volume)
{
    return storage_is_kept(volume) ||
           (retained_is(volume) && storage_is_built_in(kube_annotation(volume, STORAGE_MADE_BY)));
}

bool kept_involves(const json_t *volume, const char *node)
{
    json_auto_t *state = kept_state(volume);
    bool displaced = false;
    const char *path;
    json_t *verdict;
    json_object_foreach(json_at(state, "displaced"), path, verdict) displaced |= is_of(verdict, node);
    return displaced || local_volume_is_here(volume, node) || json_at(state, "on", node) ||
           json_at(state, "former", node) || is_of(json_at(state, "from"), node);
}

bool kept_awaits_comparison(const json_t *state, const char *agent)
{
    const char *path = json_str(state, "former", agent);
    return path && !json_at(state, "displaced", path);
}

/* ---- the state ---- */

/* Removes the agent's entries from a state, and returns them in a new object. */
static json_t *take_entries(json_t *state, const char *agent)
{
    static const char *const maps[] = {"on", "former", "lacking", "failed", "displaced"};
    json_t *own = json_object(), *entry;
    const char *key;
    void *next;
    for (size_t i = 0; i < sizeof(maps) / sizeof(*maps); i++) {
        json_t *map = json_object_get(state, maps[i]);
        json_object_foreach_safe(map, next, key, entry)
        {
            if (strcmp(maps[i], "displaced") ? strcmp(key, agent) != 0 : !is_of(entry, agent))
                continue;
            json_object_set(json_object_ensure(own, maps[i]), key, entry);
            json_object_del(map, key);
        }
        if (!json_object_size(map))
            json_object_del(state, maps[i]);
    }
    return own;
}

static bool is_subset(json_t *part, const json_t *whole)
{
    const char *key;
    json_t *value;
    json_object_foreach(part, key, value)
    {
        if (!json_equal(value, json_object_get(whole, key)))
            return false;
    }
    return true;
}

/* It may report its disk space and its failures, and withdraw its entries. Both states are changed. */
static bool changes_only_own_entries(json_t *state, json_t *before, const char *agent)
{
    int64_t number = json_int_or(0, state, "number");
    if (number != json_int_or(0, before, "number") &&
        number != kept_last_number(&(struct kept_view){.state = before}))
        return false;
    json_object_del(state, "number");
    json_object_del(before, "number");
    json_auto_t *own = take_entries(state, agent), *had = take_entries(before, agent);
    return json_equal(state, before) && is_subset(json_at(own, "on"), json_at(had, "on")) &&
           is_subset(json_at(own, "former"), json_at(had, "former")) &&
           is_subset(json_at(own, "displaced"), json_at(had, "displaced"));
}

static int check_state(const json_t *volume, const json_t *old, const char *agent, bool decides,
                       struct err *err)
{
    json_auto_t *state = kept_state(volume), *before = kept_state(old);
    if (!decides)
        return changes_only_own_entries(state, before, agent)
                   ? 0
                   : err_set(err, ERR_FORBIDDEN, "modify the entries of other nodes in " STORAGE_COPIES);
    json_t *former = json_at(state, "former");
    if (!local_volume_is_here(old, agent))
        json_object_del(former, local_volume_node(old));
    return is_subset(former, json_at(before, "former"))
               ? 0
               : err_set(err, ERR_FORBIDDEN, "add former primaries to " STORAGE_COPIES);
}

/* ---- the rest ---- */

/* Gives `to` what `from` has as a member, or lacks. */
static void adopt(json_t *to, const json_t *from, const char *member)
{
    if (json_object_get(from, member))
        json_object_set(to, member, json_object_get(from, member));
    else
        json_object_del(to, member);
}

/* A swap changes the figures of the record, which says whose data it is. */
static void adopt_swap(json_t *allowed, const json_t *volume)
{
    static const char *const figures[] = {"bytes", "changedBytes", "volumeChangedBytes", "swapped"};
    json_t *annotations = json_at(allowed, "metadata", "annotations");
    const json_t *wanted = json_at(volume, "metadata", "annotations");
    json_auto_t *record = retained_record(allowed), *changed = retained_record(volume);
    for (size_t i = 0; i < sizeof(figures) / sizeof(*figures); i++)
        adopt(record, changed, figures[i]);
    if (json_equal(record, changed))
        adopt(annotations, wanted, RETAINED_RECORD);
    if (!json_at(wanted, RETAINED_SWAP))
        adopt(annotations, wanted, RETAINED_SWAP);
    adopt(annotations, wanted, RETAINED_SWAP_ERROR);
}

void kept_end_conversion(json_t *old, const json_t *volume)
{
    static const char *const names[] = {STORAGE_CONVERT, STORAGE_CONVERT_ERROR, LOCAL_COPY_ON_WRITE};
    if (!kube_annotation(old, STORAGE_CONVERT) || kube_annotation(volume, STORAGE_CONVERT))
        return;
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
        adopt(json_at(old, "metadata", "annotations"), json_at(volume, "metadata", "annotations"), names[i]);
}

/* A path on another node could lead through a link in the volume to that host's files. So an agent points the
 * volume only to itself. */
int kept_check_update(const json_t *volume, const json_t *old, const char *agent, bool may_take,
                      struct err *err)
{
    json_auto_t *allowed = json_deep_copy(old), *before = kept_state(old);
    bool holds = local_volume_is_here(old, agent), compares = kept_awaits_comparison(before, agent);
    bool takes = (holds || may_take || compares) && local_volume_is_here(volume, agent) &&
                 local_volume_has_own_directory(volume);
    if (takes && strcmp(local_volume_path(volume), local_volume_path(old)) != 0)
        local_volume_place(allowed, agent, local_volume_path(volume));
    adopt(json_at(allowed, "metadata", "annotations"), json_at(volume, "metadata", "annotations"),
          STORAGE_COPIES);
    if (holds && retained_is(old))
        adopt_swap(allowed, volume);
    if (holds) {
        adopt(json_at(allowed, "metadata"), json_at(volume, "metadata"), "finalizers");
        adopt(json_at(allowed, "spec"), json_at(volume, "spec"), "capacity");
    }
    adopt(json_at(allowed, "metadata"), json_at(volume, "metadata"), "managedFields");
    adopt(json_at(allowed, "metadata"), json_at(volume, "metadata"), "resourceVersion");
    if (!json_equal(json_at(allowed, "spec"), json_at(volume, "spec")))
        return err_set(err, ERR_FORBIDDEN, "modify spec, except to take over a volume that needs a new node");
    if (!json_equal(json_at(allowed, "metadata"), json_at(volume, "metadata")))
        return err_set(err, ERR_FORBIDDEN, "modify metadata, except for the state of replication");
    return check_state(volume, old, agent, holds || compares || local_volume_is_here(allowed, agent), err);
}
