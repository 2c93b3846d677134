/* The name of the PersistentVolume that a node provisions for a claim. Pure. */
#ifndef KATENA_HELPERS_LOCAL_VOLUME_NAME_H
#define KATENA_HELPERS_LOCAL_VOLUME_NAME_H

#include <jansson.h>

/* The caller frees it. It depends on the node, so that a merge keeps the volumes that two sides of a
 * partition have made for one claim. */
char *local_volume_name(const json_t *claim, const char *node);

#endif
