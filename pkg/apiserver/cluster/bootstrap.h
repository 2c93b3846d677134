/*
 * The bootstrap objects of every cluster: namespaces, built-in roles, the Service of the API. Missing ones
 * are created at startup.
 */
#ifndef KATENA_CLUSTER_BOOTSTRAP_H
#define KATENA_CLUSTER_BOOTSTRAP_H

#include "context/shared.h"

int bootstrap_run(struct api_server *server, struct err *err);

/* The StorageClass with which a cluster begins; the caller's. */
json_t *bootstrap_storage_class(void);

#endif
