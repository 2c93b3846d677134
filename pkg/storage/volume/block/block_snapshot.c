/* See block_snapshot.h. */
#include "volume/block/block_snapshot.h"

#include "base/mem.h"
#include "pack/disk_reserve.h"
#include "pack/flow.h"
#include "volume/block/block_holders.h"
#include "volume/local/loop_image.h"

#include <ctype.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#define ORIGIN_PREFIX "katena-origin-"
#define SNAPSHOT_PREFIX "katena-snapshot-"
#define SECTOR 512
#define CHUNK_MIN_SECTORS 64
#define CHUNKS_MAX (1U << 20) /* the kernel keeps 32 bytes for each that it has saved */
#define STORE_MIN (UINT64_C(8) << 20)
#define STAT_WRITTEN_SECTORS 6 /* a field of a device's file "stat" */

/* ---- origins ---- */

/* 0: it is no origin, or has been detached. */
static dev_t backing_of(dev_t origin)
{
    struct dm_device device;
    return dm_read_table(origin, &device) && !strncmp(device.name, ORIGIN_PREFIX, strlen(ORIGIN_PREFIX))
               ? block_parse_device(device.table.parameters)
               : 0;
}

/* The name in sysfs is read first, because opening the control device can load the module. */
bool block_is_origin(dev_t device)
{
    mem_auto char *path = mem_printf("/sys/dev/block/%u:%u/dm", major(device), minor(device));
    return access(path, F_OK) == 0 && backing_of(device);
}

static int origin_table(dev_t backing, bool discards, struct dm_table *out, struct err *err)
{
    snprintf(out->target, sizeof(out->target), discards ? "linear" : "snapshot-origin");
    snprintf(out->parameters, sizeof(out->parameters), "%u:%u%s", major(backing), minor(backing),
             discards ? " 0" : "");
    return block_read_number(backing, "size", 0, &out->sectors, err);
}

static int set_table(dev_t origin, bool discards, struct err *err)
{
    struct dm_table table;
    if (!block_is_origin(origin))
        return 0;
    flow_auto_fd int held = block_holder_lock(origin);
    dev_t backing = backing_of(origin);
    if (held < 0 || !backing)
        return err_set(err, ERR_UNAVAILABLE, "the volume has been unmounted");
    return origin_table(backing, discards, &table, err) ?: dm_replace(origin, &table, err);
}

/* A container may still have the file system mounted. Then its origin is taken, and so its superblock. */
int block_origin_open(const char *backing_path, char **path, struct err *err)
{
    dev_t backing = block_device_at(backing_path);
    struct dm_table table;
    *path = NULL;
    if (!dm_is_available()) {
        err_set(err, ERR_METHOD, "the kernel has no device mapper");
        return -1;
    }
    block_holders_remove(backing, SNAPSHOT_PREFIX, false);
    return origin_table(backing, false, &table, err)
               ? -1
               : block_holder_open(backing, ORIGIN_PREFIX, &table, path, err);
}

int block_origin_refresh(dev_t origin, struct err *err)
{
    return set_table(origin, false, err);
}

int block_origin_allow_discards(dev_t origin, struct err *err)
{
    if (block_is_origin(origin))
        block_holders_remove(backing_of(origin), SNAPSHOT_PREFIX, true);
    return set_table(origin, true, err);
}

int block_origin_version(dev_t origin, char *text, size_t size, struct err *err)
{
    struct dm_device device;
    uint64_t written = 0;
    if (!dm_read_table(origin, &device))
        return err_set_errno(err, "examine dm-%u", minor(origin));
    if (block_read_number(origin, "stat", STAT_WRITTEN_SECTORS, &written, err))
        return err->code;
    snprintf(text, size, "%.*s %" PRIu64, (int)strlen(ORIGIN_PREFIX) + BLOCK_HOLDER_SUFFIX_LEN, device.name,
             written);
    return 0;
}

void block_release(const char *backing, bool force)
{
    block_holders_remove(block_device_at(backing), SNAPSHOT_PREFIX, true);
    block_holders_remove(block_device_at(backing), ORIGIN_PREFIX, force);
}

/* ---- snapshots ---- */

/* Returns a descriptor of a loop device on an unnamed sparse file, or -1. */
static int open_store(const char *dir, uint64_t wanted, struct err *err)
{
    uint64_t bytes = MIN(wanted, disk_reserve_available(dir) / 2);
    if (bytes < MIN(wanted, STORE_MIN)) {
        err_set(err, ERR_TOO_LARGE, "the disk of %s has no free space for a snapshot", dir);
        return -1;
    }
    flow_auto_fd int fd = open(dir, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    if (fd < 0 || ftruncate(fd, (off_t)bytes) != 0) {
        err_set_errno(err, "create a file for a snapshot in %s", dir);
        return -1;
    }
    mem_auto char *file = mem_printf("/proc/self/fd/%d", fd), *device = NULL;
    return loop_image_attach(file, &device, err);
}

int block_snapshot_create(dev_t origin, const char *dir, dev_t *out, struct err *err)
{
    struct dm_table table = {.target = "snapshot"};
    dev_t backing = backing_of(origin);
    uint64_t chunk = CHUNK_MIN_SECTORS;
    struct stat st;
    if (block_read_number(backing, "size", 0, &table.sectors, err))
        return -1;
    while (table.sectors / chunk > CHUNKS_MAX)
        chunk *= 2;
    flow_auto_fd int store = open_store(dir, (table.sectors + chunk) * SECTOR, err);
    if (store < 0)
        return -1;
    if (fstat(store, &st) != 0) {
        err_set_errno(err, "examine a loop device");
        return -1;
    }
    snprintf(table.parameters, sizeof(table.parameters), "%u:%u %u:%u N %" PRIu64, major(backing),
             minor(backing), major(st.st_rdev), minor(st.st_rdev), chunk);
    int fd = block_holder_create(SNAPSHOT_PREFIX, &table, out, err);
    /* The origin learns at a resume at which boundaries it has to split writes. */
    if (fd >= 0 && block_origin_refresh(origin, err))
        flow_close(&fd);
    return fd;
}

int block_snapshot_begin(dev_t snapshot, struct err *err)
{
    return dm_resume(snapshot, err);
}

/* The status of a valid one begins with the number of its sectors in use. */
int block_snapshot_check(dev_t snapshot, struct err *err)
{
    struct dm_device device;
    if (!dm_read_status(snapshot, &device) || strcmp(device.table.target, "snapshot") != 0)
        return err_set(err, ERR_UNAVAILABLE, "the volume was unmounted while it was copied");
    return isdigit((unsigned char)*device.table.parameters)
               ? 0
               : err_set(
                     err, ERR_TOO_LARGE,
                     "the node's disk had no space for what the pods overwrote while the volume was copied");
}
