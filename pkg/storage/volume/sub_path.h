/*
 * subPath mounts that are safe from symlink races. A container of the pod may create a link in the volume at
 * any moment, also between a check and the mount. So the kernel resolves the path once, without leaving the
 * volume, and the result is mounted at a path that katena owns, which is passed to the runtime.
 */
#ifndef KATENA_VOLUME_SUB_PATH_H
#define KATENA_VOLUME_SUB_PATH_H

#include "base/err.h"

/* Mounts sub of the volume at root, made as a directory when it is missing, at place. */
int sub_path_mount(const char *root, const char *sub, const char *place, struct err *err);

#endif
