/*
 * The provisioner of local volumes of all built-in classes. For each claim that the
 * scheduler has assigned to this node, it creates a directory and a PersistentVolume that points to it,
 * raises its size limit (size_limit.h), and removes it with the volume. Each node does this for itself, and
 * catches up after it was down or unreachable. A claim whose volume does not fit goes back to the scheduler
 * (helpers/claim_refusals.h).
 *
 * It is driven by watches of claims and volumes, and sleeps while there is nothing to do.
 */
#ifndef KATENA_VOLUME_LOCAL_VOLUMES_H
#define KATENA_VOLUME_LOCAL_VOLUMES_H

#include "client/client.h"

struct local_volumes;

/* Who copies volumes (replication/replication.h); all NULL: nobody. */
struct local_volumes_copies {
    client_watch_fn on_volume; /* hears of all PersistentVolumes */
    int (*fill)(void *arg, const json_t *claim, const char *folder, struct err *err); /* from its snapshot */
    bool (*holds)(void *arg, const char *volume);       /* its data is not to be removed now */
    bool (*is_in_use)(void *arg, const json_t *volume); /* by a pod that has not ended */
    void *arg;
};

struct local_volumes_options {
    struct client *client; /* acts as system:kube-local-volumes; outlives it */
    const char *data_dir;  /* absolute; the volumes lie in "storage" there, unless their class says where */
    const char *path;      /* instead, for new volumes that are not replicated; may be NULL */
    const char *backup;    /* the node's backup target; may be NULL */
    const char *node_name;
    struct local_volumes_copies copies;
    uint32_t (*level)(void *arg); /* the feature level below which no node can go back; NULL: 0 */
    void *level_arg;
    int (*check_host)(const json_t *volume, struct err *err); /* for a mirrored or shared one; may be NULL */
    uint64_t (*replica_space)(int64_t capacity);              /* see volume_fit.h; may be NULL */
    struct trash *trash; /* volume/trash/trash.h; outlives it. NULL: data is deleted at once */
};

struct local_volumes *local_volumes_start(const struct local_volumes_options *options);
void local_volumes_stop(struct local_volumes *l); /* NULL is fine */

#endif
