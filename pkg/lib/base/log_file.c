/* See log_file.h. */
#include "base/log_file.h"

#include "base/log.h"
#include "base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

static void copy_end(int fd, const char *path, const struct stat *st, off_t max_bytes)
{
    mem_auto char *older = mem_printf("%s.1", path);
    unlink(older);
    int copy = open(older, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, st->st_mode & 0666);
    if (copy < 0)
        return;
    for (off_t at = st->st_size - max_bytes; at < st->st_size;)
        if (sendfile(copy, fd, &at, (size_t)(st->st_size - at)) <= 0)
            break;
    close(copy);
}

void log_file_limit(const char *path, off_t max_bytes)
{
    struct stat st;
    if (stat(path, &st) != 0 || !S_ISREG(st.st_mode) || st.st_size <= max_bytes)
        return;
    int fd = open(path, O_RDWR | O_CLOEXEC);
    if (fd >= 0)
        copy_end(fd, path, &st, max_bytes);
    if (fd < 0 || ftruncate(fd, 0) != 0)
        log_warn("node", "cannot rotate %s: %s", path, strerror(errno));
    if (fd >= 0)
        close(fd);
}
