/* `mkdir -p`. Does I/O, and syncs nothing; any thread. */
#ifndef KATENA_BASE_MKDIRS_H
#define KATENA_BASE_MKDIRS_H

#include "base/err.h"

/* Creates the directory and its missing parents, each with this mode. ERR_IO names the one that failed. */
int mkdirs(const char *path, unsigned mode, struct err *err);

/* The same for the parents alone. */
int mkdirs_above(const char *path, unsigned mode, struct err *err);

#endif
