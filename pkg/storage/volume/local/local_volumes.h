/*
 * The provisioner of local volumes (rancher.io/local-path and katena.io/kept): makes a directory on this node
 * for each claim that the scheduler has sent here, with a PersistentVolume that leads to it, raises its limit
 * (size_limit.h), and removes it with the volume. Each node does so for itself; what became due while it was
 * away it does when it is back.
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
    bool (*holds)(void *arg, const char *volume); /* its data is not to be removed now */
    void *arg;
};

struct local_volumes_options {
    struct client *client; /* acts as system:kube-local-volumes; outlives it */
    const char *data_dir;  /* absolute; the volumes lie in "storage" there, unless their class says where */
    const char *node_name;
    struct local_volumes_copies copies;
};

struct local_volumes *local_volumes_start(const struct local_volumes_options *options);
void local_volumes_stop(struct local_volumes *l); /* NULL is fine */

#endif
