/* See reading.h. The files are described in proc(5) and in the kernel's admin-guide/iostats.rst. */
#include "cgroup/reading.h"

#include "base/file.h"
#include "base/mem.h"

#include <inttypes.h>
#include <net/if.h>
#include <stdio.h>
#include <unistd.h>

#define SECTOR 512

struct reading *readings_add(struct readings *all, json_t *pod, const char *cgroup)
{
    all->items = mem_reallocarray(all->items, all->count + 1, sizeof(*all->items));
    struct reading *r = &all->items[all->count++];
    *r = (struct reading){.pod = json_incref(pod), .cgroup = mem_strdup(cgroup)};
    r->cpu_ns = r->memory = r->disk_used = r->disk_read = r->disk_written = CGROUP_ABSENT;
    r->received = r->transmitted = CGROUP_ABSENT;
    return r;
}

void readings_free(struct readings *all)
{
    for (size_t i = 0; i < all->count; i++) {
        json_decref(all->items[i].pod);
        free(all->items[i].cgroup);
    }
    free(all->items);
    *all = (struct readings){0};
}

static void add(int64_t *sum, int64_t amount)
{
    *sum = *sum == CGROUP_ABSENT ? amount : *sum + amount;
}

static bool is_physical_disk(const char *root, unsigned major, unsigned minor)
{
    mem_auto char *path = mem_printf("%s/sys/dev/block/%u:%u/device", root, major, minor);
    return access(path, F_OK) == 0;
}

/* A node in a container has only eth0. */
static bool is_uplink(const char *root, const char *interface)
{
    if (!strncmp(interface, "veth", 4))
        return false;
    mem_auto char *path = mem_printf("%s/sys/class/net/%s/device", root, interface);
    return !strcmp(interface, "eth0") || access(path, F_OK) == 0;
}

/* pid: a process in a pod's network namespace; 0: the host. */
static void read_network(struct reading *reading, const char *root, long pid)
{
    mem_auto char *path =
        pid ? mem_printf("%s/proc/%ld/net/dev", root, pid) : mem_printf("%s/proc/net/dev", root);
    buf_auto struct buf text = BUF_INIT;
    if (file_read(&text, path, NULL))
        return;
    for (char *rest = text.data, *line; (line = strsep(&rest, "\n"));) {
        char name[IFNAMSIZ];
        int64_t in, out;
        if (sscanf(line, " %15[^:]: %" SCNd64 " %*s %*s %*s %*s %*s %*s %*s %" SCNd64, name, &in, &out) != 3)
            continue;
        if (pid ? strcmp(name, "lo") != 0 : is_uplink(root, name)) {
            add(&reading->received, in);
            add(&reading->transmitted, out);
        }
    }
}

void reading_of_container(struct reading *reading, const char *root, bool v2)
{
    mem_auto char *mount = mem_printf("%s" CGROUP_MOUNT, root);
    struct cgroup_stats stats;
    if (cgroup_stats_read_usage(&stats, mount, v2, reading->cgroup))
        reading->disk_read = reading->disk_written = 0;
    reading->cpu_ns = stats.values[CGROUP_CPU_USAGE];
    reading->memory = stats.values[CGROUP_MEMORY_WORKING_SET];
    for (const struct cgroup_disk *disk = stats.disks; disk < stats.disks + stats.disk_count; disk++) {
        if (is_physical_disk(root, disk->major, disk->minor)) {
            add(&reading->disk_read, disk->values[CGROUP_READ_BYTES]);
            add(&reading->disk_written, disk->values[CGROUP_WRITTEN_BYTES]);
        }
    }
}

void reading_of_sandbox(struct reading *reading, const char *root, bool v2)
{
    mem_auto char *mount = mem_printf("%s" CGROUP_MOUNT, root);
    long pid = cgroup_stats_read_pid(mount, v2, reading->cgroup);
    if (pid)
        read_network(reading, root, pid);
}

void reading_of_host(struct reading *reading, const char *root)
{
    mem_auto char *path = mem_printf("%s/proc/diskstats", root);
    buf_auto struct buf text = BUF_INIT;
    read_network(reading, root, 0);
    if (file_read(&text, path, NULL))
        return;
    for (char *rest = text.data, *line; (line = strsep(&rest, "\n"));) {
        unsigned major, minor;
        int64_t in, out;
        if (sscanf(line, "%u %u %*s %*s %*s %" SCNd64 " %*s %*s %*s %" SCNd64, &major, &minor, &in, &out) ==
                4 &&
            is_physical_disk(root, major, minor)) {
            add(&reading->disk_read, in * SECTOR);
            add(&reading->disk_written, out * SECTOR);
        }
    }
}
