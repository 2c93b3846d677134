/*
 * Container log rotation: a log over its size limit gets a timestamp appended to its name, and the runtime
 * opens a new one. The newest logs of each container instance are kept. The runtime's own logs are limited at
 * the same interval.
 */
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "cri/containerd.h"
#include "kubelet/kubelet_internal.h"
#include "volume/volume.h"
#include "kubelet/host_logs.h"

#include <ctype.h>
#include <dirent.h>
#include <stddef.h>
#include <stdio.h>
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define CHECK_US (10 * INT64_C(1000000))

static int by_name(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*a)->d_name, (*b)->d_name);
}

/* Removes the oldest rotated files; their names order by time. */
static void remove_old(const char *path, int files_max)
{
    const char *slash = strrchr(path, '/');
    char *dir mem_auto = mem_strndup(path, (size_t)(slash - path));
    struct dirent **entries = NULL;
    int count = scandir(dir, &entries, NULL, by_name), rotated = 0;
    char *prefix mem_auto = mem_printf("%s.", slash + 1);
    for (int pass = 0; pass < 2; pass++) {
        int keep_from = rotated - (files_max - 1), seen = 0;
        for (int i = 0; i < count; i++) {
            const char *name = entries[i]->d_name;
            if (strncmp(name, prefix, strlen(prefix)) != 0)
                continue;
            char *old mem_auto = mem_printf("%s/%s", dir, name);
            if (pass == 0)
                rotated++;
            else if (seen++ < keep_from)
                unlink(old);
        }
    }
    for (int i = 0; i < count; i++)
        free(entries[i]);
    free(entries);
}

/* The runtime would go on writing to a log that was deleted, where nobody reads or rotates it. The container
 * may have exited just now, which is no failure. */
static void replace_deleted(struct kubelet *k, const char *path, const char *id)
{
    mem_auto char *dir = mem_strndup(path, (size_t)(strrchr(path, '/') - path));
    if (volume_make_dirs(dir, 0755, &(struct err){0}) ||
        k->rt->ops->reopen_log(k->rt, id, NULL) != ERR_NOT_FOUND)
        return;
    rmdir(dir); /* its pod has been removed meanwhile */
    *strrchr(dir, '/') = '\0';
    rmdir(dir);
}

static void rotate(struct kubelet *k, const char *path, const char *id)
{
    struct stat st;
    struct err err;
    bool exists = !stat(path, &st);
    if (!exists && errno == ENOENT)
        replace_deleted(k, path, id);
    if (!exists || st.st_size < (k->settings.log_bytes ?: KUBELET_LOG_BYTES))
        return;
    char *old mem_auto = mem_printf("%s.%lld", path, (long long)(clock_wall_us() / 1000));
    if (rename(path, old) != 0)
        return;
    if (k->rt->ops->reopen_log(k->rt, id, &err)) {
        log_warn("kubelet", "reopen the log of container %s: %s", id, err.message);
        rename(old, path);
        return;
    }
    remove_old(path, (int)(k->settings.log_files ?: KUBELET_LOG_FILES));
}

/* The name of each file begins with its attempt. */
static void remove_before(const char *folder, uint32_t attempt)
{
    DIR *dir = opendir(folder);
    if (!dir)
        return;
    for (const struct dirent *entry; (entry = readdir(dir));)
        if (isdigit((unsigned char)*entry->d_name) && strtoul(entry->d_name, NULL, 10) < attempt)
            unlinkat(dirfd(dir), entry->d_name, 0);
    closedir(dir);
}

void container_remove_logs(const struct kubelet_container *c, uint32_t attempt)
{
    mem_auto char *pod_logs = kubelet_pod_log_dir(c->pod), *pod_dir = kubelet_pod_dir(c->pod);
    mem_auto char *logs = mem_printf("%s/%s", pod_logs, c->name),
                  *messages = mem_printf("%s/containers/%s", pod_dir, c->name);
    host_logs_unlink(c->pod, c->name, attempt);
    remove_before(logs, attempt);
    remove_before(messages, attempt);
}

struct running_log {
    char *path;
    char *id;
};

static size_t list_running(struct kubelet *k, struct running_log **out)
{
    size_t count = 0;
    *out = NULL;
    kubelet_lock(k);
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next) {
        char *dir mem_auto = kubelet_pod_log_dir(pod);
        pod_lock(pod);
        for (size_t i = 0; i < pod->container_count; i++) {
            const struct kubelet_container *c = pod->containers[i];
            if (!c->now.id || c->now.state != POD_STATE_RUNNING)
                continue;
            *out = mem_reallocarray(*out, count + 1, sizeof(**out));
            (*out)[count++] = (struct running_log){mem_printf("%s/%s/%u.log", dir, c->name, c->now.attempt),
                                                   mem_strdup(c->now.id)};
        }
        pod_unlock(pod);
    }
    kubelet_unlock(k);
    return count;
}

int64_t kubelet_rotate_logs(struct task *task)
{
    struct kubelet *k = (struct kubelet *)((char *)task - offsetof(struct kubelet, rotate_task));
    struct running_log *logs;
    size_t count = list_running(k, &logs);
    for (size_t i = 0; i < count; i++) {
        rotate(k, logs[i].path, logs[i].id);
        free(logs[i].path);
        free(logs[i].id);
    }
    free(logs);
    if (k->own_containerd)
        containerd_limit_logs(k->data_dir);
    return clock_mono_us() + CHECK_US;
}
