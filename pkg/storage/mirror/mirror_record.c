/* See mirror_record.h. */
#include "mirror/mirror_record.h"

#include "client/kube.h"
#include "codec/json.h"
#include "codec/json_shape.h"
#include "mirror/replica.h"
#include "object/storage.h"
#include "volume/cow/cow.h"
#include "volume/local/local_volume_plan.h"

#include <string.h>
#include <sys/param.h>

/* The id becomes a part of paths. */
static bool is_valid(const json_t *record)
{
    const char *id = json_str_or_empty(record, "id");
    return json_is_object(record) &&
           (!json_at(record, "id") ||
            (strlen(id) == COW_ID_LEN && !id[strspn(id, "abcdefghijklmnopqrstuvwxyz0123456789")]));
}

json_t *mirror_record_of(const json_t *volume)
{
    const char *text = kube_annotation(volume, STORAGE_MIRROR) ?: "";
    json_auto_t *record = json_parse(text, strlen(text), NULL);
    return is_valid(record) ? json_incref(record) : json_object();
}

void mirror_record_set(json_t *volume, const json_t *record)
{
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, record);
    json_set_str(json_at(volume, "metadata", "annotations"), STORAGE_MIRROR, buf_str(&text));
}

bool mirror_is_primary(const json_t *record, const char *node)
{
    return !strcmp(json_str_or_empty(record, "primary"), node);
}

bool mirror_is_member(const json_t *record, const char *node)
{
    return mirror_is_primary(record, node) || !strcmp(json_str_or_empty(record, "secondary"), node);
}

bool mirror_is_replaced(const json_t *record, const char *node)
{
    return !strcmp(json_str_or_empty(record, "replaced"), node);
}

const char *mirror_peer_of(const json_t *record, const char *node)
{
    return mirror_is_primary(record, node) ? json_str_or_empty(record, "secondary")
                                           : json_str_or_empty(record, "primary");
}

bool mirror_has_state(const json_t *record, const char *node, const char *state)
{
    return !strcmp(json_str_or_empty(record, "replicas", node, "state"), state);
}

bool mirror_primary_writes(const json_t *record)
{
    const char *primary = json_str_or_empty(record, "primary");
    return mirror_has_state(record, primary, MIRROR_ALONE) ||
           mirror_has_state(record, primary, MIRROR_RESYNCING) ||
           mirror_has_state(record, primary, MIRROR_REPLICATING);
}

bool mirror_is_verified(const json_t *record, const char *attachment)
{
    const char *node;
    json_t *entry;
    json_object_foreach(json_at(record, "replicas"), node, entry)
    {
        if (attachment && strstr(json_str_or_empty(entry, "verified"), attachment))
            return true;
    }
    return !attachment || !*attachment;
}

bool mirror_awaits_verification(const json_t *record)
{
    const char *primary = json_str_or_empty(record, "primary");
    return json_at(record, "replicas", primary, "attachment") &&
           !mirror_is_verified(record,
                               json_str(record, "replicas", mirror_peer_of(record, primary), "attachment"));
}

bool mirror_involves(const json_t *volume, const char *node)
{
    json_auto_t *record = storage_is_mirrored(volume) ? mirror_record_of(volume) : NULL;
    return record && (mirror_is_member(record, node) || local_volume_is_here(volume, node));
}

/* ---- changes ---- */

uint64_t mirror_image_size(const json_t *record)
{
    uint64_t reported =
        (uint64_t)json_int_or(0, record, "replicas", json_str_or_empty(record, "primary"), "size");
    return MAX(replica_size(storage_size(record)),
               MIN(reported, replica_size(json_int_or(0, record, "withdrawn"))));
}

json_t *mirror_record_first(const json_t *volume, const char *node, const char *id)
{
    return json_pack("{ss si ss sO*}", "id", id, "epoch", 1, "primary", node, "storage",
                     json_at(volume, "spec", "capacity", "storage"));
}

static void set_in_sync(json_t *record, bool in_sync)
{
    json_set_int(record, "epoch", json_int_or(0, record, "epoch") + 1);
    json_object_set_new(record, "inSync", json_boolean(in_sync));
    json_object_del(record, "target");
    json_object_del(record, "forced");
}

void mirror_record_set_secondary(json_t *record, const char *node)
{
    json_object_del(json_at(record, "replicas"), json_str_or_empty(record, "secondary"));
    json_object_del(record, "secondary");
    if (node)
        json_set_str(record, "secondary", node);
    if (node && mirror_is_replaced(record, node))
        json_object_del(record, "replaced");
    json_set_int(record, "pair", json_int_or(0, record, "pair") + 1);
    set_in_sync(record, false);
}

void mirror_record_switch(json_t *record, const char *time)
{
    json_auto_t *former = json_incref(json_at(record, "primary"));
    json_object_set(record, "primary", json_at(record, "secondary"));
    json_object_set(record, "secondary", former);
    json_object_set(record, "former", former);
    json_set_str(record, "time", time);
    set_in_sync(record, false);
}

bool mirror_may_return(const json_t *record)
{
    const char *secondary = json_str(record, "secondary");
    return secondary && !json_bool_at(record, "inSync") && !json_bool_at(record, "stale") &&
           !mirror_primary_writes(record) && !strcmp(json_str_or_empty(record, "former"), secondary) &&
           mirror_has_state(record, secondary, MIRROR_CONSISTENT);
}

bool mirror_record_apply(json_t *record, enum fencing_step change, const char *node, const char *time)
{
    bool by_primary = change != FENCING_PROPOSE_TAKEOVER && change != FENCING_PROPOSE_WITHDRAW;
    if (!mirror_is_member(record, node) || mirror_is_primary(record, node) != by_primary ||
        (!by_primary && !json_bool_at(record, "inSync")) ||
        (change == FENCING_PROPOSE_IN_SYNC && !json_at(record, "secondary")) ||
        (change == FENCING_PROPOSE_RETURN && !mirror_may_return(record)))
        return false;
    if (change == FENCING_PROPOSE_TAKEOVER || change == FENCING_PROPOSE_RETURN)
        mirror_record_switch(record, time);
    else
        set_in_sync(record, change == FENCING_PROPOSE_IN_SYNC);
    if (change == FENCING_PROPOSE_IN_SYNC) {
        json_object_set_new(record, "started", json_true());
        json_object_del(record, "stale");
        json_object_del(record, "refused");
        json_object_del(record, "replaced");
    }
    return true;
}

/* ---- the rights of agents ---- */

/* Of an agent's entry in "replicas". */
static const struct json_shape entry_members[] = {
    {"key", JSON_SHAPE_HEX, .max = 64},
    {"address", .type = JSON_SHAPE_IP},
    {"port", JSON_SHAPE_COUNT, .max = UINT16_MAX},
    {"token", JSON_SHAPE_NAME, .max = 32},
    {"state", JSON_SHAPE_NAME, .max = 32},
    {"problem", JSON_SHAPE_TEXT, .max = 512},
    {"unable", .type = JSON_SHAPE_BOOL},
    {"retained", JSON_SHAPE_TEXT, .max = 512},
    {"hung", .type = JSON_SHAPE_BOOL},
    {"busy", .type = JSON_SHAPE_BOOL},
    {"size", JSON_SHAPE_COUNT, .max = INT64_MAX},
    {"attachment", JSON_SHAPE_NAME, .max = 32},
    {"verified", JSON_SHAPE_TEXT, .max = 65},
    {"verifiedAt", JSON_SHAPE_COUNT, .max = INT64_MAX},
    {"unverifiedTakeover", JSON_SHAPE_NAME, .max = 32},
    {0},
};

static int check_values(const json_t *volume, const json_t *old, const char *agent, struct err *err)
{
    static const struct json_shape entry = {.type = JSON_SHAPE_OBJECT, .inner = entry_members};
    static const struct json_shape time = {.type = JSON_SHAPE_TIME};
    const char *text = kube_annotation(volume, STORAGE_MIRROR) ?: "";
    json_auto_t *record = mirror_record_of(volume), *before = mirror_record_of(old);
    struct err why;
    if (strcmp(text, kube_annotation(old, STORAGE_MIRROR) ?: "") != 0 &&
        !json_is_compact_text_of(text, record))
        return err_set(err, ERR_FORBIDDEN, "write anything but a record in compact JSON to " STORAGE_MIRROR);
    if (json_shape_check(json_at(record, "replicas", agent), json_at(before, "replicas", agent), &entry,
                         &why))
        return err_set(err, ERR_FORBIDDEN, "write this entry to " STORAGE_MIRROR ": %s", why.message);
    if (json_shape_check(json_at(record, "time"), json_at(before, "time"), &time, &why))
        return err_set(err, ERR_FORBIDDEN, "write this time to " STORAGE_MIRROR ": %s", why.message);
    return 0;
}

/* Gives `to` what `from` has as a member, or lacks. */
static void adopt(json_t *to, const json_t *from, const char *member)
{
    if (json_object_get(from, member))
        json_object_set(to, member, json_object_get(from, member));
    else
        json_object_del(to, member);
}

/* Takes the record that the change would give. */
static bool is_result(const json_t *record, json_t *expected, const char *agent)
{
    json_auto_t *owned = expected;
    if (json_at(record, "replicas", agent))
        adopt(json_object_ensure(owned, "replicas"), json_at(record, "replicas"), agent);
    return json_equal(record, owned);
}

static bool is_allowed(const json_t *record, const json_t *old, const char *agent)
{
    json_auto_t *before = mirror_record_of(old);
    if (is_result(record, json_deep_copy(before), agent))
        return true;
    for (enum fencing_step change = FENCING_PROPOSE_ALONE; change <= FENCING_PROPOSE_WITHDRAW; change++) {
        json_auto_t *after = json_deep_copy(before);
        if (mirror_record_apply(after, change, agent, json_str_or_empty(record, "time")) &&
            is_result(record, json_incref(after), agent))
            return true;
    }
    return local_volume_is_here(old, agent) && !json_bool_at(before, "inSync") &&
           (!json_at(before, "id") || mirror_is_primary(before, agent)) &&
           is_result(record, mirror_record_first(old, agent, json_str_or_empty(record, "id")), agent);
}

/* The servers set "storage" from the claim, and never below the capacity. The secondary allocates that. */
static bool has_grown_as_ordered(const json_t *volume, const json_t *record)
{
    return storage_size(json_at(volume, "spec", "capacity")) == storage_size(record);
}

int mirror_check_update(const json_t *volume, const json_t *old, const char *agent, struct err *err)
{
    json_auto_t *record = mirror_record_of(volume), *allowed = json_deep_copy(old);
    if (!mirror_involves(old, agent) || !is_allowed(record, old, agent))
        return err_set(err, ERR_FORBIDDEN, "make this change of " STORAGE_MIRROR);
    if (check_values(volume, old, agent, err))
        return err->code;
    json_t *metadata = json_at(allowed, "metadata");
    adopt(json_at(metadata, "annotations"), json_at(volume, "metadata", "annotations"), STORAGE_MIRROR);
    adopt(metadata, json_at(volume, "metadata"), "managedFields");
    adopt(metadata, json_at(volume, "metadata"), "resourceVersion");
    if (local_volume_is_here(old, agent))
        adopt(metadata, json_at(volume, "metadata"), "finalizers");
    if (mirror_is_primary(record, agent) && local_volume_has_own_directory(volume)) {
        local_volume_place(allowed, agent, local_volume_path(volume));
        if (has_grown_as_ordered(volume, record))
            adopt(json_at(allowed, "spec"), json_at(volume, "spec"), "capacity");
    }
    if (!json_equal(json_at(allowed, "spec"), json_at(volume, "spec")))
        return err_set(err, ERR_FORBIDDEN, "modify spec, except as the primary of a mirrored volume");
    return json_equal(metadata, json_at(volume, "metadata"))
               ? 0
               : err_set(err, ERR_FORBIDDEN, "modify metadata, except for " STORAGE_MIRROR);
}
