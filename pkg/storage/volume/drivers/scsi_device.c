/* See scsi_device.h. */
#include "volume/drivers/scsi_device.h"

#include "base/buf.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/subprocess.h"
#include "codec/json.h"
#include "volume/drivers/host_program.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LOOK_MS 100
#define LOOKS 100

json_t *scsi_device_glob(const char *format, ...)
{
    char pattern[PATH_MAX];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(pattern, sizeof(pattern), format, arguments);
    va_end(arguments);
    json_t *names = json_array();
    glob_t found = {0};
    glob(pattern, 0, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        mem_auto char *real = realpath(found.gl_pathv[i], NULL);
        if (real)
            json_array_append_new(names, json_string(strrchr(real, '/') + 1));
    }
    globfree(&found);
    return names;
}

static const char *name_at(const json_t *names, size_t index)
{
    return json_or_empty_(json_array_get(names, index));
}

json_t *scsi_device_linked(const char *dir, const json_t *patterns)
{
    json_t *paths = json_array();
    for (size_t i = 0; i < json_array_size(patterns); i++) {
        json_auto_t *found = scsi_device_glob("%s/%s", dir, name_at(patterns, i));
        json_array_extend(paths, found);
    }
    return paths;
}

/* What has come of it shows in the kernel's devices. */
static void tell_kernel(const char *file, const char *text)
{
    int fd = open(file, O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        return;
    dprintf(fd, "%s", text);
    close(fd);
}

void scsi_device_scan(const char *host, int lun)
{
    mem_auto char *file = mem_printf("/sys/class/scsi_host/%s/scan", host),
                  *what = lun < 0 ? mem_strdup("- - -") : mem_printf("- - %d", lun);
    tell_kernel(file, what);
}

void scsi_device_scan_fibre(void)
{
    json_auto_t *hosts = scsi_device_glob("/sys/class/fc_host/*");
    for (size_t i = 0; i < json_array_size(hosts); i++)
        scsi_device_scan(name_at(hosts, i), -1);
}

/* "/dev/dm-0", the caller's; NULL: multipathd has not taken the paths. */
static char *find_multipath(const json_t *paths)
{
    for (size_t i = 0; i < json_array_size(paths); i++) {
        json_auto_t *holders = scsi_device_glob("/sys/block/%s/holders/*", name_at(paths, i));
        mem_auto char *file = mem_printf("/sys/block/%s/dm/uuid", name_at(holders, 0));
        buf_auto struct buf uuid = BUF_INIT;
        if (!file_read(&uuid, file, NULL) && !strncmp(buf_str(&uuid), "mpath-", strlen("mpath-")))
            return mem_printf("/dev/%s", name_at(holders, 0));
    }
    return NULL;
}

/* The file by which to use the disk now, the caller's; NULL: there is none. */
static char *find_device(const json_t *paths)
{
    return json_array_size(paths) ? find_multipath(paths) ?: mem_printf("/dev/%s", name_at(paths, 0)) : NULL;
}

static bool opens(const char *device, int flags)
{
    int fd = open(device, O_RDONLY | O_CLOEXEC | flags);
    return fd >= 0 && close(fd) == 0;
}

/* Where multipathd may still be at work, a single path is the last resort. */
int scsi_device_await(char **device, json_t *(*paths_of)(const json_t *disk), const json_t *disk,
                      int cancel_fd, struct err *err)
{
    mem_auto char *daemon = subprocess_find("multipathd");
    bool several = json_array_size(json_at(disk, "iscsi", "portals")) > 1 ||
                   json_array_size(json_object_get(disk, "links")) > 1;
    for (int left = LOOKS; left >= 0; left--) {
        json_auto_t *paths = paths_of(disk);
        mem_auto char *found = daemon && several && left ? find_multipath(paths) : find_device(paths);
        if (found && opens(found, 0)) {
            *device = mem_strdup(found);
            return 0;
        }
        if (poll(&(struct pollfd){cancel_fd ?: -1, POLLIN, 0}, 1, LOOK_MS) > 0)
            break;
    }
    return err_set(
        err, ERR_UNAVAILABLE,
        "the disk %s does not appear: check that the storage system has it and exports it to this node",
        json_str_or_empty(disk, "name"));
}

int scsi_device_remove(const json_t *paths, int cancel_fd, struct err *err)
{
    mem_auto char *device = find_device(paths), *multipath = find_multipath(paths);
    const char *flush[] = {"multipath", "-f", multipath, NULL};
    if (device && !opens(device, O_EXCL) && errno == EBUSY)
        return err_set(err, ERR_CONFLICT, "%s is still in use on the node", device);
    if (multipath && host_program_run(flush, cancel_fd, err))
        return err->code;
    for (size_t i = 0; i < json_array_size(paths); i++) {
        mem_auto char *file = mem_printf("/sys/block/%s/device/delete", name_at(paths, i));
        tell_kernel(file, "1");
    }
    return 0;
}
