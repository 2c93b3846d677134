/*
 * Fingerprints of the pieces of a file. See subvolume.h.
 *
 * btrfs never changes an extent that has data, and its address with the transaction that wrote it is unique.
 * So the list of extents that a piece is made of identifies its contents.
 */
#include "volume/cow/subvolume.h"

#include "base/rand.h"
#include "pack/isolated.h"
#include "volume/cow/btrfs_search.h"

#include <endian.h>
#include <linux/btrfs.h>
#include <linux/btrfs_tree.h>
#include <linux/fs.h>
#include <pthread.h>
#include <sodium.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>

#define PIECE_COST 64 /* of memory: callers keep this list and the last, and convert them */

struct listing {
    const struct pack_file *file;
    uint64_t *memory;
    bool ended; /* by the heartbeat or the memory limit, with this error */
    struct err *err;
    struct buf *pieces;
    size_t first; /* the length of pieces before this file */
    uint64_t size;
    uint8_t file_system[BTRFS_FSID_SIZE];
};

/* A pod chooses the offsets and lengths that are hashed. */
static uint8_t key[crypto_shorthash_KEYBYTES];

static void make_key(void)
{
    rand_bytes(key, sizeof(key));
}

static uint64_t hash(const void *bytes, size_t len)
{
    uint64_t out;
    crypto_shorthash((uint8_t *)&out, bytes, len, key);
    return out;
}

/* The last piece, if it has that offset; else a new one. */
static struct subvolume_piece *piece_at(struct listing *l, uint64_t offset)
{
    struct subvolume_piece *end = (void *)(l->pieces->data + l->pieces->len);
    if (l->pieces->len == l->first || end[-1].offset != offset) {
        const uint64_t seed[] = {hash(l->file_system, sizeof(l->file_system)),
                                 MIN(l->size - offset, PACK_PIECE)};
        buf_append(l->pieces, &(struct subvolume_piece){offset, hash(seed, sizeof(seed))}, sizeof(*end));
        end = (void *)(l->pieces->data + l->pieces->len);
    }
    return end - 1;
}

/* An inline extent has its data in place of the fields from disk_bytenr on. */
static void add_extent(struct listing *l, uint64_t start, const void *bytes, size_t len)
{
    struct btrfs_file_extent_item item = {0};
    memcpy(&item, bytes, MIN(len, sizeof(item)));
    bool is_inline = item.type == BTRFS_FILE_EXTENT_INLINE;
    if (!is_inline && (item.type == BTRFS_FILE_EXTENT_PREALLOC || !item.disk_bytenr))
        return;
    uint64_t end = MIN(start + le64toh(is_inline ? item.ram_bytes : item.num_bytes), l->size);
    for (uint64_t at = start, next; at < end; at = next) {
        struct subvolume_piece *piece = piece_at(l, at / PACK_PIECE * PACK_PIECE);
        next = MIN(piece->offset + PACK_PIECE, end);
        const uint64_t part[] = {piece->fingerprint,
                                 at,
                                 next,
                                 item.generation,
                                 is_inline ? hash(bytes, len) : item.disk_bytenr,
                                 is_inline ? 0 : le64toh(item.offset) + at - start};
        piece->fingerprint = hash(part, sizeof(part));
    }
}

/* An extent has at most 128 MiB. */
static void take_extent(void *arg, uint64_t start, const void *bytes, size_t len)
{
    struct listing *l = arg;
    size_t before = l->pieces->len;
    add_extent(l, start, bytes, len);
    size_t added = (l->pieces->len - before) / sizeof(struct subvolume_piece);
    l->ended = pack_charge(l->memory, added * PIECE_COST, l->err) || pack_file_check(l->file, l->err);
}

int subvolume_list_pieces(const struct pack_file *file, uint64_t *memory, struct buf *pieces, struct err *err)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct btrfs_ioctl_fs_info_args fs = {0};
    struct stat st;
    int fd = file->fd, flags = 0;
    pthread_once(&once, make_key);
    if (fstat(fd, &st) != 0 || !S_ISREG(st.st_mode) || st.st_size != file->st.st_size ||
        ioctl(fd, BTRFS_IOC_FS_INFO, &fs) != 0 || ioctl(fd, FS_IOC_GETFLAGS, &flags) != 0 ||
        flags & FS_NOCOW_FL)
        return err_set(err, ERR_METHOD, "the file is not copy-on-write");
    buf_reserve(pieces, sizeof(struct subvolume_piece));
    struct listing l = {
        .file = file, .err = err, .pieces = pieces, .first = pieces->len, .size = (uint64_t)st.st_size};
    l.memory = memory;
    memcpy(l.file_system, fs.fsid, sizeof(l.file_system));
    if (!btrfs_search_until(fd, BTRFS_SEARCH_OWN_TREE, st.st_ino, BTRFS_EXTENT_DATA_KEY, take_extent, &l,
                            &l.ended, err) &&
        !l.ended)
        return 0;
    pieces->len = l.first;
    return l.ended ? err->code : ERR_METHOD;
}
