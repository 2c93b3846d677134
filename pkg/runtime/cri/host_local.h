/*
 * The pod IPs that the CNI plugin host-local has reserved on this node. Each is a file that is named after
 * the address, and begins with the ID of its sandbox. The plugin does not sync these files, and frees one
 * only when it is given that ID. Any thread that may block.
 */
#ifndef KATENA_CRI_HOST_LOCAL_H
#define KATENA_CRI_HOST_LOCAL_H

#include <jansson.h>
#include <stdbool.h>

/* By address, the sandbox ID in each file, or "" if it has none. The caller's. Files that cannot be read are
 * left out. */
json_t *host_local_reservations(const char *data_dir);

/* Frees an address if its owner is still this one, and no migrated pod has it (migration/lent_ips.h). Returns
 * whether it has done so. */
bool host_local_free(const char *data_dir, const char *address, const char *owner);

#endif
