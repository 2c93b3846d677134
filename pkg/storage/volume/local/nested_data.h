/* Keeps a volume from being deleted while its directory has another volume or the backup. Any thread. */
#ifndef KATENA_VOLUME_NESTED_DATA_H
#define KATENA_VOLUME_NESTED_DATA_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>

struct nested_data;

/* backup: the node's backup target, or NULL. */
struct nested_data *nested_data_new(const char *backup);
void nested_data_free(struct nested_data *n);

/* Of each PersistentVolume that a watch shows. is_here: it exists, and is this node's. */
void nested_data_note(struct nested_data *n, const json_t *volume, bool is_here);
/* ERR_FORBIDDEN names what is in the volume's directory. ERR_UNAVAILABLE: the backup's directory hangs.
 * Blocks. */
int nested_data_check(struct nested_data *n, const json_t *volume, struct err *err);

#endif
