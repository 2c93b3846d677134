/* See file_leases.h. No write lease is granted while another process has the file open. */
#include "cgroup/file_leases.h"

#include "base/file.h"
#include "base/mem.h"
#include "base/thread.h"
#include "cgroup/pod_freeze.h"
#include "cgroup/processes.h"
#include "codec/json.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <linux/magic.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/vfs.h>
#include <unistd.h>

#define FILES_MAX 256
#define FREEZES_MAX 4
#define LOOKS 200
#define LOOK_US 5000
#define HOLD_US 200000
#define WAITERS_MAX 32

struct descriptors {
    int fds[FILES_MAX];
    size_t count;
};

static void close_all(struct descriptors *all)
{
    while (all->count)
        close(all->fds[--all->count]);
}

/* path: /proc/locks, or the fdinfo of a descriptor. */
static bool lists_write_lease(const char *path)
{
    buf_auto struct buf text = BUF_INIT;
    if (file_read(&text, path, NULL) || !strstr(buf_str(&text), "LEASE"))
        return false;
    for (char *rest = text.data, *line; (line = strsep(&rest, "\n"));)
        if (strstr(line, "LEASE") && (strstr(line, "WRITE") || strstr(line, "BREAKING")))
            return true;
    return false;
}

/* The process is frozen, so each descriptor is still that of a regular file. O_PATH breaks no lease. */
static void find_in_process(json_int_t pid, struct descriptors *leased)
{
    mem_auto char *pattern = mem_printf("/proc/%lld/fdinfo/*", pid);
    glob_t found = {0};
    glob(pattern, GLOB_NOSORT, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc && leased->count < FILES_MAX; i++) {
        mem_auto char *file = mem_printf("/proc/%lld/fd%s", pid, strrchr(found.gl_pathv[i], '/'));
        int fd = lists_write_lease(found.gl_pathv[i]) ? open(file, O_PATH | O_CLOEXEC) : -1;
        if (fd >= 0)
            leased->fds[leased->count++] = fd;
    }
    globfree(&found);
}

static bool find_leases(const json_t *cgroups, struct descriptors *leased)
{
    if (!lists_write_lease("/proc/locks"))
        return false;
    for (size_t i = 0; i < json_array_size(cgroups); i++) {
        json_auto_t *pids = NULL;
        processes_list_cgroup(json_or_empty_(json_array_get(cgroups, i)), &pids, &(struct err){0});
        for (size_t k = 0; k < json_array_size(pids); k++)
            find_in_process(json_integer_value(json_array_get(pids, k)), leased);
    }
    return leased->count > 0;
}

/* Each attempt to open a file signals the holder of its lease. Returns whether that still has it. Files of
 * FUSE are left out: closing one waits for its daemon, which may be frozen by then. */
static bool try_to_open(int place, struct descriptors *opened)
{
    struct statfs fs;
    if (opened->count == FILES_MAX || fstatfs(place, &fs) != 0 || fs.f_type == FUSE_SUPER_MAGIC)
        return false;
    mem_auto char *path = mem_printf("/proc/self/fd/%d", place);
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd >= 0)
        opened->fds[opened->count++] = fd;
    return fd < 0 && errno == EWOULDBLOCK;
}

static atomic_int waiters;

static void *wait_and_hold(void *arg)
{
    mem_auto int *place = arg;
    mem_auto char *path = mem_printf("/proc/self/fd/%d", *place);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    close(*place);
    if (fd >= 0) {
        usleep(HOLD_US);
        close(fd);
    }
    waiters--;
    return NULL;
}

/* A holder may take its lease again between two attempts. A blocking open prevents that, but can last for the
 * kernel's lease-break-time, so it gets a thread of its own. */
static void start_waiter(int place)
{
    int *own = mem_dup(&(int){fcntl(place, F_DUPFD_CLOEXEC, 0)}, sizeof(int));
    if (++waiters <= WAITERS_MAX && !thread_start(NULL, THREAD("file-lease", .signals = THREAD_BLOCK_ALL),
                                                  wait_and_hold, own, &(struct err){0}))
        return;
    waiters--;
    close(*own);
    free(own);
}

/* Empties `leased`. */
static void break_leases(struct descriptors *leased, struct descriptors *opened)
{
    for (int looks = 0; leased->count && looks < LOOKS; looks++, usleep(LOOK_US)) {
        for (size_t i = leased->count; i-- > 0;) {
            if (try_to_open(leased->fds[i], opened))
                continue;
            close(leased->fds[i]);
            leased->fds[i] = leased->fds[--leased->count];
        }
        for (size_t i = 0; looks == 1 && i < leased->count; i++)
            start_waiter(leased->fds[i]);
    }
    close_all(leased);
}

/* A lease that remains need not be on a file that is to be read. */
int pod_freeze_without_leases(const char *data_dir, const json_t *pods, json_t **held, struct err *err)
{
    struct descriptors leased = {0}, opened = {0};
    int rc = pod_freeze(data_dir, pods, held, err);
    for (int freezes = 1; !rc && freezes < FREEZES_MAX && find_leases(*held, &leased); freezes++) {
        pod_thaw(data_dir, *held);
        break_leases(&leased, &opened);
        rc = pod_freeze(data_dir, pods, held, err);
    }
    close_all(&opened);
    return rc;
}
