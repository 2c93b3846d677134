/* See volume_snapshot.h. */
#include "object/volume_snapshot.h"

#include "codec/json.h"

#include <string.h>

static bool refers_by(const json_t *snapshot, const json_t *content, const char *member)
{
    return json_equal(json_at(snapshot, "metadata", member),
                      json_at(content, "spec", "volumeSnapshotRef", member));
}

bool volume_snapshot_is_named(const json_t *snapshot, const json_t *content)
{
    return refers_by(snapshot, content, "namespace") && refers_by(snapshot, content, "name");
}

bool volume_snapshot_is_bound(const json_t *snapshot, const json_t *content)
{
    return volume_snapshot_is_named(snapshot, content) && refers_by(snapshot, content, "uid");
}

const char *volume_snapshot_claim_snapshot(const json_t *content)
{
    const char *namespace = json_str_or_empty(content, "spec", "volumeSnapshotRef", "namespace");
    const char *handle = json_str(content, "spec", "source", "snapshotHandle")
                             ?: json_str_or_empty(content, "status", "snapshotHandle");
    size_t len = strlen(namespace);
    bool ours = !strcmp(json_str_or_empty(content, "spec", "driver"), VOLUME_SNAPSHOT_DRIVER);
    return ours && len && !strncmp(handle, namespace, len) && handle[len] == '/' && handle[len + 1]
               ? handle + len + 1
               : NULL;
}
