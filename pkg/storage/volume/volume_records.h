/*
 * Persistent records of the pod mounts that need an orderly teardown: CSI volumes (csi_internal.h), disks
 * (scsi_volume.h) and FlexVolumes (flex_volume.h).
 *
 * A *record* says that something may be mounted, and has all that is needed to undo that after pod and volume
 * are gone from the API: pod {uid, namespace, name}, target_path, published, in_use (the volume's name in the
 * Node's status, if the node holds it), and one of driver, disk and program, with what that kind needs.
 * Whatever its kind, it is a file in <data-dir>/csi, which exists from before the first step until after the
 * last.
 *
 * Threads: any.
 */
#ifndef KATENA_VOLUME_VOLUME_RECORDS_H
#define KATENA_VOLUME_VOLUME_RECORDS_H

#include "base/err.h"
#include "base/keyed_mutex.h"
#include "base/thread_pool.h"
#include "volume/volume_host.h"

#define VOLUME_RECORDS_NODE_LOCK ""

struct csi;

struct volume_records {
    const struct volume_host *host;
    struct keyed_mutex locks; /* by the names of volumes, and after that the node's for what concerns all */
    struct task report_task;
    pthread_mutex_t lock;
    json_t *by_target; /* under lock */
};

/* Loads the records from disk, and reports their pods to the host, which it borrows. */
struct volume_records *volume_records_new(const struct volume_host *host);
void volume_records_free(struct volume_records *r); /* once no other task runs any more */

/* As they are now, the caller's: all by their target_path; or one, NULL if there is none. */
json_t *volume_records_all(struct volume_records *r);
json_t *volume_records_find(struct volume_records *r, const char *target);

int volume_records_keep(struct volume_records *r, const json_t *record, struct err *err);
void volume_records_drop(struct volume_records *r, const json_t *record);

/* Brings status.volumesInUse of the Node up to date. */
int volume_records_report(struct volume_records *r, struct err *err);
/* From the watch of the own Node: has it put right if it names other volumes as in use than there are. */
void volume_records_check_node(struct volume_records *r, const json_t *node);

/* volume_release.c: gives back the volumes of a pod whose containers have ended. Cheap where it has none. */
int volume_records_release(struct volume_records *r, struct csi *csi, const char *uid, const char *pod_dir,
                           struct err *err);

#endif
