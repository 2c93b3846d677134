/* The end of katena check: what a node keeps on its disk, and what a year will add. */
#ifndef KATENA_CMD_CHECK_ROOM_H
#define KATENA_CMD_CHECK_ROOM_H

#include <jansson.h>
#include <stdint.h>

/* Measures it; the result is the caller's. The node may be running. storage_path may be NULL. A
 * retention of 0 is the default. */
json_t *check_room(const char *data_dir, const char *storage_path, int64_t retention_us);
void check_room_print(const json_t *usage);

#endif
