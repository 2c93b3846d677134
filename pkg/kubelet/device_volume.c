/* See device_volume.h. */
#include "kubelet/device_volume.h"

#include "base/mem.h"
#include "client/crew.h"
#include "codec/json.h"
#include "kubelet/host_program.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

/* Whatever has a signature is somebody's: a file system, partitions, a part of a RAID, encrypted data. */
static int format_if_blank(int fd, const char *device, const char *type, bool read_only, int cancel_fd,
                           struct err *err)
{
    char start[4096];
    buf_auto struct buf signatures = BUF_INIT;
    const char *list[] = {"wipefs", "--no-act", "--parsable", device, NULL};
    if (pread(fd, start, sizeof(start), 0) != (ssize_t)sizeof(start))
        return err_set(err, ERR_UNAVAILABLE, "%s cannot be read", device);
    int rc = host_program_read(list, cancel_fd, &signatures, err);
    if (rc || signatures.len)
        return rc;
    if (read_only)
        return err_set(err, ERR_INVALID, "%s has no file system, and gets none from a pod that only reads",
                       device);
    mem_auto char *program = mem_printf("mkfs.%s", type);
    const char *make[] = {program, device, NULL};
    return host_program_run(make, 0, err); /* to its end: half a file system would count as somebody's */
}

static int mount_device(const json_t *spec, const char *device, const char *type, const char *place,
                        int cancel_fd, struct err *err)
{
    buf_auto struct buf options = BUF_INIT;
    size_t i;
    json_t *option;
    buf_puts(&options, "defaults");
    json_array_foreach(json_object_get(spec, "mountOptions"), i, option)
        buf_printf(&options, ",%s", json_or_empty_(option));
    const char *argv[] = {"mount", "-t", type, "-o", buf_str(&options), device, place, NULL};
    int rc = volume_make_dirs(place, 0750, err);
    return rc ? rc : host_program_run(argv, cancel_fd, err);
}

int device_volume_mount(const json_t *spec, const char *place, bool read_only, int cancel_fd, struct err *err)
{
    const char *device = json_str_or_empty(spec, "local", "path"),
               *type = json_str_or_empty(spec, "local", "fsType");
    if (*device != '/')
        return err_set(err, ERR_INVALID, "the path \"%s\" of a device must be absolute", device);
    if (type[strspn(type, "abcdefghijklmnopqrstuvwxyz0123456789")])
        return err_set(err, ERR_INVALID, "\"%s\" is not the name of a file system", type);
    int fd = open(device, O_RDONLY | O_CLOEXEC), rc;
    if (fd < 0)
        return err_set_errno(err, "open %s", device);
    /* Of two pods that begin at once, the second finds the file system of the first. */
    crew_waits();
    do
        rc = flock(fd, LOCK_EX);
    while (rc != 0 && errno == EINTR);
    rc = rc ? err_set_errno(err, "lock %s", device)
            : format_if_blank(fd, device, *type ? type : "ext4", read_only, cancel_fd, err);
    if (!rc)
        rc = mount_device(spec, device, *type ? type : "auto", place, cancel_fd, err);
    flock(fd, LOCK_UN); /* a child that is about to start another program may have a copy of fd */
    close(fd);
    return rc;
}
