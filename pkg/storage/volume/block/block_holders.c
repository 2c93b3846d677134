/* See block_holders.h. */
#include "volume/block/block_holders.h"

#include "base/file.h"
#include "base/mem.h"
#include "base/rand.h"
#include "pack/flow.h"

#include <fcntl.h>
#include <glob.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

dev_t block_device_at(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && S_ISBLK(st.st_mode) ? st.st_rdev : 0;
}

dev_t block_parse_device(const char *text)
{
    char *rest;
    unsigned long high = strtoul(text, &rest, 10);
    return *rest == ':' ? makedev(high, strtoul(rest + 1, NULL, 10)) : 0;
}

int block_read_number(dev_t device, const char *file, int field, uint64_t *out, struct err *err)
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

struct block_holders block_holders_of(dev_t backing, const char *prefix)
{
    mem_auto char *pattern = mem_printf("/sys/dev/block/%u:%u/holders/*/dev", major(backing), minor(backing));
    struct block_holders holders = {0};
    glob_t found = {0};
    glob(pattern, 0, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc && holders.count < BLOCK_HOLDERS_MAX; i++) {
        buf_auto struct buf text = BUF_INIT;
        struct dm_device holder;
        dev_t device = file_read(&text, found.gl_pathv[i], NULL) ? 0 : block_parse_device(buf_str(&text));
        if (device && dm_read_table(device, &holder) && !strncmp(holder.name, prefix, strlen(prefix)))
            holders.devices[holders.count++] = device;
    }
    globfree(&found);
    return holders;
}

static bool is_holder(dev_t device, dev_t backing, const char *prefix)
{
    const struct block_holders holders = block_holders_of(backing, prefix);
    for (size_t i = 0; i < holders.count; i++)
        if (holders.devices[i] == device)
            return true;
    return false;
}

int block_holder_create(const char *prefix, const struct dm_table *table, dev_t *out, struct err *err)
{
    char suffix[BLOCK_HOLDER_SUFFIX_LEN + 1];
    rand_suffix(suffix, BLOCK_HOLDER_SUFFIX_LEN);
    mem_auto char *name = mem_printf("%s%s", prefix, suffix);
    return dm_create(name, table, out, err);
}

static int open_present(dev_t holder, dev_t backing, const char *prefix, struct err *err)
{
    mem_auto char *path = dm_path(holder);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || !is_holder(holder, backing, prefix)) {
        err_set(err, ERR_CONFLICT, "%s is being removed", path);
        flow_close(&fd);
    }
    return fd;
}

static int open_new(const char *prefix, const struct dm_table *table, dev_t *holder, struct err *err)
{
    int fd = block_holder_create(prefix, table, holder, err);
    if (fd >= 0 && dm_resume(*holder, err))
        flow_close(&fd);
    return fd;
}

int block_holder_open(dev_t backing, const char *prefix, const struct dm_table *table, char **path,
                      struct err *err)
{
    block_holders_remove(backing, prefix, false);
    const struct block_holders present = block_holders_of(backing, prefix);
    dev_t holder = present.devices[0];
    int fd = holder ? open_present(holder, backing, prefix, err) : open_new(prefix, table, &holder, err);
    *path = fd >= 0 ? dm_path(holder) : NULL;
    return fd;
}

/* A device has one place for its next table. */
int block_holder_lock(dev_t holder)
{
    mem_auto char *path = dm_path(holder);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd >= 0)
        flock(fd, LOCK_EX);
    return fd;
}

void block_holders_remove(dev_t backing, const char *prefix, bool force)
{
    const struct block_holders holders = block_holders_of(backing, prefix);
    for (size_t i = 0; i < holders.count; i++) {
        struct dm_table failing = {.target = "error"};
        struct dm_device now;
        struct err err;
        if (dm_remove(holders.devices[i]) || !force)
            continue;
        /* Its number may have gone to another device before this one was held open. */
        flow_auto_fd int held = block_holder_lock(holders.devices[i]);
        if (held >= 0 && is_holder(holders.devices[i], backing, prefix) &&
            dm_read_table(holders.devices[i], &now)) {
            failing.sectors = MAX(now.table.sectors, 1);
            dm_replace(holders.devices[i], &failing, &err);
        }
    }
}
