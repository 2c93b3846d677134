/*
 * Marks a volume that `katena restore` has left out, with a file beside its directory. While that file
 * exists, no pod gets the volume and no copy is made of it, so an empty directory cannot take the place of
 * the data. Any thread; path is the volume's.
 */
#ifndef KATENA_VOLUME_UNRESTORED_H
#define KATENA_VOLUME_UNRESTORED_H

#include "base/err.h"

/* Durable. why is for whoever finds the file. */
int unrestored_mark(const char *path, const char *why, struct err *err);
void unrestored_clear(const char *path);
/* ERR_UNAVAILABLE: it is marked. */
int unrestored_check(const char *path, struct err *err);

#endif
