/* See huge_pages.h. */
#include "cgroup/huge_pages.h"

#include "base/disk_size.h"
#include "base/file.h"
#include "base/mem.h"
#include "codec/json.h"
#include "object/quantity.h"

#include <dirent.h>
#include <string.h>

#define SIZES "/sys/kernel/mm/hugepages"
#define PREFIX "hugepages-" /* of resources, and of the folders there: hugepages-2048kB */

json_t *huge_pages_of_host(int64_t *set_aside)
{
    json_t *out = json_object();
    DIR *dir = opendir(SIZES);
    *set_aside = 0;
    for (const struct dirent *entry; dir && (entry = readdir(dir));) {
        buf_auto struct buf count = BUF_INIT;
        mem_auto char *path = mem_printf(SIZES "/%s/nr_hugepages", entry->d_name);
        if (strncmp(entry->d_name, PREFIX, strlen(PREFIX)) != 0 || file_read(&count, path, NULL))
            continue;
        int64_t page = strtoll(entry->d_name + strlen(PREFIX), NULL, 10) * 1024;
        int64_t bytes = page * strtoll(buf_str(&count), NULL, 10);
        char size[32];
        disk_size_text(size, page);
        mem_auto char *name = mem_printf(PREFIX "%s", size);
        json_set_int(out, name, bytes);
        *set_aside += bytes;
    }
    if (dir)
        closedir(dir);
    return out;
}

/* 0: it is another resource. */
static int64_t page_bytes(const char *resource)
{
    int64_t bytes;
    return !strncmp(resource, PREFIX, strlen(PREFIX)) && quantity_value(resource + strlen(PREFIX), &bytes)
               ? bytes
               : 0;
}

char *huge_pages_cgroup_size(const char *resource)
{
    long long bytes = page_bytes(resource);
    return bytes <= 0         ? NULL
           : bytes >= 1 << 30 ? mem_printf("%lldGB", bytes >> 30)
           : bytes >= 1 << 20 ? mem_printf("%lldMB", bytes >> 20)
                              : mem_printf("%lldKB", bytes >> 10);
}

/* The limits of a pod and of all its containers in one, for their names. The caller's. */
static json_t *all_limits(const json_t *spec)
{
    static const char *const lists[] = {"initContainers", "containers"};
    json_t *all = json_object(), *container;
    json_object_update(all, json_at(spec, "resources", "limits"));
    for (size_t l = 0, i; l < 2; l++)
        json_array_foreach(json_object_get(spec, lists[l]), i, container)
            json_object_update(all, json_at(container, "resources", "limits"));
    return all;
}

bool huge_pages_wanted(const json_t *pod)
{
    json_auto_t *limits = all_limits(json_object_get(pod, "spec"));
    const char *resource;
    json_t *amount;
    json_object_foreach(limits, resource, amount) if (page_bytes(resource) > 0) return true;
    return false;
}

int huge_pages_of_medium(int64_t *out, const json_t *pod, const char *medium, struct err *err)
{
    const char *size = medium + strlen(HUGE_PAGES_MEDIUM), *resource;
    json_auto_t *limits = all_limits(json_object_get(pod, "spec"));
    json_t *amount;
    int64_t wanted = 0;
    int found = 0;
    if (*size && (*size != '-' || !quantity_value(size + 1, &wanted) || wanted <= 0))
        return err_set(err, ERR_INVALID, "unknown storage medium \"%s\"", medium);
    json_object_foreach(limits, resource, amount)
    {
        int64_t bytes = page_bytes(resource);
        if (bytes > 0 && (!wanted || bytes == wanted)) {
            *out = bytes;
            found++;
        }
    }
    if (found > 1)
        return err_set(err, ERR_INVALID,
                       "the pod has huge pages of several sizes: name one, as in the medium HugePages-2Mi");
    return found ? 0
                 : err_set(err, ERR_INVALID, "the medium %s needs a limit of " PREFIX "%s", medium,
                           *size ? size + 1 : "SIZE");
}
