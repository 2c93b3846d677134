/* See file.h. */
#include "base/file.h"

#include "base/fingerprint.h"
#include "base/log.h"
#include "base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

int file_read(struct buf *out, const char *path, struct err *err)
{
    FILE *file = fopen(path, "re");
    if (!file)
        return err_set_errno(err, "cannot read %s", path);
    char block[4096];
    for (size_t n; (n = fread(block, 1, sizeof(block), file)) > 0;)
        buf_append(out, block, n);
    int rc = ferror(file) ? err_set_errno(err, "cannot read %s", path) : 0;
    fclose(file);
    return rc;
}

static int replace(const char *path, const void *data, size_t len, bool synced, struct err *err)
{
    mem_auto char *beside = mem_printf("%s.new", path);
    int fd = open(beside, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0)
        return err_set_errno(err, "cannot write %s", path);
    size_t done = 0;
    for (ssize_t n; done < len && (n = write(fd, (const char *)data + done, len - done)) > 0;)
        done += (size_t)n;
    bool whole = done == len && (!synced || fsync(fd) == 0);
    if (close(fd) == 0 && whole && rename(beside, path) == 0)
        return 0;
    int rc = err_set_errno(err, "cannot write %s", path);
    unlink(beside);
    return rc;
}

int file_replace(const char *path, const void *data, size_t len, struct err *err)
{
    return replace(path, data, len, false, err);
}

int file_replace_durably(const char *path, const void *data, size_t len, struct err *err)
{
    mem_auto char *copy = mem_strdup(path);
    int dir = open(dirname(copy), O_RDONLY | O_CLOEXEC);
    if (dir < 0)
        return err_set_errno(err, "cannot write %s", path);
    int rc = replace(path, data, len, true, err);
    if (!rc && fsync(dir) != 0)
        rc = err_set_errno(err, "cannot write %s", path);
    close(dir);
    return rc;
}

char *file_run_dir(const char *data_dir, const char *part)
{
    char hex[FINGERPRINT_MAX];
    fingerprint(hex, data_dir, strlen(data_dir));
    return mem_printf("%s/katena-%s-%.16s", geteuid() ? getenv("XDG_RUNTIME_DIR") ?: "/dev/shm" : "/run",
                      part, hex);
}

rlim_t file_raise_limit(rlim_t wanted)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
        return 0;
    rlim_t before = limit.rlim_cur;
    limit.rlim_cur = MAX(before, MIN(wanted, limit.rlim_max));
    if (setrlimit(RLIMIT_NOFILE, &limit) == 0)
        return limit.rlim_cur;
    log_warn("node", "cannot raise the limit of open files: %s", strerror(errno));
    return before;
}
