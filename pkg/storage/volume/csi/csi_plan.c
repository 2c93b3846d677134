/* See csi_plan.h. Paths are the same as in Kubernetes, because drivers and backup tools look for them. */
#include "volume/csi/csi_plan.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/csi.h"
#include "object/condition.h"
#include "object/storage.h"

#include <string.h>

#define PLUGIN "/plugins/kubernetes.io/csi"
#define INFEASIBLE "NodeResizeInfeasible"

enum access_mode {
    SINGLE_NODE_WRITER = 1,
    MULTI_NODE_READER_ONLY = 3,
    MULTI_NODE_MULTI_WRITER = 5,
    SINGLE_NODE_SINGLE_WRITER = 6,
    SINGLE_NODE_MULTI_WRITER = 7,
};

bool csi_can(const json_t *driver, enum csi_capability capability)
{
    size_t i;
    json_t *item;
    json_array_foreach(json_object_get(driver, "capabilities"), i, item)
    {
        if (json_int_or(0, item, "rpc", "type") == capability)
            return true;
    }
    return false;
}

const json_t *csi_settings(const struct volume_origin *source)
{
    return source->volume ? json_at(source->volume, "spec", "csi") : json_object_get(source->entry, "csi");
}

static bool is_block(const struct volume_origin *source)
{
    return !strcmp(json_str_or_empty(source->volume, "spec", "volumeMode"), "Block");
}

static int64_t fs_group(const struct csi_view *view)
{
    return json_int_or(-1, view->pod, "spec", "securityContext", "fsGroup");
}

/* ---- where ---- */

char *csi_target(const struct csi_view *view)
{
    const struct volume_origin *source = &view->source;
    const char *name = source->volume ? kube_name(source->volume) : json_str_or_empty(source->entry, "name");
    if (is_block(source))
        return mem_printf("%s" PLUGIN "/volumeDevices/publish/%s/%s", view->plugin_dir, name,
                          kube_uid(view->pod));
    return mem_printf("%s/pods/%s/volumes/kubernetes.io~csi/%s/mount", view->plugin_dir, kube_uid(view->pod),
                      name);
}

static char *staging_path(const struct csi_view *view, const char *id)
{
    if (!view->source.volume || !csi_can(view->driver, CSI_STAGES))
        return NULL;
    if (is_block(&view->source))
        return mem_printf("%s" PLUGIN "/volumeDevices/staging/%s", view->plugin_dir,
                          kube_name(view->source.volume));
    mem_auto char *digest = csi_digest("", id);
    return mem_printf("%s" PLUGIN "/%s/%s/globalmount", view->plugin_dir, csi_driver_of(view->source.volume),
                      digest);
}

/* ---- what ---- */

static char *volume_id(const struct csi_view *view)
{
    if (view->source.volume)
        return mem_strdup(json_str_or_empty(csi_settings(&view->source), "volumeHandle"));
    mem_auto char *both =
        mem_printf("%s%s", kube_uid(view->pod), json_str_or_empty(view->source.entry, "name"));
    return csi_digest("csi-", both);
}

static enum access_mode access_mode(const struct csi_view *view)
{
    const char *first =
        json_or_empty_(json_array_get(json_at(view->source.volume, "spec", "accessModes"), 0));
    if (!strcmp(first, "ReadWriteMany"))
        return MULTI_NODE_MULTI_WRITER;
    if (!strcmp(first, "ReadOnlyMany"))
        return MULTI_NODE_READER_ONLY;
    if (!csi_can(view->driver, CSI_COUNTS_WRITERS))
        return SINGLE_NODE_WRITER;
    return !strcmp(first, "ReadWriteOncePod") ? SINGLE_NODE_SINGLE_WRITER : SINGLE_NODE_MULTI_WRITER;
}

static json_t *capability_of(const struct csi_view *view)
{
    if (is_block(&view->source))
        return json_pack("{s{si} s{}}", "access_mode", "mode", access_mode(view), "block");
    json_t *mount = json_pack("{sO* sO*}", "fs_type", json_object_get(csi_settings(&view->source), "fsType"),
                              "mount_flags", json_at(view->source.volume, "spec", "mountOptions"));
    if (fs_group(view) >= 0 && csi_can(view->driver, CSI_SETS_GROUP))
        json_object_set_new(mount, "volume_mount_group", json_sprintf("%lld", (long long)fs_group(view)));
    return json_pack("{s{si} so}", "access_mode", "mode", access_mode(view), "mount", mount);
}

/* A claim that a pod has twice is published once. */
static bool is_read_only(const struct csi_view *view)
{
    bool all = json_bool_at(view->source.entry, "persistentVolumeClaim", "readOnly");
    size_t i;
    json_t *entry;
    json_array_foreach(json_at(view->pod, "spec", "volumes"), i, entry)
    {
        const json_t *use = json_object_get(entry, "persistentVolumeClaim");
        if (!strcmp(json_str_or_empty(use, "claimName"), kube_name(view->source.claim)))
            all = all && json_bool_at(use, "readOnly");
    }
    return all || json_bool_at(csi_settings(&view->source), "readOnly");
}

/* Whoever may make pods writes the attributes of an inline volume, so a driver has to say that it is ready
 * for that. */
static int check_mode(const struct csi_view *view, struct err *err)
{
    const char *mode = view->source.volume ? "Persistent" : "Ephemeral";
    if (view->wishes ? csi_lists(json_object_get(view->wishes, "volumeLifecycleModes"), mode)
                     : view->source.volume != NULL)
        return 0;
    return err_set(err, ERR_INVALID, "volume mode \"%s\" not supported by driver %s", mode,
                   json_str_or_empty(view->driver, "name"));
}

json_t *csi_request(const struct csi_view *view, struct err *err)
{
    if (check_mode(view, err))
        return NULL;
    mem_auto char *id = volume_id(view), *target = csi_target(view), *staging = staging_path(view, id);
    json_t *context = json_object();
    json_object_update(context, json_object_get(csi_settings(&view->source), "volumeAttributes"));
    return json_pack("{ss ss ss* so sb so s{sI}}", "volume_id", id, "target_path", target,
                     "staging_target_path", staging, "volume_capability", capability_of(view), "readonly",
                     is_read_only(view), "volume_context", context, "capacity_range", "required_bytes",
                     (json_int_t)storage_size(json_at(view->source.volume, "spec", "capacity")));
}

void csi_tell_of_pod(json_t *request, const struct csi_view *view)
{
    json_t *context = json_object_get(request, "volume_context");
    if (!json_bool_at(view->wishes, "podInfoOnMount"))
        return;
    json_set_str(context, "csi.storage.k8s.io/pod.name", kube_name(view->pod));
    json_set_str(context, "csi.storage.k8s.io/pod.namespace", kube_namespace(view->pod));
    json_set_str(context, "csi.storage.k8s.io/pod.uid", kube_uid(view->pod));
    json_set_str(context, "csi.storage.k8s.io/serviceAccount.name",
                 json_str_or_empty(view->pod, "spec", "serviceAccountName"));
    json_set_str(context, "csi.storage.k8s.io/ephemeral", view->source.volume ? "false" : "true");
}

bool csi_wants_group(const struct csi_view *view, const json_t *request)
{
    const char *policy = json_str_or_empty(view->wishes, "fsGroupPolicy");
    const json_t *modes = json_at(view->source.volume, "spec", "accessModes");
    if (is_block(&view->source) || json_bool_at(request, "readonly") ||
        csi_can(view->driver, CSI_SETS_GROUP) || !strcmp(policy, "None"))
        return false;
    bool for_one = !modes || csi_lists(modes, "ReadWriteOnce") || csi_lists(modes, "ReadWriteOncePod");
    return !strcmp(policy, "File") || (for_one && *json_str_or_empty(csi_settings(&view->source), "fsType"));
}

/* ---- growing ---- */

bool csi_wants_expansion(const struct volume_origin *source)
{
    const char *step = json_str_or_empty(source->claim, "status", "allocatedResourceStatuses", "storage");
    return storage_size(json_at(source->volume, "spec", "capacity")) >
               storage_size(json_at(source->claim, "status", "capacity")) &&
           strcmp(step, INFEASIBLE) != 0 &&
           (kube_condition(source->claim, "FileSystemResizePending") ||
            !strncmp(step, "NodeResize", strlen("NodeResize")));
}

json_t *csi_expanded_claim(const struct volume_origin *source)
{
    json_t *claim = json_deep_copy(source->claim), *status = json_object_ensure(claim, "status");
    json_t *conditions = json_object_get(status, "conditions");
    json_object_set(status, "capacity", json_at(source->volume, "spec", "capacity"));
    json_object_del(json_object_get(status, "allocatedResourceStatuses"), "storage");
    /* Resizing, FileSystemResizePending, NodeResizeError, ControllerResizeError */
    for (size_t i = json_array_size(conditions); i-- > 0;)
        if (strstr(json_str_or_empty(json_array_get(conditions, i), "type"), "Resiz"))
            json_array_remove(conditions, i);
    return claim;
}

/* A resizer takes up a changed request only when the one before is done or given up. */
static bool gives_up(const struct volume_origin *source, const struct err *why)
{
    bool changed = storage_size(json_at(source->claim, "spec", "resources", "requests")) !=
                   storage_size(json_at(source->volume, "spec", "capacity"));
    return why->code == ERR_INVALID || why->code == ERR_NOT_FOUND ||
           (changed && kube_condition(source->claim, "NodeResizeError"));
}

json_t *csi_unexpanded_claim(const struct volume_origin *source, const struct err *why, int64_t now_us)
{
    mem_auto char *message = mem_printf("failed to expand pvc with %s", why->message);
    json_auto_t *claim = json_deep_copy(source->claim);
    json_t *status = json_object_ensure(claim, "status"),
           *steps = json_at(status, "allocatedResourceStatuses");
    if (json_at(steps, "storage"))
        json_set_str(steps, "storage", gives_up(source, why) ? INFEASIBLE : "NodeResizeInProgress");
    if (!kube_condition(claim, "NodeResizeError"))
        condition_update(status, &(struct condition){"NodeResizeError", true, NULL, message}, now_us);
    return json_equal(claim, source->claim) ? NULL : json_incref(claim);
}

bool csi_expanded_elsewhere(const struct volume_origin *source, int64_t size)
{
    bool shared = csi_lists(json_at(source->claim, "spec", "accessModes"), "ReadWriteMany");
    return shared && size && size < storage_size(json_at(source->claim, "status", "capacity")) &&
           !json_at(source->claim, "metadata", "annotations",
                    "volume.kubernetes.io/node-expansion-not-required");
}
