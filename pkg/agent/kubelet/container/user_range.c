/*
 * ID ranges for user namespaces. Each pod with hostUsers: false gets USER_RANGE_SIZE host ids of its own, so
 * that it cannot access what belongs to the host or to another pod. A file next to the volumes records the
 * range, since the pod's containers outlive the kubelet.
 */
#include "base/acl.h"
#include "base/mem.h"
#include "kubelet/container/pod_config.h"
#include "kubelet/kubelet_internal.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The ids end at 2³² - 1. The first range is the host's own. */
#define RANGES 65535
/* Above what useradd gives to the host's users for their containers, and what systemd takes for its own. */
#define RANGE_FIRST 0x7000

static char *file_of(const struct kubelet_pod *pod)
{
    char *dir mem_auto = kubelet_pod_dir(pod);
    return mem_printf("%s/user-range", dir);
}

int user_range_read(const struct kubelet_pod *pod)
{
    char text[16] = "", *path mem_auto = file_of(pod);
    FILE *file = fopen(path, "re");
    if (!file)
        return 0;
    int range = fgets(text, sizeof(text), file) ? atoi(text) : 0;
    fclose(file);
    return range > 0 && range < RANGES ? range : 0;
}

static int write_range(const struct kubelet_pod *pod, int range, struct err *err)
{
    char text[16], *path mem_auto = file_of(pod);
    int len = snprintf(text, sizeof(text), "%d\n", range);
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    int rc = fd >= 0 && write(fd, text, (size_t)len) == len ? 0 : err_set_errno(err, "write %s", path);
    if (fd >= 0)
        close(fd);
    return rc;
}

REQUIRES(table_lock)
static bool is_taken(const struct kubelet *k, int range)
{
    for (const struct kubelet_pod *pod = k->pods; pod; pod = pod->next)
        if (pod->user_range == range)
            return true;
    return false;
}

/* runc enters a container's files as its root. Those of the node's own containerd lie in the data directory,
 * which stays closed to the host's users. */
static int open_way(const struct kubelet_pod *pod, struct err *err)
{
    mem_auto char *runtime = mem_printf("%s/containerd", pod->kubelet->data_dir);
    uint32_t root = (uint32_t)pod->user_range * USER_RANGE_SIZE;
    if (access(runtime, F_OK) != 0)
        return 0;
    return acl_let_pass(pod->kubelet->data_dir, root, err) ?: acl_let_pass(runtime, root, err);
}

int user_range_take(struct kubelet_pod *pod, struct err *err)
{
    struct kubelet *k = pod->kubelet;
    if (pod->user_range)
        return open_way(pod, err);
    kubelet_lock(k);
    int range = RANGE_FIRST;
    while (range < RANGES && is_taken(k, range))
        range++;
    pod->user_range = range;
    kubelet_unlock(k);
    int rc = write_range(pod, range, err);
    if (rc)
        pod->user_range = 0;
    return rc ?: open_way(pod, err);
}
