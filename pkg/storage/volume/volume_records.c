/* See volume_records.h. */
#include "volume/volume_records.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/mounts.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/csi.h"
#include "volume/volume.h"

#include <dirent.h>
#include <string.h>
#include <unistd.h>

#define RETRY_US INT64_C(5000000)
#define DIGEST_LEN 64

static char *records_dir(const struct volume_records *r)
{
    return mem_printf("%s/csi/", r->host->data_dir);
}

static const char *target_of(const json_t *record)
{
    return json_str_or_empty(record, "target_path");
}

/* A file that a power cut has spoilt is about a mount that went with the power. */
static void load(struct volume_records *r, const char *dir, const char *name)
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
    json_object_set(r->by_target, target_of(record), record);
    r->host->ops->pod_found(r->host->arg, uid, json_str_or_empty(record, "pod", "namespace"),
                            json_str_or_empty(record, "pod", "name"));
}

static void load_all(struct volume_records *r)
{
    mem_auto char *dir = records_dir(r);
    DIR *d = opendir(dir);
    if (!d)
        return;
    for (struct dirent *entry; (entry = readdir(d));)
        if (strspn(entry->d_name, "0123456789abcdef") == DIGEST_LEN) /* others are a user's files */
            load(r, dir, entry->d_name);
    closedir(d);
}

json_t *volume_records_all(struct volume_records *r)
{
    pthread_mutex_lock(&r->lock);
    json_t *records = json_deep_copy(r->by_target);
    pthread_mutex_unlock(&r->lock);
    return records;
}

json_t *volume_records_find(struct volume_records *r, const char *target)
{
    pthread_mutex_lock(&r->lock);
    json_t *record = json_deep_copy(json_object_get(r->by_target, target));
    pthread_mutex_unlock(&r->lock);
    return record;
}

int volume_records_keep(struct volume_records *r, const json_t *record, struct err *err)
{
    mem_auto char *dir = records_dir(r), *path = csi_digest(dir, target_of(record));
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, record);
    int rc = volume_make_dirs(dir, 0700, err);
    if (!rc)
        rc = file_replace(path, text.data, text.len, err);
    if (rc)
        return rc;
    pthread_mutex_lock(&r->lock);
    json_object_set_new(r->by_target, target_of(record), json_deep_copy(record));
    pthread_mutex_unlock(&r->lock);
    return 0;
}

void volume_records_drop(struct volume_records *r, const json_t *record)
{
    mem_auto char *dir = records_dir(r), *path = csi_digest(dir, target_of(record));
    unlink(path);
    pthread_mutex_lock(&r->lock);
    json_object_del(r->by_target, target_of(record));
    pthread_mutex_unlock(&r->lock);
    pool_schedule(r->host->pool, &r->report_task, 0);
}

static json_t *volumes_in_use(struct volume_records *r)
{
    json_auto_t *records = volume_records_all(r), *names = json_object();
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

int volume_records_report(struct volume_records *r, struct err *err)
{
    const struct volume_host *host = r->host;
    keyed_mutex_lock(&r->locks, VOLUME_RECORDS_NODE_LOCK);
    json_auto_t *node = NULL, *list = volumes_in_use(r),
                *patch = json_pack("{s{sO}}", "status", "volumesInUse", list);
    int rc = client_get(host->client, &kube_nodes, NULL, host->node_name, &node, err);
    if (!rc && !kube_equal(json_at(node, "status", "volumesInUse"), list))
        rc = client_patch(host->client, &kube_nodes, "status", NULL, host->node_name, CLIENT_PATCH_MERGE,
                          patch, NULL, err);
    keyed_mutex_unlock(&r->locks, VOLUME_RECORDS_NODE_LOCK);
    return rc;
}

static int64_t report_task(struct task *task)
{
    struct volume_records *r =
        (struct volume_records *)((char *)task - offsetof(struct volume_records, report_task));
    struct err err;
    int rc = volume_records_report(r, &err);
    if (!rc || rc == ERR_NOT_FOUND)
        return POOL_NEVER;
    log_warn("kubelet", "volumes in use: %s", err.message);
    return clock_mono_us() + RETRY_US;
}

void volume_records_check_node(struct volume_records *r, const json_t *node)
{
    json_auto_t *list = volumes_in_use(r);
    if (!kube_equal(json_at(node, "status", "volumesInUse"), list))
        pool_schedule(r->host->pool, &r->report_task, 0);
}

struct volume_records *volume_records_new(const struct volume_host *host)
{
    struct volume_records *r = mem_alloc(sizeof(*r));
    *r = (struct volume_records){.host = host, .by_target = json_object()};
    pthread_mutex_init(&r->lock, NULL);
    keyed_mutex_init(&r->locks);
    task_init(&r->report_task, report_task, NULL);
    load_all(r);
    return r;
}

void volume_records_free(struct volume_records *r)
{
    pool_cancel(r->host->pool, &r->report_task);
    json_decref(r->by_target);
    keyed_mutex_destroy(&r->locks);
    pthread_mutex_destroy(&r->lock);
    free(r);
}
