/* See storage.h. */
#include "object/storage.h"

#include "base/buf.h"
#include "base/mem.h"
#include "codec/json.h"
#include "object/quantity.h"
#include "object/selector/selector.h"
#include "object/volume_snapshot.h"

#include <string.h>

/* The older form of storageClassName, of the default class and of mountOptions. */
#define BETA_CLASS "volume.beta.kubernetes.io/storage-class"
#define BETA_DEFAULT_CLASS "storageclass.beta.kubernetes.io/is-default-class"
#define BETA_MOUNT_OPTIONS "volume.beta.kubernetes.io/mount-options"

const char *storage_class(const json_t *object)
{
    const char *beta = json_str(object, "metadata", "annotations", BETA_CLASS);
    return beta ? beta : json_str_or_empty(object, "spec", "storageClassName");
}

bool storage_names_class(const json_t *claim)
{
    return json_at(claim, "metadata", "annotations", BETA_CLASS) ||
           json_at(claim, "spec", "storageClassName");
}

char *storage_mount_path(const json_t *mount)
{
    mem_auto char *text = mem_strdup(json_str_or_empty(mount, "mountPath"));
    struct buf path = BUF_INIT;
    for (char *rest = text, *element; (element = strsep(&rest, "/"));)
        if (*element && strcmp(element, ".") != 0)
            buf_printf(&path, "/%s", element);
    return path.len ? buf_steal(&path) : mem_strdup("/");
}

json_t *storage_mount_options(const json_t *volume)
{
    mem_auto char *beta = mem_strdup(json_str(volume, "metadata", "annotations", BETA_MOUNT_OPTIONS));
    if (!beta)
        return json_copy(json_at(volume, "spec", "mountOptions")) ?: json_array();
    json_t *options = json_array();
    for (char *rest = beta, *option; (option = strsep(&rest, ", "));)
        if (*option)
            json_array_append_new(options, json_string(option));
    return options;
}

bool storage_is_built_in(const char *provisioner)
{
    return provisioner && (!strcmp(provisioner, STORAGE_LOCAL) || storage_replicates(provisioner));
}

bool storage_awaits_decision(const json_t *volume)
{
    bool discarded = json_at(volume, "metadata", "deletionTimestamp") &&
                     !strcmp(json_str_or_empty(volume, "spec", "persistentVolumeReclaimPolicy"), "Delete");
    return json_at(volume, "metadata", "labels", STORAGE_RETAINED) && !discarded;
}

bool storage_replicates(const char *provisioner)
{
    return !strcmp(provisioner, STORAGE_KEPT) || !strcmp(provisioner, STORAGE_MIRRORED);
}

bool storage_has_ext4(const json_t *volume)
{
    return !strcmp(json_str_or_empty(volume, "metadata", "annotations", STORAGE_IMAGE_FORMAT), STORAGE_EXT4);
}

bool storage_is_mirrored(const json_t *volume)
{
    return !strcmp(json_str_or_empty(volume, "metadata", "annotations", STORAGE_MADE_BY), STORAGE_MIRRORED);
}

bool storage_is_replicated(const json_t *volume)
{
    return storage_replicates(json_str_or_empty(volume, "metadata", "annotations", STORAGE_MADE_BY));
}

bool storage_is_for_many(const json_t *object)
{
    const json_t *modes = json_at(object, "spec", "accessModes");
    for (size_t i = 0; i < json_array_size(modes); i++)
        if (strstr(json_or_empty_(json_array_get(modes, i)), "Many"))
            return true;
    return false;
}

/* A static volume that was restored from a backup may have such a mode, and stays on its node. */
bool storage_is_shared(const json_t *volume)
{
    return json_at(volume, "metadata", "annotations", STORAGE_SHARED) && storage_is_for_many(volume) &&
           storage_is_built_in(json_str(volume, "metadata", "annotations", STORAGE_MADE_BY));
}

json_t *storage_share_of(const json_t *volume)
{
    const char *text = json_str(volume, "metadata", "annotations", STORAGE_SHARE);
    return text ? json_parse(text, strlen(text), NULL) : NULL;
}

const char *storage_provisioner_for(const json_t *volume)
{
    return storage_is_kept(volume)       ? STORAGE_KEPT
           : storage_is_mirrored(volume) ? STORAGE_MIRRORED
                                         : STORAGE_LOCAL;
}

bool storage_cannot_fail_over(const json_t *condition)
{
    const char *reason = json_str_or_empty(condition, "reason");
    return !strcmp(reason, "NoSpace") || !strcmp(reason, "NoEligibleNode");
}

bool storage_names_own_volume(const json_t *claim)
{
    const json_t *annotations = json_at(claim, "metadata", "annotations");
    return json_at(annotations, STORAGE_BOUND) && !json_at(annotations, STORAGE_CHOSEN);
}

bool storage_is_kept(const json_t *volume)
{
    return !strcmp(json_str_or_empty(volume, "metadata", "annotations", STORAGE_MADE_BY), STORAGE_KEPT);
}

enum storage_source storage_source_of(const json_t *claim)
{
    static const struct {
        const char *group, *kind;
    } known[] = {[STORAGE_FROM_CLAIM_SNAPSHOT] = {STORAGE_SNAPSHOT_GROUP, "ClaimSnapshot"},
                 [STORAGE_FROM_CLAIM] = {"", "PersistentVolumeClaim"},
                 [STORAGE_FROM_VOLUME_SNAPSHOT] = {VOLUME_SNAPSHOT_GROUP, "VolumeSnapshot"}};
    const json_t *source = json_at(claim, "spec", "dataSourceRef");
    if (json_str(source, "namespace") || !*json_str_or_empty(source, "name"))
        return STORAGE_FROM_NONE;
    for (size_t i = STORAGE_FROM_CLAIM_SNAPSHOT; i < sizeof(known) / sizeof(*known); i++)
        if (!strcmp(json_str_or_empty(source, "apiGroup"), known[i].group) &&
            !strcmp(json_str_or_empty(source, "kind"), known[i].kind))
            return (enum storage_source)i;
    return STORAGE_FROM_NONE;
}

const char *storage_snapshot_of(const json_t *claim)
{
    enum storage_source source = storage_source_of(claim);
    if (source == STORAGE_FROM_CLAIM_SNAPSHOT)
        return json_str(claim, "spec", "dataSourceRef", "name");
    return source ? json_str(claim, "metadata", "annotations", STORAGE_SOURCE_SNAPSHOT) : NULL;
}

bool storage_is_default(const json_t *class)
{
    const json_t *annotations = json_at(class, "metadata", "annotations");
    return !strcmp(json_str_or_empty(annotations, STORAGE_DEFAULT_CLASS), "true") ||
           !strcmp(json_str_or_empty(annotations, BETA_DEFAULT_CLASS), "true");
}

/* Times are texts of one form. Of equally old ones the first by name counts. */
static bool is_preferred(const json_t *class, const json_t *other)
{
    int age = strcmp(json_str_or_empty(class, "metadata", "creationTimestamp"),
                     json_str_or_empty(other, "metadata", "creationTimestamp"));
    return age ? age > 0
               : strcmp(json_str_or_empty(class, "metadata", "name"),
                        json_str_or_empty(other, "metadata", "name")) < 0;
}

const json_t *storage_default_class(const json_t *classes)
{
    const json_t *found = NULL;
    size_t i;
    json_t *class;
    json_array_foreach(classes, i, class)
    {
        if (storage_is_default(class) && (!found || is_preferred(class, found)))
            found = class;
    }
    return found;
}

bool storage_waits(const json_t *class)
{
    return !strcmp(json_str_or_empty(class, "volumeBindingMode"), "WaitForFirstConsumer");
}

char *storage_pod_claim(const json_t *pod, const json_t *volume, bool *own)
{
    const char *name = json_str(volume, "persistentVolumeClaim", "claimName");
    *own = json_object_get(volume, "ephemeral") != NULL;
    if (*own)
        return mem_printf("%s-%s", json_str_or_empty(pod, "metadata", "name"),
                          json_str_or_empty(volume, "name"));
    return mem_strdup(name);
}

bool storage_pod_uses(const json_t *pod, const char *claim)
{
    size_t i;
    json_t *volume;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, volume)
    {
        bool own;
        mem_auto char *name = storage_pod_claim(pod, volume, &own);
        if (name && !strcmp(name, claim))
            return true;
    }
    return false;
}

void storage_mount_claims(json_t *spec, json_t *claims)
{
    if (!json_object_size(claims))
        return;
    json_t *volumes = json_array(), *item;
    size_t i;
    json_array_foreach(json_object_get(spec, "volumes"), i, item)
    {
        if (!json_object_get(claims, json_str_or_empty(item, "name")))
            json_array_append(volumes, item);
    }
    const char *name;
    json_object_foreach(claims, name, item)
    {
        json_array_append_new(
            volumes, json_pack("{ss s{sO}}", "name", name, "persistentVolumeClaim", "claimName", item));
    }
    json_object_set_new(spec, "volumes", volumes);
}

int64_t storage_size(const json_t *resources)
{
    int64_t size = 0;
    return quantity_value(json_str_or_empty(resources, "storage"), &size) ? size : 0;
}

/* ---- which volume a claim may have ---- */

static int64_t wanted_size(const json_t *claim)
{
    return storage_size(json_at(claim, "spec", "resources", "requests"));
}

static int64_t volume_size(const json_t *volume)
{
    return storage_size(json_at(volume, "spec", "capacity"));
}

static const char *volume_mode(const json_t *object)
{
    const char *mode = json_str_or_empty(object, "spec", "volumeMode");
    return *mode ? mode : "Filesystem";
}

static bool has_mode(const json_t *modes, const json_t *mode)
{
    size_t i;
    json_t *item;
    json_array_foreach(modes, i, item) if (json_equal(item, mode)) return true;
    return false;
}

static bool has_modes(const json_t *volume, const json_t *claim)
{
    size_t i;
    json_t *mode;
    json_array_foreach(json_at(claim, "spec", "accessModes"), i, mode)
    {
        if (!has_mode(json_at(volume, "spec", "accessModes"), mode))
            return false;
    }
    return true;
}

bool storage_is_for(const json_t *volume, const json_t *claim)
{
    const json_t *ref = json_at(volume, "spec", "claimRef");
    const json_t *metadata = json_object_get(claim, "metadata");
    const char *uid = json_str_or_empty(ref, "uid");
    return ref && !strcmp(json_str_or_empty(ref, "name"), json_str_or_empty(metadata, "name")) &&
           !strcmp(json_str_or_empty(ref, "namespace"), json_str_or_empty(metadata, "namespace")) &&
           (!*uid || !strcmp(uid, json_str_or_empty(metadata, "uid")));
}

const char *storage_misfit(const json_t *volume, const json_t *claim)
{
    if (json_at(volume, "metadata", "deletionTimestamp"))
        return "the volume is marked for deletion";
    if (volume_size(volume) < wanted_size(claim))
        return "requested PV is too small";
    if (strcmp(storage_class(volume), storage_class(claim)) != 0)
        return "storageClassName does not match";
    if (strcmp(json_str_or_empty(volume, "spec", "volumeAttributesClassName"),
               json_str_or_empty(claim, "spec", "volumeAttributesClassName")) != 0)
        return "volumeAttributesClassName does not match";
    if (strcmp(volume_mode(volume), volume_mode(claim)) != 0)
        return "incompatible volumeMode";
    return has_modes(volume, claim) ? NULL : "incompatible accessMode";
}

static bool is_selected(const struct selector *selector, const json_t *volume)
{
    return !selector || selector_matches_labels(selector, json_at(volume, "metadata", "labels"));
}

/* A volume that is kept for the claim may be of another class. */
static bool is_kept(const json_t *volume, const json_t *claim)
{
    return storage_is_for(volume, claim) && !json_at(volume, "metadata", "deletionTimestamp") &&
           volume_size(volume) >= wanted_size(claim) && !strcmp(volume_mode(volume), volume_mode(claim)) &&
           has_modes(volume, claim);
}

static bool is_free(const json_t *volume, const json_t *claim, const struct selector *selector)
{
    return !json_at(volume, "spec", "claimRef") &&
           !strcmp(json_str_or_empty(volume, "status", "phase"), "Available") &&
           !storage_misfit(volume, claim) && is_selected(selector, volume);
}

/* Of equally large ones the first by name, so that every node chooses alike. */
static bool is_better(const json_t *volume, const json_t *than)
{
    int64_t size = volume_size(volume), other = volume_size(than);
    return size != other ? size < other
                         : strcmp(json_str_or_empty(volume, "metadata", "name"),
                                  json_str_or_empty(than, "metadata", "name")) < 0;
}

const json_t *storage_best(const json_t *claim, const json_t *volumes, bool kept_only, storage_reach *reach,
                           const void *node)
{
    const json_t *terms = json_at(claim, "spec", "selector"), *best = NULL;
    struct selector *selector = NULL;
    if (terms && selector_from_object(&selector, terms, NULL))
        return NULL;
    kept_only |= storage_source_of(claim) != STORAGE_FROM_NONE; /* a free one has not its data */
    size_t i;
    json_t *volume;
    json_array_foreach(volumes, i, volume)
    {
        bool reached = !reach || reach(volume, node);
        if (is_kept(volume, claim)) {
            best = reached ? volume : NULL;
            break;
        }
        if (!kept_only && reached && is_free(volume, claim, selector) && (!best || is_better(volume, best)))
            best = volume;
    }
    selector_free(selector);
    return best;
}
