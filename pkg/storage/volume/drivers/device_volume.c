/* See device_volume.h. */
#include "volume/drivers/device_volume.h"

#include "base/mem.h"
#include "codec/json.h"
#include "codec/json_texts.h"
#include "volume/drivers/host_program.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define START_BYTES (1 << 20)

/* Whatever has a signature is somebody's: a file system, partitions, a part of a RAID, encrypted data. */
static int format_if_blank(int fd, const struct device_volume *volume, int cancel_fd, struct err *err)
{
    const char *device = volume->device;
    mem_auto unsigned char *start = mem_alloc(START_BYTES);
    buf_auto struct buf signatures = BUF_INIT;
    const char *list[] = {"wipefs", "--no-act", "--parsable", device, NULL};
    ssize_t len = pread(fd, start, START_BYTES, 0);
    if (len <= 0)
        return err_set(err, ERR_UNAVAILABLE, "%s cannot be read", device);
    int rc = host_program_read(list, cancel_fd, &signatures, err);
    if (rc || signatures.len)
        return rc;
    if (!volume->writes)
        return err_set(err, ERR_INVALID, "%s has no file system, and is not formatted for a read-only mount",
                       device);
    if (volume->foreign && (len < START_BYTES || !sodium_is_zero(start, START_BYTES)))
        return err_set(
            err, ERR_INVALID,
            "%s has no file system, and is not empty; if its data is not needed, format it by hand", device);
    mem_auto char *program = mem_printf("mkfs.%s", *volume->fs_type ? volume->fs_type : "ext4");
    const char *make[] = {program, device, NULL};
    return host_program_run(make, 0, err); /* to its end: half a file system would count as somebody's */
}

static int mount_device(const struct device_volume *volume, const char *place, int cancel_fd, struct err *err)
{
    buf_auto struct buf options = BUF_INIT;
    size_t i;
    json_t *option;
    buf_puts(&options, "defaults");
    json_array_foreach(volume->options, i, option) buf_printf(&options, ",%s", json_or_empty_(option));
    const char *type = *volume->fs_type ? volume->fs_type : "auto";
    bool insists = volume->foreign && volume->writes && !json_has_text(volume->options, "ro");
    const char *argv[] = {
        "mount", "-t", type, "-o", buf_str(&options), volume->device, place, insists ? "--read-write" : NULL,
        NULL};
    int rc = volume_make_dirs(place, 0750, err);
    return rc ? rc : host_program_run(argv, cancel_fd, err);
}

int device_volume_mount(const struct device_volume *volume, const char *place, int cancel_fd, struct err *err)
{
    const char *device = volume->device, *type = volume->fs_type;
    if (*device != '/')
        return err_set(err, ERR_INVALID, "the path \"%s\" of a device must be absolute", device);
    if (type[strspn(type, "abcdefghijklmnopqrstuvwxyz0123456789")])
        return err_set(err, ERR_INVALID, "\"%s\" is not the name of a file system", type);
    int fd = open(device, O_RDONLY | O_CLOEXEC), rc;
    if (fd < 0)
        return err_set_errno(err, "open %s", device);
    /* Of two pods that begin at once, the second finds the file system of the first. */
    do
        rc = flock(fd, LOCK_EX);
    while (rc != 0 && errno == EINTR);
    rc = rc ? err_set_errno(err, "lock %s", device) : format_if_blank(fd, volume, cancel_fd, err);
    if (!rc)
        rc = mount_device(volume, place, cancel_fd, err);
    flock(fd, LOCK_UN); /* a child that is about to start another program may have a copy of fd */
    close(fd);
    return rc;
}
