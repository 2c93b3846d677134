/* See flush_bypass.h. The target "delay" is the one that has a separate device for flushes. Its delays are 0.
 */
#include "mirror/flush_bypass.h"

#include "base/log.h"
#include "base/mem.h"
#include "pack/flow.h"
#include "volume/block/block_holders.h"
#include "volume/block/block_snapshot.h"
#include "volume/local/loop_image.h"

#include <stdio.h>
#include <sys/sysmacros.h>

#define PREFIX "katena-flush-"

/* DRBD has its own loop device exclusively. A flush of any other syncs the same file. */
static int open_bypass(dev_t drbd, const char *image, char **device, struct err *err)
{
    struct dm_table table = {.target = "delay"};
    mem_auto char *path = NULL;
    flow_auto_fd int held = loop_image_attach(image, &path, err);
    if (held < 0 || block_read_number(drbd, "size", 0, &table.sectors, err))
        return -1;
    dev_t loop = block_device_at(path);
    snprintf(table.parameters, sizeof(table.parameters), "%u:%u 0 0 %u:%u 0 0 %u:%u 0 0", major(drbd),
             minor(drbd), major(drbd), minor(drbd), major(loop), minor(loop));
    return block_holder_open(drbd, PREFIX, &table, device, err);
}

int flush_bypass_open(const char *drbd, const char *image, char **device)
{
    struct err why = {0};
    int fd = dm_is_available() ? open_bypass(block_device_at(drbd), image, device, &why) : -1;
    if (why.code)
        log_warn("storage", "%s may hang if it loses its peer during a flush: %s", drbd, why.message);
    if (fd < 0)
        *device = mem_strdup(drbd);
    return fd;
}

int flush_bypass_refresh(const char *drbd, struct err *err)
{
    dev_t backing = block_device_at(drbd);
    const struct block_holders bypasses = block_holders_of(backing, PREFIX);
    struct dm_device bypass;
    if (!bypasses.count)
        return 0;
    flow_auto_fd int held = block_holder_lock(bypasses.devices[0]);
    if (held < 0 || !dm_read_table(bypasses.devices[0], &bypass) ||
        block_parse_device(bypass.table.parameters) != backing)
        return err_set(err, ERR_UNAVAILABLE, "the volume has been unmounted");
    return block_read_number(backing, "size", 0, &bypass.table.sectors, err)
               ?: dm_replace(bypasses.devices[0], &bypass.table, err);
}

void flush_bypass_release(const char *drbd, bool force)
{
    const struct block_holders bypasses = block_holders_of(block_device_at(drbd), PREFIX);
    for (size_t i = 0; i < bypasses.count; i++) {
        mem_auto char *path = dm_path(bypasses.devices[i]);
        block_release(path, force);
    }
    block_holders_remove(block_device_at(drbd), PREFIX, force);
    block_release(drbd, force);
}
