/*
 * A part of a volume, for subPath. A container of the pod may write to the volume and put a link there at any
 * moment, also between a check and the mount. So the way is gone once, by the kernel and never out of the
 * volume, and what was found is mounted at a place of ours, which the runtime then takes.
 */
#ifndef KATENA_VOLUME_SUB_PATH_H
#define KATENA_VOLUME_SUB_PATH_H

#include "base/err.h"

/* Mounts sub of the volume at root, made as a directory when it is missing, at place. */
int sub_path_mount(const char *root, const char *sub, const char *place, struct err *err);

#endif
