/*
 * The devices that katena has stacked on a block device. They are found among its holders in sysfs, by the
 * beginnings of their names. Any thread; the calls block.
 */
#ifndef KATENA_VOLUME_BLOCK_HOLDERS_H
#define KATENA_VOLUME_BLOCK_HOLDERS_H

#include "volume/block/device_mapper.h"

#include <stddef.h>

#define BLOCK_HOLDERS_MAX 64
#define BLOCK_HOLDER_SUFFIX_LEN 12

struct block_holders {
    dev_t devices[BLOCK_HOLDERS_MAX];
    size_t count;
};

/* Of a device node; of a text that begins "MAJOR:MINOR". 0: it is not that. */
dev_t block_device_at(const char *path);
dev_t block_parse_device(const char *text);
/* A number of one of a device's files in sysfs. The first field is 0. */
int block_read_number(dev_t device, const char *file, int field, uint64_t *out, struct err *err);

struct block_holders block_holders_of(dev_t backing, const char *prefix);
/* As dm_create, with a random name that has the prefix. */
int block_holder_create(const char *prefix, const struct dm_table *table, dev_t *out, struct err *err);
/* Returns a descriptor of the one holder with that prefix, or -1. One that is still in use is shared.
 * Otherwise it is created with the table. *path, that of the holder, is the caller's. */
int block_holder_open(dev_t backing, const char *prefix, const struct dm_table *table, char **path,
                      struct err *err);
/* Returns a descriptor that has to be held while the table is changed, or -1. */
int block_holder_lock(dev_t holder);
/* With force, one that is still open is detached from the backing device, and gives I/O errors. */
void block_holders_remove(dev_t backing, const char *prefix, bool force);

#endif
