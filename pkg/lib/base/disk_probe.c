/* See disk_probe.h. */
#include "base/disk_probe.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#define NAME ".disk-probe"

static int write_page(int dir_fd)
{
    static const char page[4096];
    int fd = openat(dir_fd, NAME, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return errno;
    int error = write(fd, page, sizeof(page)) < 0 || fsync(fd) ? errno : 0;
    close(fd);
    unlinkat(dir_fd, NAME, 0);
    return error;
}

int disk_probe(const char *dir, enum disk_probe_depth depth)
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return errno;
    /* The kernel asks for write access to the mount before it looks for the name. */
    int error = unlinkat(fd, NAME, 0) && errno != ENOENT ? errno : 0;
    if (!error && depth >= DISK_PROBE_FLUSH && fsync(fd))
        error = errno;
    if (!error && depth == DISK_PROBE_WRITE)
        error = write_page(fd);
    close(fd);
    return error;
}
