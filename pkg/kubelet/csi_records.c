/* The records of what drivers have mounted, and what the Node tells of them; see csi_internal.h. */
#include "kubelet/csi_internal.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/mounts.h"
#include "client/csi.h"
#include "client/kube.h"
#include "codec/json.h"

#include <dirent.h>
#include <string.h>
#include <unistd.h>

#define RETRY_US INT64_C(5000000)

static char *records_dir(const struct csi *csi)
{
    return mem_printf("%s/csi/", csi->kubelet->data_dir);
}

static const char *target_of(const json_t *record)
{
    return json_str_or_empty(record, "target_path");
}

/* A file that a power cut has spoilt is about a mount that went with the power. */
static void load(struct csi *csi, const char *dir, const char *name)
{
    mem_auto char *path = mem_printf("%s%s", dir, name);
    json_auto_t *record = json_load_file(path, 0, NULL);
    mem_auto char *proper = csi_digest(dir, target_of(record));
    const char *uid = json_str(record, "pod", "uid");
    if (!uid || strcmp(path, proper) != 0) {
        unlink(path);
        return;
    }
    if (!mounts_has(target_of(record)))
        json_object_del(record, "published");
    json_object_set(csi->records, target_of(record), record);
    if (!kubelet_pod_find(csi->kubelet, uid))
        kubelet_pod_add(csi->kubelet, uid, json_str_or_empty(record, "pod", "namespace"),
                        json_str_or_empty(record, "pod", "name"));
}

void csi__load_records(struct csi *csi)
{
    mem_auto char *dir = records_dir(csi);
    DIR *d = opendir(dir);
    if (!d)
        return;
    for (struct dirent *entry; (entry = readdir(d));)
        if (*entry->d_name != '.')
            load(csi, dir, entry->d_name);
    closedir(d);
}

json_t *csi__records(struct csi *csi)
{
    pthread_mutex_lock(&csi->lock);
    json_t *records = json_deep_copy(csi->records);
    pthread_mutex_unlock(&csi->lock);
    return records;
}

int csi__keep_record(struct csi *csi, const json_t *record, struct err *err)
{
    mem_auto char *dir = records_dir(csi), *path = csi_digest(dir, target_of(record));
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, record);
    int rc = volume_make_dirs(dir, 0700, err);
    if (!rc)
        rc = file_replace(path, text.data, text.len, err);
    if (rc)
        return rc;
    pthread_mutex_lock(&csi->lock);
    json_object_set_new(csi->records, target_of(record), json_deep_copy(record));
    pthread_mutex_unlock(&csi->lock);
    return 0;
}

void csi__drop_record(struct csi *csi, const json_t *record)
{
    mem_auto char *dir = records_dir(csi), *path = csi_digest(dir, target_of(record));
    unlink(path);
    pthread_mutex_lock(&csi->lock);
    json_object_del(csi->records, target_of(record));
    pthread_mutex_unlock(&csi->lock);
    pool_schedule(csi->kubelet->pool, &csi->report_task, 0);
}

static json_t *volumes_in_use(struct csi *csi)
{
    json_auto_t *records = csi__records(csi), *names = json_object();
    json_t *list = json_array(), *record;
    const char *target;
    size_t count;
    json_object_foreach(records, target, record)
    {
        if (json_str(record, "in_use"))
            json_object_set_new(names, json_str(record, "in_use"), json_true());
    }
    mem_auto const char **sorted = json_sorted_keys(names, &count);
    for (size_t i = 0; i < count; i++)
        json_array_append_new(list, json_string(sorted[i]));
    return list;
}

int csi__report(struct csi *csi, struct err *err)
{
    struct kubelet *k = csi->kubelet;
    turns_begin(&csi->turns, CSI__NODE_TURN);
    json_auto_t *node = NULL, *list = volumes_in_use(csi),
                *patch = json_pack("{s{sO}}", "status", "volumesInUse", list);
    int rc = client_get(k->client, &kube_nodes, NULL, k->node_name, &node, err);
    if (!rc && !kube_equal(json_at(node, "status", "volumesInUse"), list))
        rc = client_patch(k->client, &kube_nodes, "status", NULL, k->node_name, CLIENT_PATCH_MERGE, patch,
                          NULL, err);
    turns_end(&csi->turns, CSI__NODE_TURN);
    return rc;
}

int64_t csi__report_task(struct task *task)
{
    struct csi *csi = (struct csi *)((char *)task - offsetof(struct csi, report_task));
    struct err err;
    int rc = csi__report(csi, &err);
    if (!rc || rc == ERR_NOT_FOUND)
        return POOL_NEVER;
    log_warn("kubelet", "volumes in use: %s", err.message);
    return clock_mono_us() + RETRY_US;
}

void csi_check_node(struct csi *csi, const json_t *node)
{
    json_auto_t *list = volumes_in_use(csi);
    if (!kube_equal(json_at(node, "status", "volumesInUse"), list))
        pool_schedule(csi->kubelet->pool, &csi->report_task, 0);
}
