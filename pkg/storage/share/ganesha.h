/*
 * One NFS-Ganesha for one volume. It outlives katena. It has the volume mounted in a namespace of its own, as
 * a container would, so whatever waits for or kills a volume's containers does the same with it.
 *
 * Its files are in DATA_DIR/shares/VOLUME. One thread at a time; the calls block.
 */
#ifndef KATENA_SHARE_GANESHA_H
#define KATENA_SHARE_GANESHA_H

#include "base/err.h"

#include <jansson.h>

/* ERR_UNAVAILABLE, with the remedy, if the host lacks it. */
int ganesha_check(struct err *err);

/* Starts it unless it runs for that export (share_plan.h). */
int ganesha_serve(const char *data_dir, const char *volume, const json_t *export, struct err *err);
/* Ends it, and removes its files. */
void ganesha_remove(const char *data_dir, const char *volume);
/* Ends it. The next one lets its clients reclaim their locks. */
void ganesha_stop(const char *data_dir, const char *volume);

/* A new object with a member for each volume that has such files. */
json_t *ganesha_volumes(const char *data_dir);

#endif
