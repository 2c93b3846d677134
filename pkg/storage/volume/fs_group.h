/* Applies securityContext.fsGroup: sets the group ownership of a volume that is not the pod's own. */
#ifndef KATENA_VOLUME_FS_GROUP_H
#define KATENA_VOLUME_FS_GROUP_H

#include "base/err.h"

#include <stdbool.h>
#include <sys/types.h>

/* Gives all below path, and itself, to the group, which may read and write it, and what is made there later.
 * if_needed: nothing where path itself is so already. Other pods may be at work there: no link is followed.
 */
int fs_group_set(const char *path, gid_t group, bool if_needed, struct err *err);

#endif
