/*
 * The nodes keep real files, in a file system that only this process sees and that ends with it. So paths are
 * the same in each run, and the kubelet finds nothing of the real host to read or change. See system.h.
 */
#include "system.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <malloc.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysinfo.h>
#include <sys/utsname.h>
#include <unistd.h>

#define PROCESSORS 4
#define MEMORY_BYTES (8ul << 30)
#define ZEROS_MIN 16384

static bool write_setting(const char *path, const char *text)
{
    FILE *file = fopen(path, "we");
    if (file)
        fputs(text, file);
    return file && fclose(file) == 0;
}

static bool become_root(void)
{
    char users[32], groups[32];
    snprintf(users, sizeof(users), "0 %u 1", geteuid());
    snprintf(groups, sizeof(groups), "0 %u 1", getegid());
    return unshare(CLONE_NEWUSER) == 0 && write_setting("/proc/self/setgroups", "deny") &&
           write_setting("/proc/self/uid_map", users) && write_setting("/proc/self/gid_map", groups);
}

static int host_proc = -1;

int system_host_proc(void)
{
    return host_proc;
}

/* Of /proc there is only this process's own directory, by which pkg/lib/pack reopens files. */
bool system_isolate(void)
{
    host_proc = open("/proc", O_PATH | O_CLOEXEC);
    if ((geteuid() != 0 && !become_root()) || unshare(CLONE_NEWNS | CLONE_NEWNET) != 0 ||
        mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0 ||
        mount("tmpfs", "/tmp", "tmpfs", 0, "size=16g,nr_inodes=1m") != 0 || chdir("/tmp") != 0)
        return false;
    return mkdir("run", 0755) == 0 && mkdir("proc", 0755) == 0 && mkdir("proc/self", 0755) == 0 &&
           mount("/proc/self", "proc/self", NULL, MS_BIND, NULL) == 0 && chroot(".") == 0 && chdir("/") == 0;
}

/* ---- times of files ---- */

/* Times that the kernel has set differ from run to run, and would reach the chain in the names of copies.
 * Containers set the times of their files themselves. */
static int hide_real_times(int rc, struct stat *st)
{
    if (rc == 0 && st->st_mtime > EPOCH_S + 365 * 86400)
        st->st_mtim = (struct timespec){.tv_sec = EPOCH_S};
    if (rc == 0)
        st->st_ctim = st->st_atim = st->st_mtim;
    return rc;
}

WRAP(int, stat, const char *path, struct stat *st)
{
    return hide_real_times(__real_stat(path, st), st);
}

WRAP(int, lstat, const char *path, struct stat *st)
{
    return hide_real_times(__real_lstat(path, st), st);
}

WRAP(int, fstat, int fd, struct stat *st)
{
    return hide_real_times(__real_fstat(fd, st), st);
}

WRAP(int, fstatat, int dir, const char *path, struct stat *st, int flags)
{
    return hide_real_times(__real_fstatat(dir, path, st, flags), st);
}

WRAP(FTSENT *, fts_read, FTS *walk)
{
    FTSENT *entry = __real_fts_read(walk);
    if (entry && entry->fts_info != FTS_NS && entry->fts_info != FTS_NSOK)
        hide_real_times(0, entry->fts_statp);
    return entry;
}

/* ---- what a Node shows ---- */

WRAP(long, sysconf, int name)
{
    return name == _SC_NPROCESSORS_ONLN || name == _SC_NPROCESSORS_CONF ? PROCESSORS : __real_sysconf(name);
}

WRAP(int, sysinfo, struct sysinfo *out)
{
    *out = (struct sysinfo){.totalram = MEMORY_BYTES, .freeram = MEMORY_BYTES, .mem_unit = 1};
    return 0;
}

WRAP(int, uname, struct utsname *out)
{
    *out = (struct utsname){.sysname = "Linux", .release = "6.1.0", .machine = "x86_64"};
    return 0;
}

/* ---- what would only slow the one thread down ---- */

WRAP(int, setpriority, int which, id_t who, int priority)
{
    (void)which, (void)who, (void)priority;
    return 0;
}

/* A node gives the pages of its store back after each checkpoint. */
WRAP(int, madvise, void *start, size_t len, int advice)
{
    return advice == MADV_DONTNEED ? 0 : __real_madvise(start, len, advice);
}

WRAP(int, sync_file_range, int fd, off_t offset, off_t len, unsigned flags)
{
    (void)fd, (void)offset, (void)len, (void)flags;
    return 0;
}

/* A node allocates the segments of its block log and fills them with zeros. A hole reads the same. */
WRAP(int, fallocate, int fd, int mode, off_t offset, off_t len)
{
    struct stat st;
    if (mode || offset || __real_fstat(fd, &st) != 0 || st.st_size)
        return __real_fallocate(fd, mode, offset, len);
    return ftruncate(fd, len);
}

static bool is_hole_from(int fd, off_t offset)
{
    off_t position = lseek(fd, 0, SEEK_CUR);
    bool hole = lseek(fd, offset, SEEK_DATA) < 0 && errno == ENXIO;
    lseek(fd, position, SEEK_SET);
    return hole;
}

WRAP(ssize_t, pwrite, int fd, const void *data, size_t len, off_t offset)
{
    const char *bytes = data;
    struct stat st;
    if (len >= ZEROS_MIN && !*bytes && !memcmp(bytes, bytes + 1, len - 1) && __real_fstat(fd, &st) == 0 &&
        offset + (off_t)len <= st.st_size && is_hole_from(fd, offset))
        return (ssize_t)len;
    return __real_pwrite(fd, data, len, offset);
}

/* Otherwise the heap shrinks and grows again with each large buffer. */
WRAP(int, mallopt, int parameter, int value)
{
    return __real_mallopt(parameter, parameter == M_TRIM_THRESHOLD ? INT_MAX : value);
}

WRAP(int, malloc_trim, size_t pad)
{
    (void)pad;
    return 0;
}
