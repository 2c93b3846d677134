/* For katena check: how many bytes are written per day, which is what wears flash memory out. */
#ifndef KATENA_CMD_CHECK_WEAR_H
#define KATENA_CMD_CHECK_WEAR_H

#include "blockstore/blockstore.h"

#include <jansson.h>

/* Of the store in dir, and of its block device if the kernel has statistics for that. */
json_t *check_wear(struct blockstore *store, const char *dir);
void check_wear_print(const json_t *writes);

#endif
