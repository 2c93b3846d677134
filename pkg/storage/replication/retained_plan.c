/* See retained_plan.h. */
#include "replication/retained_plan.h"

#include "base/fingerprint.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "blob/blob.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/storage.h"
#include "volume/local/local_volume_plan.h"

#define POLICY "persistentVolumeReclaimPolicy"
#define INFIX "-left-"
#define STEM_MAX 230
#define SUFFIX_DIGITS 6

bool retained_is(const json_t *volume)
{
    return kube_label(volume, STORAGE_RETAINED);
}

json_t *retained_record(const json_t *volume)
{
    const char *text = kube_annotation(volume, RETAINED_RECORD) ?: "";
    json_auto_t *record = json_parse_without_nul(text, strlen(text), NULL);
    if (json_str(record, "claim"))
        return json_incref(record);
    const char *claim = json_str_or_empty(volume, "spec", "claimRef", "name");
    size_t len = strlen(claim), ending = strlen(INFIX) + SUFFIX_DIGITS;
    if (len > ending && !strncmp(claim + len - ending, INFIX, strlen(INFIX)))
        len -= ending;
    return json_pack("{ss ss% ss ss ss}", "reason", RETAINED_SET_ASIDE, "claim", claim, len, "node",
                     local_volume_node(volume), "time",
                     json_str_or_empty(volume, "metadata", "creationTimestamp"), "reclaimPolicy",
                     json_str_or_empty(volume, "spec", POLICY));
}

void retained_set_record(json_t *volume, const json_t *record)
{
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, record);
    json_set_str(json_object_ensure(json_object_get(volume, "metadata"), "annotations"), RETAINED_RECORD,
                 buf_str(&text));
}

void retained_mark(json_t *volume, const json_t *record, const char *former)
{
    json_t *spec = json_object_get(volume, "spec");
    json_auto_t *before = retained_is(volume) ? retained_record(volume) : NULL;
    json_auto_t *whole = json_pack("{ss ss ss}", "claim",
                                   json_str(before, "claim") ?: json_str_or_empty(spec, "claimRef", "name"),
                                   "claimUID", json_str_or_empty(spec, "claimRef", "uid"), "reclaimPolicy",
                                   json_str(before, "reclaimPolicy") ?: json_str_or_empty(spec, POLICY));
    char value[64]; /* as long as that of a label may be, and with an ending that it may have */
    snprintf(value, sizeof(value), "%.63s", former);
    for (size_t len = strlen(value); len && strchr("-.", value[len - 1]); len--)
        value[len - 1] = '\0';
    json_object_update(whole, (json_t *)record);
    retained_set_record(volume, whole);
    json_set_str(json_object_ensure(json_object_get(volume, "metadata"), "labels"), STORAGE_RETAINED, value);
    json_set_str(spec, POLICY, "Retain");
}

void retained_unmark(json_t *volume)
{
    json_auto_t *record = retained_record(volume);
    json_t *annotations = json_at(volume, "metadata", "annotations");
    json_set_str(json_object_get(volume, "spec"), POLICY, json_str(record, "reclaimPolicy") ?: "Delete");
    json_object_del(json_at(volume, "metadata", "labels"), STORAGE_RETAINED);
    json_object_del(annotations, RETAINED_RECORD);
    json_object_del(annotations, RETAINED_SWAP);
    json_object_del(annotations, RETAINED_SWAP_ERROR);
}

void retained_give_back(json_t *volume, const json_t *claim)
{
    retained_unmark(volume);
    json_object_del(json_at(volume, "metadata", "annotations"), STORAGE_GIVEN_UP);
    json_object_set_new(json_object_get(volume, "spec"), "claimRef", retained_claim_ref(claim));
}

/* The name follows from the directory, so that it can be done again after a crash. */
json_t *retained_replica(const char *path, const json_t *note, const json_t *record)
{
    const char *node = json_str_or_empty(record, "node");
    mem_auto char *both = mem_printf("%s %s", node, path);
    struct blob hash = blob_of(both, strlen(both));
    mem_auto char *name = mem_printf("left-%.32s", hash.digest);
    mem_auto char *moved = mem_printf("%.*s/%s_0", (int)(strrchr(path, '/') - path), path, name);
    json_t *spec =
        json_pack("{sO* sO* sO* ss}", "accessModes", json_at(note, "spec", "accessModes"), "capacity",
                  json_at(note, "spec", "capacity"), "claimRef", json_at(note, "spec", "claimRef"), POLICY,
                  json_str(note, "reclaimPolicy") ?: "Delete");
    json_t *volume =
        json_pack("{s{ss s{ss} s[s]} so}", "metadata", "name", name, "annotations", STORAGE_MADE_BY,
                  STORAGE_LOCAL, "finalizers", STORAGE_DATA_FINALIZER, "spec", spec);
    local_volume_place(volume, node, moved);
    json_auto_t *whole = json_pack("{ss*}", "volumeCreated", json_str(note, "created"));
    json_object_update(whole, (json_t *)record);
    retained_mark(volume, whole, json_str_or_empty(note, "volume"));
    return volume;
}

/* ---- its claim ---- */

bool retained_has_claim(const json_t *volume)
{
    json_auto_t *record = retained_record(volume);
    const char *uid = json_str_or_empty(volume, "spec", "claimRef", "uid");
    return *uid && strcmp(uid, json_str_or_empty(record, "claimUID")) != 0;
}

bool retained_is_given_up(const json_t *volume)
{
    return retained_has_claim(volume) && !strcmp(json_str_or_empty(volume, "status", "phase"), "Released") &&
           !strcmp(kube_annotation(volume, STORAGE_GIVEN_UP) ?: "",
                   json_str_or_empty(volume, "spec", "claimRef", "uid"));
}

bool retained_may_claim(const json_t *volume, const json_t *namespace)
{
    json_auto_t *record = retained_record(volume);
    const char *uid = json_str(record, "namespaceUID");
    const char *existed = json_str(record, "volumeCreated") ?: json_str(record, "time");
    if (!namespace || kube_deleting(namespace))
        return false;
    return uid ? !strcmp(uid, kube_uid(namespace)) : kube_created(namespace) <= kube_time(existed);
}

/* A hyphen may not follow a dot. */
char *retained_name_beside(const char *claim, const char *infix, const char *volume)
{
    char digits[FINGERPRINT_MAX];
    size_t len = strnlen(claim, STEM_MAX);
    fingerprint(digits, volume, strlen(volume));
    len -= len && claim[len - 1] == '.';
    return mem_printf("%.*s%s%.*s", (int)len, claim, infix, SUFFIX_DIGITS, digits);
}

static json_t *own_claim_name(const json_t *volume)
{
    json_auto_t *record = retained_record(volume);
    mem_auto char *name = retained_name_beside(json_str_or_empty(record, "claim"), INFIX, kube_name(volume));
    return json_string(name);
}

json_t *retained_claim(const json_t *volume, const char *name)
{
    const json_t *spec = json_object_get(volume, "spec");
    return json_pack("{ss ss s{so ss s{ss*}} s{sO* s{sO*} sO* ss ss}}", "apiVersion", "v1", "kind",
                     "PersistentVolumeClaim", "metadata", "name",
                     name ? json_string(name) : own_claim_name(volume), "namespace",
                     json_str_or_empty(spec, "claimRef", "namespace"), "labels", STORAGE_RETAINED,
                     name ? NULL : kube_label(volume, STORAGE_RETAINED), "spec", "accessModes",
                     json_at(spec, "accessModes"), "resources", "requests", json_at(spec, "capacity"),
                     "volumeMode", json_at(spec, "volumeMode"), "storageClassName", storage_class(volume),
                     "volumeName", kube_name(volume));
}

json_t *retained_claim_ref(const json_t *claim)
{
    return json_pack("{ss ss ss ss ss}", "kind", "PersistentVolumeClaim", "apiVersion", "v1", "namespace",
                     kube_namespace(claim), "name", kube_name(claim), "uid", kube_uid(claim));
}

/* ---- its Conflict ---- */

const char *retained_explanation(const json_t *record)
{
    static const char *const texts[][2] = {
        {RETAINED_DIVERGED, "The volume was written on two nodes that could not reach each other, and the "
                            "other replica became the volume"},
        {RETAINED_STALE, "The directory was older than the volume's copies, and was replaced"},
        {RETAINED_CLAIM_DELETED,
         "The claim was deleted on another side of a partition while this volume was in use"},
        {RETAINED_CLAIM_REBOUND,
         "After a partition, the claim is bound to a different volume than this one, which was in use"},
    };
    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++)
        if (!strcmp(json_str_or_empty(record, "reason"), texts[i][0]))
            return texts[i][1];
    return "The volume continued without this data";
}

char *retained_conflict_name(const json_t *volume)
{
    return mem_printf(STORAGE_CONFLICT_PREFIX "%s", kube_uid(volume));
}

json_t *retained_conflict(const json_t *volume, const char *namespace)
{
    json_auto_t *record = retained_record(volume);
    mem_auto char *name = retained_conflict_name(volume);
    const char *claim_namespace = json_str_or_empty(volume, "spec", "claimRef", "namespace");
    char time[TIMEFMT_MAX];
    timefmt_micro(time, kube_time(json_str(record, "time")));
    json_t *reason = json_sprintf("%s. The data is retained in the PersistentVolume %s until you decide: see "
                                  "`katena volume list`, then `diff`, `swap` or `discard`",
                                  retained_explanation(record), kube_name(volume));
    return json_pack("{ss ss s{ss ss s[{ss ss ss ss}]} s{ss ss ss ss ss*} ss so ss ss ss so}", "apiVersion",
                     "katena.io/v1alpha1", "kind", "Conflict", "metadata", "name", name, "namespace",
                     namespace, "ownerReferences", "apiVersion", "v1", "kind", "PersistentVolume", "name",
                     kube_name(volume), "uid", kube_uid(volume), "object", "apiVersion", "v1", "kind",
                     "PersistentVolumeClaim", "namespace", claim_namespace, "name",
                     json_str_or_empty(record, "claim"), "uid", json_str(record, "claimUID"), "transaction",
                     "", "user", json_sprintf("system:node:%s", json_str_or_empty(record, "node")), "verb",
                     "write", "time", time, "outcome", "Lost", "reason", reason);
}

int retained_check_movable(const json_t *volume, struct err *err)
{
    if (!local_volume_is_here(volume, local_volume_node(volume)) || !local_volume_has_own_directory(volume))
        return err_set(err, ERR_INVALID, "%s is not a local volume of katena", kube_name(volume));
    if (kube_annotation(volume, STORAGE_LIMITED_BY))
        return err_set(err, ERR_INVALID, "%s has a size limit, which is tied to its directory",
                       kube_name(volume));
    return 0;
}
