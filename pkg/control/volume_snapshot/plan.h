/* The objects and statuses of VolumeSnapshots. Pure; results are the caller's unless they are const. */
#ifndef KATENA_VOLUME_SNAPSHOT_PLAN_H
#define KATENA_VOLUME_SNAPSHOT_PLAN_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* The one that a CSI driver's sidecar removes when the snapshot is deleted. */
#define SNAPSHOT_CONTENT_FINALIZER "snapshot.storage.kubernetes.io/volumesnapshotcontent-bound-protection"

bool snapshot_class_is_ours(const json_t *class);
/* Of an array of classes: the default one of this driver, else the one named "katena"; NULL: neither. */
const json_t *snapshot_default_class(const json_t *classes);
json_t *snapshot_class_new(void);

/* The name of a VolumeSnapshot's content, or of the one that it will get. */
char *snapshot_content_name(const json_t *snapshot);
json_t *snapshot_content_new(const json_t *snapshot, const json_t *class, const char *volume);

/* claim_snapshot NULL: it is missing. */
json_t *snapshot_content_status(const json_t *content, const json_t *claim_snapshot, int64_t now_us);
json_t *snapshot_status(const json_t *content);
/* An object's status with that error. It keeps the error's time while the message stays. */
json_t *snapshot_failed_status(const json_t *object, const char *message, int64_t now_us);

#endif
