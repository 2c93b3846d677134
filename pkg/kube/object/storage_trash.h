/* The names that the components of the volume trash share (docs/storage/trash.md). */
#ifndef KATENA_OBJECT_STORAGE_TRASH_H
#define KATENA_OBJECT_STORAGE_TRASH_H

/* On a claim, class or volume, "true" or "false": whether the data may go to the trash. */
#define TRASH_ANNOTATION "katena.io/trash"

/* On that namespace: how long the cluster keeps deleted data. Without it, the trash is off. */
#define TRASH_RETENTION "katena.io/trash-retention"
#define TRASH_RETENTION_NAMESPACE "kube-system"
#define TRASH_RETENTION_DEFAULT "24h"

/* On a restored volume: the uid of the first PersistentVolume that had its data. */
#define TRASH_RESTORED_FROM "katena.io/restored-from-trash"

#define TRASH_SERVICE "volume-trash" /* volume/trash/trash_service.c */

#endif
