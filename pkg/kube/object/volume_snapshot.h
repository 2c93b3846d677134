/*
 * Kubernetes' VolumeSnapshots of the built-in classes. The handle of their VolumeSnapshotContent is
 * "NAMESPACE/NAME" of a ClaimSnapshot. Pure; strings are borrowed from the objects.
 */
#ifndef KATENA_OBJECT_VOLUME_SNAPSHOT_H
#define KATENA_OBJECT_VOLUME_SNAPSHOT_H

#include <jansson.h>
#include <stdbool.h>

#define VOLUME_SNAPSHOT_GROUP "snapshot.storage.k8s.io"
#define VOLUME_SNAPSHOTS "volumesnapshots"
#define VOLUME_SNAPSHOT_CONTENTS "volumesnapshotcontents"
#define VOLUME_SNAPSHOT_CLASSES "volumesnapshotclasses"
#define VOLUME_SNAPSHOT_DRIVER "snapshot.katena.io"

/* Whether the content names the snapshot; and with its UID. */
bool volume_snapshot_is_named(const json_t *snapshot, const json_t *content);
bool volume_snapshot_is_bound(const json_t *snapshot, const json_t *content);

/* The name of a content's ClaimSnapshot. NULL: it has another driver, no handle yet, or one outside the
 * namespace of its VolumeSnapshot. */
const char *volume_snapshot_claim_snapshot(const json_t *content);

#endif
