/*
 * Shared by the files that implement csi.h.
 *
 * The record (volume_records.h) of a CSI volume has driver, volume_id, staging_target_path and size (the
 * bytes that the pod has been given). refused means that the driver has only rejected the volume, and done
 * nothing else. unpublished means that the pod no longer has it and only unstaging remains.
 */
#ifndef KATENA_VOLUME_CSI_INTERNAL_H
#define KATENA_VOLUME_CSI_INTERNAL_H

#include "cri/plugin.h"
#include "volume/csi/csi_plan.h"
#include "volume/volume_records.h"

#define CSI__REGISTRY "plugins_registry"
#define CSI__NODE "/csi.v1.Node/"
#define CSI__TIMEOUT_S 120

struct csi {
    const struct volume_host *host;
    struct volume_records *records;
    struct task registry_task, unstage_task;
    /* registry task: */
    int64_t registry_pause_us; /* before the next attempt; 0: the last one succeeded */
    json_t *device_drivers;    /* see volume_host.h */
    struct client_watch *node_watch, *claim_watch, *attachment_watch; /* from the first driver on */
    pthread_mutex_t lock;
    /* under lock: */
    json_t *drivers; /* by the path of their socket in the registry */
};

/* csi.c */
/* mounts_share for the directory of plug-ins. Before the first volume, whose mount it would cover with a
 * copy. */
int csi__share(struct csi *csi, struct err *err);
/* A driver has come: pods try again, and from now on do so when their claims or attachments change. */
void csi__driver_came(struct csi *csi);

/* csi_registry.c */
int64_t csi__look_for_drivers(struct task *task);
json_t *csi__driver(struct csi *csi, const char *name, struct err *err); /* the caller's; NULL with err */
int csi__call(struct csi *csi, const json_t *driver, const struct plugin_method *method,
              const json_t *request, struct err *err);

/* csi_node.c: tells of the drivers in the CSINode, and in labels and an annotation of the Node */
int csi__announce(const struct volume_host *host, json_t *drivers, struct err *err);

/* csi_release.c: unstages what pods have left */
int64_t csi__unstage_task(struct task *task);

#endif
