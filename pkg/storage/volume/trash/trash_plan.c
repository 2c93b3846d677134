/* See trash_plan.h. */
#include "volume/trash/trash_plan.h"

#include "base/mem.h"
#include "base/retention.h"
#include "base/timefmt.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/storage.h"
#include "object/storage_rebind.h"
#include "object/storage_trash.h"
#include "volume/local/local_volume_plan.h"

#include <string.h>
#include <sys/param.h>

static bool opts_out(const json_t *object)
{
    return !strcmp(kube_annotation(object, TRASH_ANNOTATION) ?: "", "false");
}

int64_t trash_retention_us(const json_t *volume, const json_t *class, const json_t *settings)
{
    const char *retention = kube_annotation(settings, TRASH_RETENTION);
    int64_t us;
    if (opts_out(volume) || opts_out(class) || kube_label(volume, STORAGE_RETAINED))
        return 0;
    return retention && retention_parse(retention, &us) ? us : 0;
}

/* Only the wall clock knows how long a host was off. If it is behind, the entry is still as old as this boot.
 */
int64_t trash_remaining_us(const struct trash_entry *entry, const struct trash_time *now)
{
    const struct trash_time *then = &entry->deleted;
    if (!strcmp(then->boot, now->boot) && now->uptime_us >= then->uptime_us)
        return MAX(entry->retention_us - (now->uptime_us - then->uptime_us), 0);
    int64_t age_us = MAX(now->wall_us - then->wall_us, now->uptime_us);
    int64_t grace_us = MAX(TRASH_BOOT_GRACE_US - now->uptime_us, 0);
    return MAX(entry->retention_us - age_us, grace_us);
}

/* ---- volumes ---- */

static const char *claim_field(const json_t *volume, const char *name)
{
    return json_str_or_empty(volume, "spec", "claimRef", name);
}

struct trash_entry *trash_surplus_entry(struct trash_entry *const *entries, size_t count)
{
    json_auto_t *counts = json_object();
    struct trash_entry *surplus = NULL;
    json_int_t most = 0;
    for (size_t i = count; i-- > 0;) {
        const char *namespace = claim_field(entries[i]->volume, "namespace");
        json_int_t seen = json_integer_value(json_object_get(counts, namespace)) + 1;
        json_object_set_new(counts, namespace, json_integer(seen));
        if (seen >= most) {
            most = seen;
            surplus = entries[i];
        }
    }
    return surplus;
}

static const char *first_uid(const json_t *volume)
{
    return kube_annotation(volume, TRASH_RESTORED_FROM) ?: kube_uid(volume);
}

/* The copies of a replicated volume are deleted with it, and are made again after a restore. */
json_t *trash_volume_record(const json_t *volume)
{
    json_auto_t *parts =
        json_pack("{s{ss sO* sO*} sO}", "metadata", "name", kube_name(volume), "labels",
                  json_at(volume, "metadata", "labels"), "annotations",
                  json_at(volume, "metadata", "annotations"), "spec", json_at(volume, "spec"));
    json_t *record = json_deep_copy(parts);
    json_t *annotations = json_object_ensure(json_object_get(record, "metadata"), "annotations");
    json_object_del(annotations, STORAGE_COPIES);
    json_object_del(annotations, STORAGE_MIRROR);
    json_object_del(annotations, STORAGE_SHARE);
    json_object_del(annotations, STORAGE_GIVEN_UP);
    json_set_str(annotations, TRASH_RESTORED_FROM, first_uid(volume));
    return record;
}

bool trash_same_data(const json_t *volume, const json_t *other)
{
    return !strcmp(kube_name(volume), kube_name(other)) && !strcmp(first_uid(volume), first_uid(other)) &&
           !strcmp(claim_field(volume, "namespace"), claim_field(other, "namespace"));
}

/* relative: to the directory that contains the volume's own. */
static json_t *with_path(const json_t *volume, const char *relative)
{
    const char *old = local_volume_path(volume);
    mem_auto char *path = mem_printf("%.*s/%s", (int)(strrchr(old, '/') - old), old, relative);
    json_t *moved = json_deep_copy(volume);
    json_set_str(json_at(moved, "spec", "local") ?: json_at(moved, "spec", "hostPath"), "path", path);
    return moved;
}

json_t *trash_stored_volume(const struct trash_entry *entry)
{
    mem_auto char *relative =
        mem_printf(".trash/%s%s", entry->id, strrchr(local_volume_path(entry->volume), '/'));
    return with_path(entry->volume, relative);
}

/* Requests for the old volume are void, and an agent may not create a volume with their annotations. */
json_t *trash_restored_volume(const struct trash_entry *entry, const json_t *claim)
{
    static const char *const requests[] = {STORAGE_CONVERT, STORAGE_CONVERT_ERROR, REBIND_RECORD,
                                           REBIND_ERROR, REBIND_CONVERTED_FROM};
    const json_t *old = entry->volume;
    mem_auto char *whole = mem_printf("%s_%s_%s_%s", kube_name(old), entry->id, claim_field(old, "namespace"),
                                      claim_field(old, "name"));
    mem_auto char *name = mem_printf("%.*s", LOCAL_DIRECTORY_NAME_MAX, whole);
    json_t *volume = with_path(old, name);
    json_t *host_path = json_at(volume, "spec", "hostPath");
    for (size_t i = 0; i < sizeof(requests) / sizeof(*requests); i++)
        json_object_del(json_at(volume, "metadata", "annotations"), requests[i]);
    if (host_path) /* a pod must wait for the data, not create an empty directory */
        json_set_str(host_path, "type", "Directory");
    json_object_set_new(json_object_get(volume, "metadata"), "finalizers",
                        json_pack("[s]", STORAGE_DATA_FINALIZER));
    json_object_set_new(json_object_get(volume, "spec"), "claimRef", local_volume_claim_ref(claim));
    return volume;
}

/* ---- listing ---- */

static bool is_wanted(const char *wanted, const char *value)
{
    return !wanted || !strcmp(wanted, value);
}

bool trash_matches(const struct trash_entry *entry, const json_t *filter)
{
    return is_wanted(json_str(filter, "namespace"), claim_field(entry->volume, "namespace")) &&
           is_wanted(json_str(filter, "claim"), claim_field(entry->volume, "name")) &&
           is_wanted(json_str(filter, "volume"), kube_name(entry->volume));
}

json_t *trash_describe(const struct trash_entry *entry, const struct trash_time *now)
{
    const json_t *volume = entry->volume;
    json_auto_t *stored = trash_stored_volume(entry);
    char deleted[TIMEFMT_MAX], expires[TIMEFMT_MAX];
    timefmt_seconds(deleted, entry->deleted.wall_us / 1000000);
    timefmt_seconds(expires, (now->wall_us + trash_remaining_us(entry, now)) / 1000000);
    return json_pack(
        "{ss ss ss ss ss sI ss ss ss ss ss sO* sO* so*}", "namespace", claim_field(volume, "namespace"),
        "claim", claim_field(volume, "name"), "volume", kube_name(volume), "class", storage_class(volume),
        "node", local_volume_node(volume), "bytes", (json_int_t)entry->bytes, "deleted", deleted, "expires",
        expires, "path", local_volume_path(stored), "uid", first_uid(volume), "provisioner",
        storage_provisioner_for(volume), "capacity", json_at(volume, "spec", "capacity", "storage"),
        "accessModes", json_at(volume, "spec", "accessModes"), "purging",
        entry->state == TRASH_PURGING ? json_true() : NULL);
}
