/* Reads the items of a btrfs tree. It takes CAP_SYS_ADMIN. Any thread. */
#ifndef KATENA_VOLUME_BTRFS_SEARCH_H
#define KATENA_VOLUME_BTRFS_SEARCH_H

#include "base/err.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define BTRFS_SEARCH_OWN_TREE 0 /* the subvolume that the descriptor is in */

/* offset: the last part of the item's key. item is borrowed, and not aligned. */
typedef void btrfs_item_fn(void *arg, uint64_t offset, const void *item, size_t len);

/* Calls fn for all items of one object and type, in the order of their offsets. */
int btrfs_search(int fd, uint64_t tree, uint64_t object, uint32_t type, btrfs_item_fn *fn, void *arg,
                 struct err *err);
/* The same, until fn sets *done. */
int btrfs_search_until(int fd, uint64_t tree, uint64_t object, uint32_t type, btrfs_item_fn *fn, void *arg,
                       const bool *done, struct err *err);

#endif
