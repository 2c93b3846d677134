/* See btrfs_search.h. */
#include "volume/cow/btrfs_search.h"

#include "base/mem.h"

#include <linux/btrfs.h>
#include <string.h>
#include <sys/ioctl.h>

#define RESULT_BYTES ((size_t)128 * 1024) /* more than the largest item */

int btrfs_search(int fd, uint64_t tree, uint64_t object, uint32_t type, btrfs_item_fn *fn, void *arg,
                 struct err *err)
{
    return btrfs_search_until(fd, tree, object, type, fn, arg, &(bool){false}, err);
}

int btrfs_search_until(int fd, uint64_t tree, uint64_t object, uint32_t type, btrfs_item_fn *fn, void *arg,
                       const bool *done, struct err *err)
{
    mem_auto struct btrfs_ioctl_search_args_v2 *search = mem_alloc(sizeof(*search) + RESULT_BYTES);
    for (uint64_t next = 0;;) {
        search->buf_size = RESULT_BYTES;
        search->key = (struct btrfs_ioctl_search_key){.tree_id = tree,
                                                      .min_objectid = object,
                                                      .max_objectid = object,
                                                      .min_type = type,
                                                      .max_type = type,
                                                      .min_offset = next,
                                                      .max_offset = UINT64_MAX,
                                                      .max_transid = UINT64_MAX,
                                                      .nr_items = UINT32_MAX};
        if (ioctl(fd, BTRFS_IOC_TREE_SEARCH_V2, search) != 0)
            return err_set_errno(err, "read the metadata of btrfs");
        if (!search->key.nr_items)
            return 0;
        const char *at = (const char *)search->buf;
        for (uint32_t i = 0; i < search->key.nr_items; i++) {
            struct btrfs_ioctl_search_header header;
            memcpy(&header, at, sizeof(header));
            fn(arg, header.offset, at + sizeof(header), header.len);
            if (*done)
                return 0;
            at += sizeof(header) + header.len;
            next = header.offset + 1;
        }
    }
}
