/*
 * Auto-deploying manifests: applies the files in <data-dir>/manifests at startup and whenever one changes
 * (docs/workloads/manifests.md).
 */
#ifndef KATENA_MANIFEST_MANIFEST_H
#define KATENA_MANIFEST_MANIFEST_H

#include "blob/peer_rpc.h"
#include "client/client.h"

/* The node holds a shared flock on it while it applies files. */
#define MANIFEST_FOLDER "manifests"

struct manifests;

struct manifests_options {
    struct client *client; /* borrowed until the stop, and nobody else's */
    const char *data_dir;
    const char *node_name;
    const json_t *disabled;        /* names for manifest_has_name, borrowed until the stop; NULL: none */
    struct peer_rpc *rpc;          /* NULL: other servers' files count as they were applied */
    json_t *(*servers)(void *arg); /* the names of the other live ones, in an array that the caller frees */
    void *servers_arg;
};

struct manifests *manifests_start(const struct manifests_options *options);
void manifests_stop(struct manifests *m); /* NULL is fine */

#endif
