/*
 * A node's volume trash (docs/storage/trash.md). It takes the data of deleted local volumes from the
 * provisioner, and deletes it when it expires or the space is needed (pack/disk_reclaim.h). The API lists,
 * purges and restores entries through the service TRASH_SERVICE.
 *
 * An empty trash has no thread and no timer. Any thread; the calls block.
 */
#ifndef KATENA_VOLUME_TRASH_H
#define KATENA_VOLUME_TRASH_H

#include "blob/peer_rpc.h"
#include "client/client.h"

struct trash;

/* Strings are copied; the rest outlives the trash. */
struct trash_options {
    struct client *client; /* the provisioner's */
    struct client *reader; /* may read namespaces */
    struct peer_rpc *rpc;
    const char *data_dir, *node_name;
};

struct trash *trash_start(const struct trash_options *options);
void trash_stop(struct trash *t); /* NULL is fine */

struct trash_caller {
    const atomic_bool *stop; /* ends the offer early */
    /* Fails if the volume is no longer to be deleted. Called after measuring, which can take minutes. */
    int (*confirm)(void *arg, const json_t *volume, struct err *err);
    void *arg;
};

/* Offers the data of a volume that is due for deletion, and that no pod uses. After a success, the caller
 * deletes whatever is still at the volume's path. After a failure it deletes nothing, and tries again. */
int trash_offer(struct trash *t, const json_t *volume, const struct trash_caller *caller, struct err *err);

/* Gives a volume that is to stay its data, if the trash has that: a merge has dropped the volume's deletion,
 * or a restore has created it after a timeout. After a failure the caller tries again. */
int trash_return_data(struct trash *t, const json_t *volume, struct err *err);

#endif
