/* See device_mapper.h. */
#include "volume/block/device_mapper.h"

#include "base/mem.h"
#include "pack/flow.h"
#include "volume/drivers/host_program.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#define CONTROL "/dev/mapper/control"
/* The flags of a udev cookie: the event comes from the device's owner, and the rules of subsystems, of disks
 * and of other packages are not to run. */
#define UDEV_COOKIE ((0x40U | 0x02U | 0x04U | 0x08U) << 16)

struct request {
    struct dm_ioctl head;
    struct dm_target_spec target;
    char text[256];
};

static struct request request_for(dev_t device, uint32_t flags)
{
    return (struct request){.head = {.version = {DM_VERSION_MAJOR},
                                     .data_size = sizeof(struct request),
                                     .data_start = offsetof(struct request, target),
                                     .flags = flags,
                                     .event_nr = UDEV_COOKIE,
                                     .dev = device}};
}

/* False with errno. */
static bool send_request(unsigned long command, struct request *request)
{
    int fd = open(CONTROL, O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool done = ioctl(fd, command, request) == 0;
    int why = errno;
    close(fd);
    errno = why;
    return done;
}

bool dm_is_available(void)
{
    if (access(CONTROL, F_OK) != 0)
        host_program_run((const char *[]){"modprobe", "dm-snapshot", NULL}, 0, &(struct err){0});
    struct request version = request_for(0, 0);
    return send_request(DM_VERSION, &version);
}

char *dm_path(dev_t device)
{
    return mem_printf("/dev/dm-%u", minor(device));
}

static int load(dev_t device, const struct dm_table *table, struct err *err)
{
    struct request request = request_for(device, 0);
    request.head.target_count = 1;
    request.target.length = table->sectors;
    snprintf(request.target.target_type, sizeof(request.target.target_type), "%s", table->target);
    snprintf(request.text, sizeof(request.text), "%s", table->parameters);
    return send_request(DM_TABLE_LOAD, &request)
               ? 0
               : err_set_errno(err, "load the target %s of the device mapper", table->target);
}

int dm_resume(dev_t device, struct err *err)
{
    struct request request = request_for(device, DM_SKIP_LOCKFS_FLAG);
    return send_request(DM_DEV_SUSPEND, &request) ? 0 : err_set_errno(err, "resume dm-%u", minor(device));
}

int dm_replace(dev_t device, const struct dm_table *table, struct err *err)
{
    return load(device, table, err) ?: dm_resume(device, err);
}

bool dm_remove(dev_t device)
{
    struct request request = request_for(device, 0);
    return send_request(DM_DEV_REMOVE, &request) || errno == ENXIO;
}

int dm_create(const char *name, const struct dm_table *table, dev_t *out, struct err *err)
{
    struct request request = request_for(0, 0);
    snprintf(request.head.name, sizeof(request.head.name), "%s", name);
    if (!send_request(DM_DEV_CREATE, &request)) {
        err_set_errno(err, "create a device of the device mapper");
        return -1;
    }
    *out = request.head.dev;
    mem_auto char *path = dm_path(*out);
    int fd = -1;
    if (!load(*out, table, err) && (fd = open(path, O_RDONLY | O_CLOEXEC)) < 0)
        err_set_errno(err, "open %s", path);
    request = request_for(*out, DM_DEFERRED_REMOVE); /* at once if it could not be opened */
    send_request(DM_DEV_REMOVE, &request);
    return fd;
}

static bool read_device(dev_t device, uint32_t flags, struct dm_device *out)
{
    struct request request = request_for(device, flags | DM_NOFLUSH_FLAG);
    *out = (struct dm_device){0};
    if (!send_request(DM_TABLE_STATUS, &request))
        return false;
    snprintf(out->name, sizeof(out->name), "%s", request.head.name);
    if (request.head.target_count != 1 || request.head.flags & DM_BUFFER_FULL_FLAG)
        return true;
    out->table.sectors = request.target.length;
    snprintf(out->table.target, sizeof(out->table.target), "%s", request.target.target_type);
    snprintf(out->table.parameters, sizeof(out->table.parameters), "%.*s",
             (int)sizeof(out->table.parameters) - 1, request.text);
    return true;
}

bool dm_read_table(dev_t device, struct dm_device *out)
{
    return read_device(device, DM_STATUS_TABLE_FLAG, out);
}

bool dm_read_status(dev_t device, struct dm_device *out)
{
    return read_device(device, 0, out);
}
