/*
 * A new volume that is being filled from a snapshot has no PersistentVolume yet. A mark beside its directory
 * says that it is incomplete, and a record in <data-dir>/volume-fills lets the node remove it after a crash.
 *
 * One thread at a time for each claim; the calls block.
 */
#ifndef KATENA_VOLUME_VOLUME_FILL_H
#define KATENA_VOLUME_VOLUME_FILL_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>

/* Whether its directory exists, and has no mark. */
bool volume_fill_is_complete(const json_t *volume);

/* Makes the directory, as size_limit_make does. After a failure, too, the fill has to be discarded. */
int volume_fill_begin(const char *data_dir, json_t *volume, const char *limit, struct err *err);
int volume_fill_end(const char *data_dir, const json_t *volume, struct err *err);

/* Removes the incomplete volume of a claim, if it has one. */
int volume_fill_discard(const char *data_dir, const char *namespace, const char *claim, struct err *err);

/* "NAMESPACE/NAME" of each claim with a record; the caller's. */
json_t *volume_fill_claims(const char *data_dir);

#endif
