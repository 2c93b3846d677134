/*
 * Aborts the NFS requests of stopping pods to a shared volume's export that has gone for good. A process that
 * closes a file waits until the server has its data, and no signal ends that wait, so the pod would never
 * exit. A server that is only down keeps its export, and its clients wait.
 */
#ifndef KATENA_SHARE_STALE_MOUNTS_H
#define KATENA_SHARE_STALE_MOUNTS_H

#include "client/client.h"

/* One pass over the mount table of this node. volumes is an array of those with an export, as a watch has
 * shown them. Returns the time until the next pass is due, or RECONCILE_NEVER. Blocks; any thread. */
int64_t stale_mounts_abort(struct client *client, const char *data_dir, const char *table,
                           const json_t *volumes);

#endif
