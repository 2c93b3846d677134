/*
 * Translates an iscsi or fc volume into the disk that a node attaches. Pure.
 *
 * A *disk* has all that is needed to attach it, and to detach it after pod and volume are gone from the API:
 *
 *     name     as in a Node's status.volumesInUse
 *     links    for fc: patterns of udev's links to it, below /dev/disk
 *     iscsi    iqn, lun, portals [{host, port}], secret {namespace, name}, initiator, base (the interface of
 *              open-iscsi that the volume names) and iface (katena's copy of that)
 */
#ifndef KATENA_VOLUME_SCSI_PLAN_H
#define KATENA_VOLUME_SCSI_PLAN_H

#include "base/buf.h"
#include "volume/volume.h"

struct scsi_plan {
    json_t *disk;        /* the caller's */
    const char *fs_type; /* borrowed; "": whatever it has */
    bool block;          /* the pod gets the device itself */
    bool writes;         /* the pod may */
    bool mount_read_only;
    bool holds; /* other nodes have to wait while this one has it */
    bool waits; /* for another node that holds it */
};

/* What open-iscsi is given as an argument, or makes a path of, is checked here. */
int scsi_plan(struct scsi_plan *out, const struct volume_origin *source, const json_t *pod, const char *node,
              struct err *err);

/* The name of another of the nodes that holds the disk, borrowed; NULL: none does, or one that is said to be
 * off. */
const char *scsi_holder(const json_t *disk, const json_t *nodes, const char *node);

/* Appends the lines of a record of open-iscsi that make it log in with what a Secret has. No message shows a
 * value. */
int scsi_put_chap(struct buf *out, const json_t *secret, struct err *err);

/* The settings of an interface that a copy of it gets, out of what iscsiadm shows: by name. The caller's. */
json_t *scsi_iface_settings(const char *shown);

#endif
