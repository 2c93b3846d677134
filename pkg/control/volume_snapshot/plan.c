/* See plan.h. Names and statuses are those of Kubernetes' snapshot controller, which may run as well. */
#include "volume_snapshot/plan.h"

#include "base/disk_size.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/storage.h"
#include "object/volume_snapshot.h"

#include <string.h>

#define CLASS_NAME "katena"
#define IS_DEFAULT_CLASS "snapshot.storage.kubernetes.io/is-default-class"
#define SECOND_NS INT64_C(1000000000)

bool snapshot_class_is_ours(const json_t *class)
{
    return !strcmp(json_str_or_empty(class, "driver"), VOLUME_SNAPSHOT_DRIVER);
}

const json_t *snapshot_default_class(const json_t *classes)
{
    const json_t *class, *named = NULL;
    size_t i;
    json_array_foreach(classes, i, class)
    {
        if (!snapshot_class_is_ours(class))
            continue;
        if (!strcmp(kube_annotation(class, IS_DEFAULT_CLASS) ?: "", "true"))
            return class;
        named = !strcmp(kube_name(class), CLASS_NAME) ? class : named;
    }
    return named;
}

json_t *snapshot_class_new(void)
{
    return json_pack("{ss ss s{ss} ss ss}", "apiVersion", VOLUME_SNAPSHOT_GROUP "/v1", "kind",
                     "VolumeSnapshotClass", "metadata", "name", CLASS_NAME, "driver", VOLUME_SNAPSHOT_DRIVER,
                     "deletionPolicy", "Delete");
}

char *snapshot_content_name(const json_t *snapshot)
{
    const char *name = json_str(snapshot, "spec", "source", "volumeSnapshotContentName");
    return name ? mem_strdup(name) : mem_printf("snapcontent-%s", kube_uid(snapshot));
}

json_t *snapshot_content_new(const json_t *snapshot, const json_t *class, const char *volume)
{
    mem_auto char *name = snapshot_content_name(snapshot);
    json_t *ref = json_pack("{ss ss ss ss ss}", "apiVersion", VOLUME_SNAPSHOT_GROUP "/v1", "kind",
                            "VolumeSnapshot", "namespace", kube_namespace(snapshot), "name",
                            kube_name(snapshot), "uid", kube_uid(snapshot));
    return json_pack("{ss ss s{ss s[s]} s{ss ss ss s{ss} ss so}}", "apiVersion", VOLUME_SNAPSHOT_GROUP "/v1",
                     "kind", "VolumeSnapshotContent", "metadata", "name", name, "finalizers",
                     SNAPSHOT_CONTENT_FINALIZER, "spec", "driver", VOLUME_SNAPSHOT_DRIVER, "deletionPolicy",
                     json_str_or_empty(class, "deletionPolicy"), "volumeSnapshotClassName", kube_name(class),
                     "source", "volumeHandle", volume, "sourceVolumeMode", "Filesystem", "volumeSnapshotRef",
                     ref);
}

json_t *snapshot_failed_status(const json_t *object, const char *message, int64_t now_us)
{
    json_t *status = json_deep_copy(json_at(object, "status")) ?: json_object();
    char now[TIMEFMT_MAX];
    timefmt_seconds(now, now_us / 1000000);
    json_object_set_new(status, "readyToUse", json_false());
    if (strcmp(json_str_or_empty(status, "error", "message"), message) != 0)
        json_object_set_new(status, "error", json_pack("{ss ss}", "message", message, "time", now));
    return status;
}

json_t *snapshot_content_status(const json_t *content, const json_t *claim_snapshot, int64_t now_us)
{
    const json_t *made = json_at(claim_snapshot, "status");
    if (!claim_snapshot)
        return snapshot_failed_status(content,
                                      "its snapshotHandle is not a ClaimSnapshot in the namespace of the "
                                      "VolumeSnapshot",
                                      now_us);
    bool ready = json_bool_at(made, "readyToUse");
    json_t *status = !ready && json_str(made, "message")
                         ? snapshot_failed_status(content, json_str(made, "message"), now_us)
                         : json_pack("{sb}", "readyToUse", ready);
    json_object_set_new(status, "snapshotHandle",
                        json_sprintf("%s/%s", kube_namespace(claim_snapshot), kube_name(claim_snapshot)));
    json_auto_t *size = json_pack("{sO*}", "storage", json_at(made, "restoreSize"));
    if (ready) {
        json_set_int(status, "creationTime", kube_time(json_str(made, "creationTime")) * 1000);
        json_set_int(status, "restoreSize", storage_size(size));
    }
    return status;
}

/* As a canonical quantity. */
static json_t *size_text(int64_t bytes)
{
    char text[32];
    disk_size_text(text, bytes);
    return json_string(text);
}

json_t *snapshot_status(const json_t *content)
{
    const json_t *made = json_at(content, "status");
    char created[TIMEFMT_MAX];
    timefmt_seconds(created, json_int_or(0, made, "creationTime") / SECOND_NS);
    return json_pack("{ss sb ss* so* sO*}", "boundVolumeSnapshotContentName", kube_name(content),
                     "readyToUse", json_bool_at(made, "readyToUse"), "creationTime",
                     json_at(made, "creationTime") ? created : NULL, "restoreSize",
                     json_at(made, "restoreSize") ? size_text(json_int_or(0, made, "restoreSize")) : NULL,
                     "error", json_at(made, "error"));
}
