/* See kept_rights_plan.h. */
#include "replication/kept_rights_plan.h"

#include "client/kube.h"
#include "codec/json.h"
#include "codec/json_shape.h"
#include "object/storage.h"
#include "replication/kept_group_plan.h"
#include "replication/mount_guard_plan.h"
#include "replication/retained_plan.h"
#include "volume/local/local_volume_plan.h"

#include <string.h>

#define STATE_MAX_KIB 64 /* of the 256 that all annotations may have */
#define NODES_MAX 1024
#define NODE_NAME_MAX 253
#define ID_MAX 96
#define NUMBER_MAX (INT64_C(1) << 53) /* the next primary counts on from there */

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

/* ---- the types and bounds of the state, which kept_plan.h describes ---- */

#define NODE_NAME                                     \
    {                                                 \
        .type = JSON_SHAPE_NAME, .max = NODE_NAME_MAX \
    }

static const struct json_shape copy_members[] = {
    {"id", JSON_SHAPE_NAME, .max = ID_MAX},
    {"number", JSON_SHAPE_COUNT, .max = NUMBER_MAX},
    {"time", .type = JSON_SHAPE_TIME},
    {"of", JSON_SHAPE_PATH, .max = PATH_MAX},
    {"bytes", JSON_SHAPE_COUNT, .max = INT64_MAX},
    {"storedBytes", JSON_SHAPE_COUNT, .max = INT64_MAX},
    {"run", JSON_SHAPE_NAME, .max = 32},
    {"serial", JSON_SHAPE_COUNT, .max = NUMBER_MAX},
    {0},
};
static const struct json_shape from_members[] = {
    {"node", JSON_SHAPE_NAME, .max = NODE_NAME_MAX},
    {"path", JSON_SHAPE_PATH, .max = PATH_MAX},
    {"id", JSON_SHAPE_NAME, .max = ID_MAX},
    {"source", JSON_SHAPE_NAME, .max = NODE_NAME_MAX},
    {"lost", .type = JSON_SHAPE_BOOL},
    {"abandoned", .type = JSON_SHAPE_TIME},
    {0},
};
static const struct json_shape stale_members[] = {
    {"node", JSON_SHAPE_NAME, .max = NODE_NAME_MAX},
    {"time", .type = JSON_SHAPE_TIME},
    {"path", JSON_SHAPE_PATH, .max = PATH_MAX},
    {0},
};
static const struct json_shape verdict_members[] = {
    {"node", JSON_SHAPE_NAME, .max = NODE_NAME_MAX},
    {"changedBytes", JSON_SHAPE_COUNT, .max = INT64_MAX},
    {"volumeChangedBytes", JSON_SHAPE_COUNT, .max = INT64_MAX},
    {"common", JSON_SHAPE_NAME, .max = ID_MAX},
    {0},
};

static const struct json_shape copies[] = {NODE_NAME, {.type = JSON_SHAPE_OBJECT, .inner = copy_members}};
static const struct json_shape former_paths[] = {NODE_NAME, {.type = JSON_SHAPE_PATH, .max = PATH_MAX}};
static const struct json_shape shortages[] = {NODE_NAME, {.type = JSON_SHAPE_COUNT, .max = INT64_MAX}};
static const struct json_shape failures[] = {NODE_NAME, {.type = JSON_SHAPE_BOOL}};
static const struct json_shape verdicts[] = {{.type = JSON_SHAPE_PATH, .max = PATH_MAX},
                                             {.type = JSON_SHAPE_OBJECT, .inner = verdict_members}};
static const struct json_shape round_members[] = {
    {"node", JSON_SHAPE_NAME, .max = NODE_NAME_MAX},
    {"on", JSON_SHAPE_MAP, 32, copies},
    {0},
};
static const struct json_shape volume_name = {.type = JSON_SHAPE_NAME, .max = NODE_NAME_MAX};
static const struct json_shape rounds[] = {{.type = JSON_SHAPE_NAME, .max = NODE_NAME_MAX},
                                           {.type = JSON_SHAPE_OBJECT, .inner = round_members}};
static const struct json_shape copy_id = {.type = JSON_SHAPE_NAME, .max = ID_MAX};
static const struct json_shape pod_constraints = {.type = JSON_SHAPE_OPAQUE, .max = 16384};

static const struct json_shape state_members[] = {
    {"on", JSON_SHAPE_MAP, 32, copies},
    {"last", JSON_SHAPE_NAME, .max = ID_MAX},
    {"from", JSON_SHAPE_OBJECT, .inner = from_members},
    {"had", JSON_SHAPE_LIST, 8, &copy_id},
    {"former", JSON_SHAPE_MAP, NODES_MAX, former_paths},
    {"stale", JSON_SHAPE_OBJECT, .inner = stale_members},
    {"displaced", JSON_SHAPE_MAP, 32, verdicts},
    {"placement", JSON_SHAPE_LIST, 8, &pod_constraints},
    {"siblings", JSON_SHAPE_LIST, KEPT_GROUP_MAX, &volume_name},
    {"gather", JSON_SHAPE_NAME, .max = NODE_NAME_MAX},
    {"round", JSON_SHAPE_MAP, KEPT_GROUP_MAX, rounds},
    {"lacking", JSON_SHAPE_MAP, NODES_MAX, shortages},
    {"failed", JSON_SHAPE_MAP, NODES_MAX, failures},
    {"number", JSON_SHAPE_COUNT, .max = NUMBER_MAX},
    {0},
};

static int check_shape(const json_t *volume, const json_t *old, struct err *err)
{
    static const struct json_shape shape = {.type = JSON_SHAPE_OBJECT, .inner = state_members};
    const char *text = kube_annotation(volume, STORAGE_COPIES);
    const char *old_text = kube_annotation(old, STORAGE_COPIES) ?: "";
    if (!text || !strcmp(text, old_text))
        return 0;
    json_auto_t *state = kept_state(volume), *before = kept_state(old);
    struct err why;
    if (!json_is_compact_text_of(text, state))
        return err_set(err, ERR_FORBIDDEN, "write anything but a state in compact JSON to " STORAGE_COPIES);
    if (strlen(text) > (size_t)STATE_MAX_KIB * 1024 && strlen(text) > strlen(old_text))
        return err_set(err, ERR_FORBIDDEN, "make " STORAGE_COPIES " larger than %d KiB", STATE_MAX_KIB);
    return json_shape_check(state, before, &shape, &why)
               ? err_set(err, ERR_FORBIDDEN, "write this value to " STORAGE_COPIES ": %s", why.message)
               : 0;
}

/* ---- whose entries it changes ---- */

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

/* It may report its disk space and that a takeover has failed, and withdraw its entries. Any change but of
 * "lacking" makes the primary's next write fail. Both states are changed. */
static bool changes_only_own_entries(json_t *state, json_t *before, const char *agent, bool may_take)
{
    int64_t number = json_int_or(0, state, "number");
    bool withdraws = json_at(before, "on", agent) && !json_at(state, "on", agent);
    if (number != json_int_or(0, before, "number") &&
        (!withdraws || number != kept_last_number(&(struct kept_view){.state = before})))
        return false;
    json_object_del(state, "number");
    json_object_del(before, "number");
    json_auto_t *own = take_entries(state, agent), *had = take_entries(before, agent);
    return json_equal(state, before) && is_subset(json_at(own, "on"), json_at(had, "on")) &&
           is_subset(json_at(own, "former"), json_at(had, "former")) &&
           is_subset(json_at(own, "displaced"), json_at(had, "displaced")) &&
           (may_take || is_subset(json_at(own, "failed"), json_at(had, "failed")));
}

static bool is_directory_of(const json_t *entry, const json_t *volume)
{
    return is_of(entry, local_volume_node(volume)) &&
           !strcmp(json_str_or_empty(entry, "path"), local_volume_path(volume));
}

/* The entries of its own name count only for volumes of which it is the primary. */
static bool has_foreign_round(const json_t *state, const json_t *before, const char *agent)
{
    const char *volume;
    json_t *entry;
    json_object_foreach(json_at(state, "round"), volume, entry)
    {
        if (!is_of(entry, agent) && !json_equal(entry, json_at(before, "round", volume)))
            return true;
    }
    return false;
}

/* The member in which a primary, or one that takes over, makes a statement about another node that it cannot
 * make; NULL: none. The state is changed. */
static const char *foreign_statement(json_t *state, const json_t *old, const char *agent)
{
    static const char *const maps[] = {"former", "lacking", "failed"};
    const char *holder = local_volume_node(old), *path = local_volume_path(old);
    json_auto_t *before = kept_state(old);
    json_t *from = json_at(state, "from"), *stale = json_at(state, "stale");
    if (from && !json_equal(from, json_at(before, "from")) && !is_directory_of(from, old))
        return "from";
    if (!is_of(stale, agent) && !is_subset(stale, json_at(before, "stale")))
        return "stale";
    if (has_foreign_round(state, before, agent))
        return "round";
    if (json_at(state, "gather") && !json_equal(json_at(state, "gather"), json_at(before, "gather")))
        return "gather";
    if (strcmp(holder, agent) != 0 && !strcmp(json_str_or_empty(state, "former", holder), path))
        json_object_del(json_at(state, "former"), holder);
    json_object_del(json_at(state, "lacking"), agent);
    json_object_del(json_at(state, "failed"), agent);
    for (size_t i = 0; i < sizeof(maps) / sizeof(*maps); i++)
        if (!is_subset(json_at(state, maps[i]), json_at(before, maps[i])))
            return maps[i];
    return NULL;
}

static int check_state(const json_t *volume, const json_t *old, const char *agent, bool decides,
                       bool may_take, struct err *err)
{
    json_auto_t *state = kept_state(volume), *before = kept_state(old);
    if (!decides)
        return changes_only_own_entries(state, before, agent, may_take)
                   ? 0
                   : err_set(err, ERR_FORBIDDEN, "modify the entries of other nodes in " STORAGE_COPIES);
    const char *member = foreign_statement(state, old, agent);
    return member
               ? err_set(err, ERR_FORBIDDEN, "name another node or path in \"%s\" of " STORAGE_COPIES, member)
               : 0;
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
    static const char *const names[] = {STORAGE_CONVERT, STORAGE_CONVERT_ERROR, LOCAL_COPY_ON_WRITE,
                                        STORAGE_IMAGE_FORMAT};
    if (!kube_annotation(old, STORAGE_CONVERT) || kube_annotation(volume, STORAGE_CONVERT))
        return;
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
        adopt(json_at(old, "metadata", "annotations"), json_at(volume, "metadata", "annotations"), names[i]);
}

void kept_begin_retention(json_t *old, const json_t *volume, const json_t *claim)
{
    json_auto_t *record = retained_record(volume), *marked = json_deep_copy(old);
    const char *reason = json_str_or_empty(record, "reason");
    if (!retained_is(volume) || !json_str(old, "spec", "claimRef", "uid") ||
        mount_guard_claim_is_intact(&(struct mount_guard_view){.recorded = old, .claim = claim}) ||
        (strcmp(reason, RETAINED_CLAIM_DELETED) != 0 && strcmp(reason, RETAINED_CLAIM_REBOUND) != 0))
        return;
    json_auto_t *why = json_pack("{ss ss sO* sO*}", "reason", reason, "node", local_volume_node(old), "time",
                                 json_at(record, "time"), "namespaceUID", json_at(record, "namespaceUID"));
    retained_mark(marked, why, kube_name(old));
    if (json_equal(json_at(marked, "metadata", "annotations", RETAINED_RECORD),
                   json_at(volume, "metadata", "annotations", RETAINED_RECORD)))
        json_object_update(old, marked);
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
    bool decides = holds || compares || local_volume_is_here(allowed, agent);
    return check_shape(volume, old, err) ?: check_state(volume, old, agent, decides, may_take, err);
}
