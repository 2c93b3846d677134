/* See local_volume_plan.h. Parameters, annotations and messages match Rancher's local-path-provisioner. */
#include "volume/local/local_volume_plan.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/claim_refusals.h"
#include "helpers/local_volume_name.h"
#include "object/storage.h"
#include "object/storage_trash.h"
#include "volume/local/path_link.h"

#include <fnmatch.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>

#define HOSTNAME "kubernetes.io/hostname"
#define KEEPING "kept.katena.io/"

bool local_volume_wanted(const json_t *claim, const char *node)
{
    const char *selected = kube_annotation(claim, STORAGE_SELECTED_NODE);
    const char *provisioner = kube_annotation(claim, STORAGE_PROVISIONER);
    return selected && !strcmp(selected, node) && storage_is_built_in(provisioner) &&
           !*json_str_or_empty(claim, "spec", "volumeName") && !kube_deleting(claim) &&
           (!storage_source_of(claim) || storage_snapshot_of(claim));
}

bool local_volume_refused(const json_t *claim, const char *node)
{
    return claim_is_refused_by(claim, node) && !kube_annotation(claim, STORAGE_SELECTED_NODE) &&
           !*json_str_or_empty(claim, "spec", "volumeName") && !kube_deleting(claim);
}

/* ---- replicated ones ---- */

static bool keeps(const json_t *class)
{
    return !strcmp(json_str_or_empty(class, "provisioner"), STORAGE_KEPT);
}

int local_volume_keeping(const json_t *volume, struct local_keeping *out, struct err *err)
{
    const char *copies = kube_annotation(volume, KEEPING "copies") ?: "2";
    const char *every = kube_annotation(volume, KEEPING "every") ?: "5m";
    const char *failover = kube_annotation(volume, KEEPING "failoverAfter") ?: "5m";
    const char *freeze = kube_annotation(volume, KEEPING "freezeAtMost") ?: "15s";
    if (*copies < '1' || *copies > '9' || copies[1])
        return err_set(err, ERR_INVALID, "copies \"%s\" is not a number from 1 to 9", copies);
    out->copies = (size_t)(*copies - '0');
    if (!timefmt_duration(every, &out->every_us) || out->every_us < 1000000)
        return err_set(err, ERR_INVALID, "every \"%s\" is not a duration of 1s or more", every);
    if (!timefmt_duration(failover, &out->failover_us))
        return err_set(err, ERR_INVALID, "failoverAfter \"%s\" is not a duration", failover);
    if (!timefmt_duration(freeze, &out->freeze_us) || out->freeze_us <= 0)
        return err_set(err, ERR_INVALID, "freezeAtMost \"%s\" is not a duration above zero", freeze);
    return 0;
}

void local_volume_set_keeping(json_t *volume, const json_t *class)
{
    const char *name;
    json_t *value;
    json_object_foreach(json_object_get(class, "parameters"), name, value)
    {
        mem_auto char *annotation = mem_printf(KEEPING "%s", name);
        json_object_set(json_at(volume, "metadata", "annotations"), annotation, value);
    }
}

static bool mirrors(const json_t *class)
{
    return !strcmp(json_str_or_empty(class, "provisioner"), STORAGE_MIRRORED);
}

/* Its directory has a short name, which leaves room for the ending of the note. */
static int make_replicated(json_t *volume, const json_t *class, const char *root, const char *node,
                           struct err *err)
{
    mem_auto char *path = mem_printf("%s/%s_0", root, kube_name(volume));
    local_volume_set_keeping(volume, class);
    json_set_str(json_at(volume, "metadata", "annotations"), STORAGE_MADE_BY, json_str(class, "provisioner"));
    local_volume_place(volume, node, path);
    return local_volume_keeping(volume, &(struct local_keeping){0}, err);
}

/* ---- a new one ---- */

const char *local_volume_limit(const json_t *class)
{
    const char *wish = json_str(class, "parameters", "sizeLimit");
    bool is_cow = !strcmp(json_str_or_empty(class, "parameters", "copyOnWrite"), "true");
    return wish                                       ? wish
           : keeps(class) || mirrors(class) || is_cow ? LOCAL_LIMIT_NEVER
                                                      : LOCAL_LIMIT_IF_POSSIBLE;
}

bool local_volume_wants_cow(const json_t *volume)
{
    return !strcmp(kube_annotation(volume, LOCAL_COPY_ON_WRITE) ?: "", "true");
}

bool local_volume_wants_subvolume(const json_t *volume)
{
    return local_volume_wants_cow(volume) ||
           !strcmp(kube_annotation(volume, LOCAL_COPY_ON_WRITE) ?: "", LOCAL_COW_ON_BTRFS);
}

/* NULL: the class does not say. */
static const char *cow_of(const json_t *class)
{
    return json_str(class, "parameters", "copyOnWrite") ?: kube_annotation(class, STORAGE_COW_DEFAULT);
}

static void set_cow(json_t *volume, const json_t *class)
{
    const char *wish = cow_of(class) ?: keeps(class) ? LOCAL_COW_ON_BTRFS : "false";
    if (strcmp(wish, "false") != 0)
        json_set_str(json_at(volume, "metadata", "annotations"), LOCAL_COPY_ON_WRITE, wish);
}

static int check_cow(const json_t *class, struct err *err)
{
    const char *wish = cow_of(class) ?: "false";
    if (strcmp(wish, "true") != 0 && strcmp(wish, "false") != 0)
        return err_set(err, ERR_INVALID, "copyOnWrite \"%s\" is neither true nor false", wish);
    return !strcmp(wish, "true") && strcmp(local_volume_limit(class), LOCAL_LIMIT_NEVER) != 0
               ? err_set(err, ERR_INVALID, "copyOnWrite does not go with a sizeLimit other than Never")
               : 0;
}

static int check_limit(const char *wish, struct err *err)
{
    if (!strcmp(wish, LOCAL_LIMIT_IF_POSSIBLE) || !strcmp(wish, LOCAL_LIMIT_ALWAYS) ||
        !strcmp(wish, LOCAL_LIMIT_NEVER))
        return 0;
    return err_set(err, ERR_INVALID,
                   "sizeLimit \"%s\" is not one of " LOCAL_LIMIT_IF_POSSIBLE ", " LOCAL_LIMIT_ALWAYS
                   " and " LOCAL_LIMIT_NEVER,
                   wish);
}

/* allowUnsafePathPattern allows nothing more: any path below the storage directory is allowed, and no other.
 */
int local_volume_check_class(const json_t *class, struct err *err)
{
    const char *known = keeps(class) ? "@(copies|every|failoverAfter|freezeAtMost|copyOnWrite)"
                        : mirrors(class)
                            ? ""
                            : "@(sizeLimit|nodePath|pathPattern|allowUnsafePathPattern|copyOnWrite)";
    const char *root = json_str(class, "parameters", "nodePath"), *name;
    json_t *value;
    json_object_foreach(json_object_get(class, "parameters"), name, value)
    {
        if (fnmatch(known, name, FNM_EXTMATCH) != 0)
            return err_set(err, ERR_INVALID, "the parameter \"%s\" of the StorageClass is not supported",
                           name);
    }
    if (root && *root != '/')
        return err_set(err, ERR_INVALID, "nodePath \"%s\" is not absolute", root);
    return path_link_check(json_str_or_empty(class, "parameters", "pathPattern"), err)
               ?: check_limit(local_volume_limit(class), err) ?: check_cow(class, err);
}

static int check_claim(const json_t *claim, const json_t *class, struct err *err)
{
    if (!strcmp(json_str_or_empty(claim, "spec", "volumeMode"), "Block"))
        return err_set(err, ERR_INVALID, STORAGE_LOCAL " does not support block volume provisioning");
    if (json_at(claim, "spec", "selector"))
        return err_set(err, ERR_INVALID, "claim.Spec.Selector is not supported");
    if (json_at(claim, "spec", "dataSourceRef") && !storage_source_of(claim))
        return err_set(
            err, ERR_INVALID,
            "a data source has to be a claim, a VolumeSnapshot or a ClaimSnapshot in the claim's namespace");
    return local_volume_check_class(class, err);
}

/* The beginning is what tells it apart. */
static char *directory_of(const json_t *claim, const json_t *class, const char *root, const char *name)
{
    const char *own = json_str(class, "parameters", "nodePath");
    mem_auto char *last = mem_printf("%s_%s_%s", name, kube_namespace(claim), kube_name(claim));
    return mem_printf("%s/%.*s", own ? own : root, LOCAL_DIRECTORY_NAME_MAX, last);
}

/* The claim may say it, or its class. Before 0.12.0, a node makes a hostPath that is not there, without its
 * limit. */
static json_t *source_of(const json_t *claim, const json_t *class, const char *path)
{
    const char *type = kube_annotation(claim, "volumeType");
    type = type ? type : kube_annotation(class, "defaultVolumeType");
    return (type && !strcmp(type, "local")) || !strcmp(local_volume_limit(class), LOCAL_LIMIT_ALWAYS)
               ? json_pack("{s{ss}}", "local", "path", path)
               : json_pack("{s{ss ss}}", "hostPath", "path", path, "type", "DirectoryOrCreate");
}

static json_t *affinity_to(const char *node)
{
    return json_pack("{s{s[{s[{ss ss s[s]}]}]}}", "required", "nodeSelectorTerms", "matchExpressions", "key",
                     HOSTNAME, "operator", "In", "values", node);
}

json_t *local_volume_claim_ref(const json_t *claim)
{
    return json_pack("{ss ss ss ss ss}", "kind", "PersistentVolumeClaim", "apiVersion", "v1", "namespace",
                     kube_namespace(claim), "name", kube_name(claim), "uid", kube_uid(claim));
}

json_t *local_volume_new(const json_t *claim, const json_t *class, const char *root, const char *node,
                         struct err *err)
{
    if (check_claim(claim, class, err))
        return NULL;
    mem_auto char *name = local_volume_name(claim, node), *path = directory_of(claim, class, root, name);
    const char *pattern = json_str(class, "parameters", "pathPattern");
    mem_auto char *link = pattern ? path_link_expand(pattern, claim, name, err) : NULL;
    if (pattern && !link)
        return NULL;
    json_t *spec = source_of(claim, class, path);
    json_object_set(spec, "accessModes", json_at(claim, "spec", "accessModes"));
    json_object_set_new(
        spec, "capacity",
        json_pack("{sO}", "storage", json_at(claim, "spec", "resources", "requests", "storage")));
    json_object_set_new(spec, "claimRef", local_volume_claim_ref(claim));
    json_object_set_new(spec, "nodeAffinity", affinity_to(node));
    json_set_str(spec, "persistentVolumeReclaimPolicy", json_str_or_empty(class, "reclaimPolicy"));
    json_set_str(spec, "storageClassName", kube_name(class));
    json_auto_t *volume =
        json_pack("{ss ss s{ss s{ss} s[s]} so}", "apiVersion", "v1", "kind", "PersistentVolume", "metadata",
                  "name", name, "annotations", STORAGE_MADE_BY, STORAGE_LOCAL, "finalizers",
                  STORAGE_DATA_FINALIZER, "spec", spec);
    if (link && strcmp(link, strrchr(path, '/') + 1) != 0)
        json_set_str(json_at(volume, "metadata", "annotations"), PATH_LINK, link);
    const char *trash =
        kube_annotation(class, TRASH_ANNOTATION); /* the class may be deleted before the volume */
    if (trash && !strcmp(trash, "false"))
        json_set_str(json_at(volume, "metadata", "annotations"), TRASH_ANNOTATION, trash);
    if (storage_is_for_many(claim))
        local_volume_set_shared(volume);
    set_cow(volume, class);
    return (keeps(class) || mirrors(class)) && make_replicated(volume, class, root, node, err)
               ? NULL
               : json_incref(volume);
}

/* An earlier release would find no directory after a reboot. Of copy-on-write, only a parameter makes that an
 * error. An image of btrfs has no size limit. */
int local_volume_fit_level(json_t *volume, const json_t *class, uint32_t level, struct err *err)
{
    json_t *annotations = json_at(volume, "metadata", "annotations");
    bool needs_image = storage_is_mirrored(volume) || storage_is_shared(volume);
    if (level >= STORAGE_EXT4_LEVEL) {
        if (needs_image || local_volume_wants_cow(volume))
            json_set_str(annotations, STORAGE_IMAGE_FORMAT, STORAGE_EXT4);
        return 0;
    }
    if (storage_is_shared(volume) && json_at(class, "parameters", "sizeLimit") &&
        strcmp(local_volume_limit(class), LOCAL_LIMIT_NEVER) != 0)
        return err_set(err, ERR_UNAVAILABLE,
                       "a sizeLimit for a volume for several nodes requires `katena upgrade finish`");
    if (level >= STORAGE_COW_LEVEL)
        return 0;
    if (local_volume_wants_subvolume(volume) && json_at(class, "parameters", "copyOnWrite"))
        return err_set(err, ERR_UNAVAILABLE, "copyOnWrite requires `katena upgrade finish`");
    if (needs_image)
        return err_set(err, ERR_UNAVAILABLE, "mirrored and shared volumes require `katena upgrade finish`");
    if (local_volume_wants_subvolume(volume))
        json_object_del(annotations, LOCAL_COPY_ON_WRITE);
    return 0;
}

/* A hostPath that is not there would be made, outside the image. */
void local_volume_set_shared(json_t *volume)
{
    mem_auto char *node = mem_strdup(local_volume_node(volume)),
                  *path = mem_strdup(local_volume_path(volume));
    json_set_str(json_at(volume, "metadata", "annotations"), STORAGE_SHARED, "true");
    local_volume_place(volume, node, path);
}

void local_volume_place(json_t *volume, const char *node, const char *path)
{
    json_t *spec = json_object_get(volume, "spec");
    json_t *source = json_pack("{ss}", "path", path);
    json_object_del(spec, "hostPath");
    json_object_set_new(spec, "local", source);
    json_object_set_new(spec, "nodeAffinity", affinity_to(node));
}

const char *local_volume_node(const json_t *volume)
{
    const json_t *term =
        json_array_get(json_at(volume, "spec", "nodeAffinity", "required", "nodeSelectorTerms"), 0);
    const json_t *expression = json_array_get(json_object_get(term, "matchExpressions"), 0);
    return json_or_empty_(json_array_get(json_object_get(expression, "values"), 0));
}

const char *local_volume_path(const json_t *volume)
{
    const char *path = json_str(volume, "spec", "local", "path");
    return path ? path : json_str_or_empty(volume, "spec", "hostPath", "path");
}

char *local_volume_parent(const json_t *volume)
{
    mem_auto char *path = mem_strdup(local_volume_path(volume));
    return mem_strdup(dirname(path));
}

bool local_volume_has_own_directory(const json_t *volume)
{
    const char *last = strrchr(local_volume_path(volume), '/'), *name = kube_name(volume);
    return last && *name && !strncmp(last + 1, name, strlen(name)) && last[1 + strlen(name)] == '_';
}

/* ---- its growth, and its end ---- */

bool local_volume_is_here(const json_t *volume, const char *node)
{
    json_auto_t *here = affinity_to(node);
    const char *maker = kube_annotation(volume, STORAGE_MADE_BY);
    return storage_is_built_in(maker) && json_equal(json_at(volume, "spec", "nodeAffinity"), here);
}

bool local_volume_outgrown(const json_t *claim)
{
    const json_t *has = json_at(claim, "status", "capacity");
    return has && storage_size(json_at(claim, "spec", "resources", "requests")) > storage_size(has);
}

/* Also where the volume says so much already: the binder of an older release writes that by itself. */
bool local_volume_grows(const json_t *volume, const json_t *claim, const char *node)
{
    bool has_limit = kube_annotation(volume, STORAGE_LIMITED_BY) ||
                     (storage_has_ext4(volume) && !storage_is_mirrored(volume));
    return claim && local_volume_is_here(volume, node) && has_limit && storage_is_for(volume, claim) &&
           storage_size(json_at(claim, "spec", "resources", "requests")) >=
               storage_size(json_at(volume, "spec", "capacity"));
}

/* Its claim was deleted, and did not only vanish: while histories are merged, one may be away for a moment.
 */
static bool is_given_up(const json_t *volume, const json_t *claim)
{
    const char *uid = json_str_or_empty(volume, "spec", "claimRef", "uid");
    const char *given_up = kube_annotation(volume, STORAGE_GIVEN_UP);
    return !strcmp(json_str_or_empty(volume, "status", "phase"), "Released") && given_up &&
           !strcmp(given_up, uid) && strcmp(kube_uid(claim), uid) != 0;
}

enum local_volume_end local_volume_end(const json_t *volume, const json_t *claim, const char *node)
{
    bool removes = !strcmp(json_str_or_empty(volume, "spec", "persistentVolumeReclaimPolicy"), "Delete");
    if (!local_volume_is_here(volume, node))
        return LOCAL_VOLUME_STAYS;
    if (kube_deleting(volume))
        return kube_has_finalizer(volume, STORAGE_VOLUME_FINALIZER) ? LOCAL_VOLUME_STAYS
               : removes                                            ? LOCAL_VOLUME_REMOVE
                                                                    : LOCAL_VOLUME_FORGET;
    return removes && is_given_up(volume, claim) ? LOCAL_VOLUME_REMOVE : LOCAL_VOLUME_STAYS;
}
