/* The files of a replica; see replica.h. */
#include "mirror/replica.h"

#include "base/fingerprint.h"
#include "base/log.h"
#include "base/mem.h"
#include "codec/json.h"
#include "pack/flow.h"
#include "pack/pack.h"
#include "volume/block/ext4.h"
#include "volume/local/loop_image.h"
#include "volume/volume.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/param.h>
#include <unistd.h>

#define MIB (UINT64_C(1) << 20)
#define SIZE_MIN (256 * MIB)        /* btrfs resizes to no less */
#define BYTES_PER_BITMAP_BYTE 32768 /* of DRBD */
#define UNMOUNT_TRIES 100
#define UNMOUNT_PAUSE_US 100000
#define BTRFS_SUPERBLOCK_OFFSET 65536
#define BTRFS_SUPERBLOCK_SIZE 4096

/* ---- creating ---- */

/* Both nodes compute it, and may run different releases. */
uint64_t replica_size(int64_t capacity)
{
    return MAX(ext4_image_size(capacity), SIZE_MIN);
}

int replica_grow(const struct replica *r, uint64_t bytes, struct err *err)
{
    return loop_image_allocate(r->metadata, roundup(bytes / BYTES_PER_BITMAP_BYTE, MIB) + MIB, err)
               ?: loop_image_allocate(r->image, bytes, err);
}

int replica_reserve(const struct replica *r, struct err *err)
{
    return replica_reserve_note(r, err) ?: volume_make_dirs(r->point, 0755, err);
}

/* It can be busy for a moment: for one, a process that is being started has copies of all descriptors. */
static int unmount_when_idle(const char *point, struct err *err)
{
    int rc = loop_image_unmount(point, 0, err);
    for (int tries = 0; rc && tries < UNMOUNT_TRIES; tries++) {
        usleep(UNMOUNT_PAUSE_US);
        rc = loop_image_unmount(point, 0, err);
    }
    return rc;
}

static int fill(const struct replica *r, const struct replica_source *source, struct err *err)
{
    mem_auto char *data = cow_data_in(r->point);
    if (cow_open(source->path, err) || cow_format(r->image, source->format, err))
        return err->code;
    if (source->format == COW_EXT4
            ? loop_image_mount(r->image, r->point, "ext4", "loop," EXT4_MOUNT_OPTION, err)
            : loop_image_mount(r->image, r->point, "btrfs", "loop," COW_MOUNT_OPTIONS, err))
        return err->code;
    int rc = cow_make_data(r->point, err) ?: pack_copy_folder(source->path, data, source->stop, err);
    return unmount_when_idle(r->point, rc ? NULL : err) ?: rc;
}

/* A restore from a backup may have put a directory there. */
static int make_link(const struct replica *r, struct err *err)
{
    mem_auto char *data = cow_data_in(r->point), *aside = mem_printf("%s.restored", r->link);
    if (rename(r->link, aside) == 0)
        log_warn("storage", "volume %s has newer data on another node: remove %s unless you need it",
                 r->volume, aside);
    return symlink(data, r->link) == 0 && flow_sync(r->root) ? 0 : err_set_errno(err, "link %s", r->link);
}

int replica_create(struct replica *r, const char *id, uint64_t bytes, const struct replica_source *source,
                   struct err *err)
{
    int rc = replica_begin_note(r, id, source ? source->path : NULL, err) ?: cow_create_file(r->image, err) ?: cow_create_file(r->metadata, err);
    rc = rc ?: replica_grow(r, bytes, err);
    if (!rc && source)
        rc = fill(r, source, err) ?: replica_grow(r, bytes, err); /* which may have punched holes */
    rc = rc ?: drbd_create_metadata(&r->resource, r->metadata, err) ?: make_link(r, err);
    json_object_set_new(r->note, "whole", json_true());
    rc = rc ?: replica_save(r, err) ?: replica_reserve(r, err);
    if (rc && r->note)
        replica_delete(r, &(struct err){0});
    return rc;
}

bool replica_is_whole(const struct replica *r)
{
    return json_bool_at(r->note, "whole") && access(r->image, F_OK) == 0 && access(r->metadata, F_OK) == 0;
}

/* btrfs rewrites its superblock at each commit and each fsync, and ext4 at each mount and unmount. The loop
 * device writes past the page cache. */
char *replica_fingerprint(const struct replica *r)
{
    unsigned char block[BTRFS_SUPERBLOCK_SIZE];
    char text[FINGERPRINT_MAX];
    flow_auto_fd int fd = open(r->image, O_RDONLY | O_CLOEXEC);
    posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    bool is_ext4 = ext4_is_in(r->image);
    off_t offset = is_ext4 ? EXT4_SUPERBLOCK_OFFSET : BTRFS_SUPERBLOCK_OFFSET;
    ssize_t size = is_ext4 ? EXT4_SUPERBLOCK_SIZE : BTRFS_SUPERBLOCK_SIZE;
    if (pread(fd, block, (size_t)size, offset) != size || (is_ext4 && !ext4_is_clean(block)))
        return NULL;
    fingerprint(text, block, (size_t)size);
    return mem_strdup(text);
}

/* ---- ending ---- */

static int remove_file(const char *path, struct err *err)
{
    return unlink(path) == 0 || errno == ENOENT ? 0 : err_set_errno(err, "remove %s", path);
}

/* The image becomes `to`, unless that is NULL. */
static int end(struct replica *r, const char *to, bool keeps_link, struct err *err)
{
    mem_auto char *images = mem_printf("%s/" COW_IMAGES, r->root);
    mem_auto char *linked = cow_image_of(r->link), *own = mem_printf("%s" COW_IMAGE, r->point);
    if (access(r->image, F_OK) == 0 && loop_image_unmount(r->point, MNT_DETACH, err))
        return err->code;
    if (to && rename(r->image, to) != 0 && errno != ENOENT)
        return err_set_errno(err, "rename %s", r->image);
    if (remove_file(r->image, err) || remove_file(r->metadata, err))
        return err->code;
    if (!keeps_link && linked && !strcmp(linked, own) && access(own, F_OK) != 0)
        unlink(r->link);
    flow_sync(images);
    return replica_remove_note(r, err);
}

int replica_delete(struct replica *r, struct err *err)
{
    return end(r, NULL, false, err);
}

int replica_dissolve(struct replica *r, struct err *err)
{
    mem_auto char *image = mem_printf("%s" COW_IMAGE, r->point);
    return end(r, image, true, err);
}

static char *retained_path(const struct replica *r, const char *name)
{
    return mem_printf("%s/%s_%s.retained", r->root, r->volume, name);
}

/* The minor makes the name unique. */
char *replica_retained_path(const struct replica *r)
{
    return retained_path(r, json_str(r->note, "doubts") ?: r->resource.minor);
}

int replica_retain(struct replica *r, struct err *err)
{
    mem_auto char *path = replica_retained_path(r);
    return end(r, path, false, err);
}

bool replica_was_retained_as(const struct replica *r, const char *name)
{
    mem_auto char *path = retained_path(r, name);
    return access(path, F_OK) == 0;
}

char *replica_retained(const struct replica *r)
{
    mem_auto char *pattern = mem_printf("%s/%s_*.retained", r->root, r->volume);
    glob_t found = {0};
    char *path = glob(pattern, 0, NULL, &found) == 0 ? mem_strdup(found.gl_pathv[0]) : NULL;
    globfree(&found);
    return path;
}
