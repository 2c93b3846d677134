/* See block_snapshot.h. What belongs to a backing device is found among its holders in sysfs. */
#include "volume/block/block_snapshot.h"

#include "base/file.h"
#include "base/mem.h"
#include "base/rand.h"
#include "pack/disk_reserve.h"
#include "pack/flow.h"
#include "volume/block/device_mapper.h"
#include "volume/local/loop_image.h"

#include <ctype.h>
#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#define ORIGIN_PREFIX "katena-origin-"
#define SNAPSHOT_PREFIX "katena-snapshot-"
#define SUFFIX_LEN 12
#define HOLDERS_MAX 64
#define SECTOR 512
#define CHUNK_MIN_SECTORS 64
#define CHUNKS_MAX (1U << 20) /* the kernel keeps 32 bytes for each that it has saved */
#define STORE_MIN (UINT64_C(8) << 20)
#define STAT_WRITTEN_SECTORS 6 /* a field of a device's file "stat" */

/* ---- sysfs ---- */

/* Of "MAJOR:MINOR"; 0: it is not that. */
static dev_t parse_device(const char *text)
{
    char *rest;
    unsigned long high = strtoul(text, &rest, 10);
    return *rest == ':' ? makedev(high, strtoul(rest + 1, NULL, 10)) : 0;
}

static int read_number(dev_t device, const char *file, int field, uint64_t *out, struct err *err)
{
    mem_auto char *path = mem_printf("/sys/dev/block/%u:%u/%s", major(device), minor(device), file);
    buf_auto struct buf text = BUF_INIT;
    if (file_read(&text, path, err))
        return err->code;
    const char *at = buf_str(&text);
    for (int i = 0; i <= field; i++) {
        char *end;
        *out = strtoull(at, &end, 10);
        if (end == at)
            return err_set(err, ERR_IO, "%s has too few numbers", path);
        at = end;
    }
    return 0;
}

struct holders {
    dev_t devices[HOLDERS_MAX];
    size_t count;
};

/* The devices above a backing device whose names begin so. */
static struct holders holders_of(dev_t backing, const char *prefix)
{
    mem_auto char *pattern = mem_printf("/sys/dev/block/%u:%u/holders/*/dev", major(backing), minor(backing));
    struct holders holders = {0};
    glob_t found = {0};
    glob(pattern, 0, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc && holders.count < HOLDERS_MAX; i++) {
        buf_auto struct buf text = BUF_INIT;
        struct dm_device holder;
        dev_t device = file_read(&text, found.gl_pathv[i], NULL) ? 0 : parse_device(buf_str(&text));
        if (device && dm_read_table(device, &holder) && !strncmp(holder.name, prefix, strlen(prefix)))
            holders.devices[holders.count++] = device;
    }
    globfree(&found);
    return holders;
}

static int create(const char *prefix, const struct dm_table *table, dev_t *out, struct err *err)
{
    char suffix[SUFFIX_LEN + 1];
    rand_suffix(suffix, SUFFIX_LEN);
    mem_auto char *name = mem_printf("%s%s", prefix, suffix);
    return dm_create(name, table, out, err);
}

/* ---- origins ---- */

/* 0: it is no origin, or has been detached. */
static dev_t backing_of(dev_t origin)
{
    struct dm_device device;
    return dm_read_table(origin, &device) && !strncmp(device.name, ORIGIN_PREFIX, strlen(ORIGIN_PREFIX))
               ? parse_device(device.table.parameters)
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
    return read_number(backing, "size", 0, &out->sectors, err);
}

/* A device has one place for its next table, so changes take turns. */
static int lock(dev_t device)
{
    mem_auto char *path = dm_path(device);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd >= 0)
        flock(fd, LOCK_EX);
    return fd;
}

static int set_table(dev_t origin, bool discards, struct err *err)
{
    struct dm_table table;
    if (!block_is_origin(origin))
        return 0;
    flow_auto_fd int held = lock(origin);
    dev_t backing = backing_of(origin);
    if (held < 0 || !backing)
        return err_set(err, ERR_UNAVAILABLE, "the volume has been unmounted");
    return origin_table(backing, discards, &table, err) ?: dm_replace(origin, &table, err);
}

static void remove_holders(dev_t backing, const char *prefix, bool force)
{
    const struct holders holders = holders_of(backing, prefix);
    for (size_t i = 0; i < holders.count; i++) {
        struct dm_table failing = {.target = "error"};
        struct dm_device now;
        struct err err;
        if (dm_remove(holders.devices[i]) || !force)
            continue;
        /* Its number may have gone to another device before this one was held open. */
        flow_auto_fd int held = lock(holders.devices[i]);
        const struct holders current = holders_of(backing, prefix);
        bool is_same = false;
        for (size_t k = 0; k < current.count; k++)
            is_same |= current.devices[k] == holders.devices[i];
        if (held >= 0 && is_same && dm_read_table(holders.devices[i], &now)) {
            failing.sectors = MAX(now.table.sectors, 1);
            dm_replace(holders.devices[i], &failing, &err);
        }
    }
}

static dev_t device_at(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && S_ISBLK(st.st_mode) ? st.st_rdev : 0;
}

/* Takes the descriptor, and returns -1. */
static int give_up(int fd)
{
    flow_close(&fd);
    return -1;
}

static int open_present(dev_t origin, dev_t backing, struct err *err)
{
    mem_auto char *path = dm_path(origin);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd >= 0 && backing_of(origin) == backing)
        return fd;
    err_set(err, ERR_CONFLICT, "%s is being removed", path);
    return give_up(fd);
}

static int open_new(dev_t backing, dev_t *origin, struct err *err)
{
    struct dm_table table;
    int fd = origin_table(backing, false, &table, err) ? -1 : create(ORIGIN_PREFIX, &table, origin, err);
    return fd >= 0 && !dm_resume(*origin, err) ? fd : give_up(fd);
}

/* A container may still have the file system mounted. Then its origin is taken, and so its superblock. */
int block_origin_open(const char *backing_path, char **path, struct err *err)
{
    dev_t backing = device_at(backing_path);
    *path = NULL;
    if (!dm_is_available()) {
        err_set(err, ERR_METHOD, "the kernel has no device mapper");
        return -1;
    }
    remove_holders(backing, SNAPSHOT_PREFIX, false);
    remove_holders(backing, ORIGIN_PREFIX, false);
    const struct holders present = holders_of(backing, ORIGIN_PREFIX);
    dev_t origin = present.devices[0];
    int fd = origin ? open_present(origin, backing, err) : open_new(backing, &origin, err);
    if (fd >= 0)
        *path = dm_path(origin);
    return fd;
}

int block_origin_refresh(dev_t origin, struct err *err)
{
    return set_table(origin, false, err);
}

int block_origin_allow_discards(dev_t origin, struct err *err)
{
    if (block_is_origin(origin))
        remove_holders(backing_of(origin), SNAPSHOT_PREFIX, true);
    return set_table(origin, true, err);
}

int block_origin_version(dev_t origin, char *text, size_t size, struct err *err)
{
    struct dm_device device;
    uint64_t written = 0;
    if (!dm_read_table(origin, &device))
        return err_set_errno(err, "examine dm-%u", minor(origin));
    if (read_number(origin, "stat", STAT_WRITTEN_SECTORS, &written, err))
        return err->code;
    snprintf(text, size, "%.*s %" PRIu64, (int)strlen(ORIGIN_PREFIX) + SUFFIX_LEN, device.name, written);
    return 0;
}

void block_release(const char *backing, bool force)
{
    remove_holders(device_at(backing), SNAPSHOT_PREFIX, true);
    remove_holders(device_at(backing), ORIGIN_PREFIX, force);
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
    if (read_number(backing, "size", 0, &table.sectors, err))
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
    int fd = create(SNAPSHOT_PREFIX, &table, out, err);
    /* The origin learns at a resume at which boundaries it has to split writes. */
    return fd >= 0 && !block_origin_refresh(origin, err) ? fd : give_up(fd);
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
