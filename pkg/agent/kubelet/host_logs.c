/* See host_logs.h. The directory containers/ may also have the links of another kubelet. */
#include "kubelet/host_logs.h"

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "kubelet/kubelet_internal.h"
#include "volume/volume.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#define RECORD "%s/host-logs"
#define SUFFIX ".log"

/* chosen gets the part of a link's target that is below pods/. */
static void remove_links(const char *dir, bool (*chosen)(const char *log, const void *arg), const void *arg)
{
    mem_auto char *containers = mem_printf("%s/containers", dir), *pods = mem_printf("%s/pods/", dir);
    DIR *links = opendir(containers);
    if (!links)
        return;
    for (const struct dirent *entry; (entry = readdir(links));) {
        char target[PATH_MAX];
        ssize_t len = readlinkat(dirfd(links), entry->d_name, target, sizeof(target) - 1);
        target[len > 0 ? len : 0] = '\0';
        if (!strncmp(target, pods, strlen(pods)) && chosen(target + strlen(pods), arg))
            unlinkat(dirfd(links), entry->d_name, 0);
    }
    closedir(links);
}

/* ---- the node ---- */

static bool is_of_pod_in(const char *log, const void *pods)
{
    mem_auto char *path = mem_printf("%s/%.*s", (const char *)pods, (int)strcspn(log, "/"), log);
    return access(path, F_OK) == 0;
}

static bool is_missing_in(const char *log, const void *pods)
{
    mem_auto char *path = mem_printf("%s/%s", (const char *)pods, log);
    return access(path, F_OK) != 0 && errno == ENOENT;
}

static bool is_same(const char *a, const char *b)
{
    struct stat x, y;
    return stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

/* The caller frees it; NULL: the logs are not published. */
static char *recorded_dir(const char *data_dir)
{
    mem_auto char *record = mem_printf(RECORD, data_dir);
    buf_auto struct buf text = BUF_INIT;
    return file_read(&text, record, NULL) || *buf_str(&text) != '/' ? NULL : buf_steal(&text);
}

void host_logs_withdraw(const char *data_dir)
{
    mem_auto char *dir = recorded_dir(data_dir);
    if (!dir)
        return;
    mem_auto char *own = mem_printf("%s/pods-logs", data_dir), *record = mem_printf(RECORD, data_dir);
    mem_auto char *pods = mem_printf("%s/pods", dir), *containers = mem_printf("%s/containers", dir);
    remove_links(dir, is_of_pod_in, own);
    if (is_same(own, pods))
        umount2(pods, MNT_DETACH);
    rmdir(pods); /* unless others have files there */
    rmdir(containers);
    unlink(record);
}

/* Read-only, because the readOnly of a pod's mount of /var/log does not apply to mounts below it. */
static int mount_logs(const char *own, const char *pods, struct err *err)
{
    struct stat st;
    if (is_same(own, pods))
        return 0;
    if (stat(pods, &st) == 0 && st.st_nlink == 0) /* of a data directory that was deleted */
        umount2(pods, MNT_DETACH);
    if (mount(own, pods, NULL, MS_BIND, NULL) != 0)
        return err_set_errno(err, "mount %s", pods);
    if (mount(NULL, pods, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY | MS_NOSUID | MS_NODEV, NULL) == 0)
        return 0;
    int rc = err_set_errno(err, "make %s read-only", pods);
    umount2(pods, MNT_DETACH);
    return rc;
}

bool host_logs_publish(const char *data_dir, const char *dir)
{
    mem_auto char *before = recorded_dir(data_dir);
    bool recorded = before && dir && !strcmp(before, dir);
    if (!recorded)
        host_logs_withdraw(data_dir);
    if (!dir)
        return false;
    mem_auto char *own = mem_printf("%s/pods-logs", data_dir), *record = mem_printf(RECORD, data_dir);
    mem_auto char *pods = mem_printf("%s/pods", dir), *containers = mem_printf("%s/containers", dir);
    struct err err;
    if ((!recorded && file_replace_durably(record, dir, strlen(dir), &err)) ||
        volume_make_dirs(own, 0755, &err) || volume_make_dirs(pods, 0755, &err) ||
        volume_make_dirs(containers, 0755, &err) || mount_logs(own, pods, &err)) {
        log_warn("kubelet", "log shippers will not find container logs in %s: %s", dir, err.message);
        return false;
    }
    remove_links(dir, is_missing_in, own);
    return true;
}

/* ---- a pod ---- */

void host_logs_link(const struct kubelet_pod *pod, const char *container, const struct kubelet_instance *run)
{
    const char *dir = pod->kubelet->host_log_dir;
    if (!dir || !run->id)
        return;
    mem_auto char *logs = kubelet_pod_log_dir(pod);
    mem_auto char *target =
        mem_printf("%s/pods%s/%s/%u" SUFFIX, dir, strrchr(logs, '/'), container, run->attempt);
    mem_auto char *name = mem_printf("%s_%s_%s-%s", pod->name, pod->namespace, container, run->id);
    mem_auto char *link = mem_printf("%s/containers/%.*s" SUFFIX, dir, NAME_MAX - (int)strlen(SUFFIX), name);
    if (access(target, F_OK) != 0)
        return;
    if (strlen(name) + strlen(SUFFIX) >
        NAME_MAX) /* the name has lost its ID, so an earlier run may have it */
        unlink(link);
    if (symlink(target, link) != 0 && errno != EEXIST)
        log_warn("kubelet", "cannot create %s: %s", link, strerror(errno));
}

struct old_runs {
    const char *prefix;
    bool all;
    uint32_t attempt;
};

static bool is_old_run(const char *log, const void *arg)
{
    const struct old_runs *old = arg;
    size_t len = strlen(old->prefix);
    return !strncmp(log, old->prefix, len) && (old->all || strtoul(log + len, NULL, 10) < old->attempt);
}

void host_logs_unlink(const struct kubelet_pod *pod, const char *container, uint32_t attempt)
{
    if (!pod->kubelet->host_log_dir)
        return;
    mem_auto char *logs = kubelet_pod_log_dir(pod);
    mem_auto char *prefix =
        mem_printf("%s/%s%s", strrchr(logs, '/') + 1, container ?: "", container ? "/" : "");
    remove_links(pod->kubelet->host_log_dir, is_old_run, &(struct old_runs){prefix, !container, attempt});
}
