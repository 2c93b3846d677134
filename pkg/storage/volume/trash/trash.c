/* See trash.h. */
#include "volume/trash/trash_internal.h"

#include "base/clock.h"
#include "base/disk_space.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/rand.h"
#include "client/kube.h"
#include "client/merge_gate.h"
#include "client/stack.h"
#include "object/storage.h"
#include "object/storage_trash.h"
#include "pack/disk_reserve.h"
#include "volume/local/foreign_volume.h"
#include "volume/local/kept_lineage.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/size_limit.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

/* Nothing announces that a disk fills up, and the kubelet watches only its own. */
#define CHECK_US (10 * INT64_C(1000000))
#define LOW_ON_SPACE "because the disk is low on space"

const struct client_resource trash_volumes = {"", "v1", "persistentvolumes"};
static const struct client_resource classes = {"storage.k8s.io", "v1", "storageclasses"};

struct trash_time trash_now(void)
{
    buf_auto struct buf boot = BUF_INIT;
    struct timespec uptime;
    clock_gettime(CLOCK_BOOTTIME, &uptime);
    struct trash_time now = {.wall_us = clock_wall_us(),
                             .uptime_us = uptime.tv_sec * INT64_C(1000000) + uptime.tv_nsec / 1000};
    file_read(&boot, "/proc/sys/kernel/random/boot_id", NULL);
    snprintf(now.boot, sizeof(now.boot), "%.36s", buf_str(&boot));
    return now;
}

int trash_get_volume(struct trash *t, const char *name, json_t **volume, struct err *err)
{
    merge_gate_await(t->client, GATE_ALL, &t->stopping);
    if (t->stopping)
        return err_set(err, ERR_UNAVAILABLE, "node %s is stopping", t->node);
    int rc = client_get(t->client, &trash_volumes, NULL, name, volume, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* ---- emptying; the lock is held ---- */

static void drop(struct trash *t, struct trash_entry *entry)
{
    struct trash_entry **place = &t->entries;
    while (*place != entry)
        place = &(*place)->next;
    *place = entry->next;
    trash_entry_free(entry);
}

int trash_forget(struct trash *t, struct trash_entry *entry, struct err *err)
{
    int rc = trash_store_forget(t->dir, entry, err);
    if (!rc)
        drop(t, entry);
    return rc;
}

/* The Event does not name the claim, because it is in the namespace default. */
int trash_purge(struct trash *t, struct trash_entry *entry, const char *event_type, const char *cause,
                struct err *err)
{
    int rc = trash_store_purge(t->dir, entry, err);
    if (rc)
        return rc;
    log_info("storage", "deleted volume %s from the trash %s", kube_name(entry->volume), cause);
    event_record_kind(t->events, "v1", "PersistentVolume", entry->volume, event_type, "VolumePurged",
                      "The data was deleted from the trash of node %s %s", t->node, cause);
    drop(t, entry);
    return 0;
}

/* Whether the entry is no longer stored. One whose files resist deletion must not shield the newer ones. */
static bool try_purge(struct trash *t, struct trash_entry *entry, const char *event_type, const char *cause)
{
    struct err err;
    int rc = trash_purge(t, entry, event_type, cause, &err);
    if (rc)
        log_warn("storage", "cannot empty the trash: %s", err.message);
    return !rc || entry->state != TRASH_STORED;
}

struct usage {
    struct trash_entry *oldest;
    uint64_t bytes;
    size_t count;
};

/* Whether the trash may purge it by itself. An earlier release may have taken it from k3s. */
static bool is_stored(const struct trash_entry *entry)
{
    return entry->state == TRASH_STORED && !trash_store_is_missing(entry) &&
           !foreign_volume_check(entry->volume, NULL);
}

/* disk: that of the path. */
static bool is_stored_at(const struct trash_entry *entry, const char *path, uint64_t disk)
{
    mem_auto char *parent = local_volume_parent(entry->volume);
    return is_stored(entry) && (!strcmp(parent, path) || trash_store_disk(parent) == disk);
}

/* Of the stored entries on the disk of a path. */
static struct usage usage_at(const struct trash *t, const char *path)
{
    struct usage usage = {0};
    uint64_t disk = trash_store_disk(path);
    for (struct trash_entry *entry = t->entries; entry && disk; entry = entry->next) {
        if (!is_stored_at(entry, path, disk))
            continue;
        usage.oldest = usage.oldest ?: entry;
        usage.bytes += (uint64_t)entry->bytes;
        usage.count++;
    }
    return usage;
}

/* The next entry to purge from the disk of a path; NULL: the trash is within its limit. */
static struct trash_entry *find_excess(const struct trash *t, const char *path)
{
    if (usage_at(t, path).count <= TRASH_ENTRIES_MAX)
        return NULL;
    struct trash_entry *entries[TRASH_ENTRIES_MAX + 1];
    uint64_t disk = trash_store_disk(path);
    size_t count = 0;
    for (struct trash_entry *entry = t->entries; entry && count <= TRASH_ENTRIES_MAX; entry = entry->next)
        if (is_stored_at(entry, path, disk))
            entries[count++] = entry;
    return trash_surplus_entry(entries, count);
}

static void enforce_limit(struct trash *t, const char *path, const atomic_bool *stop)
{
    for (struct trash_entry *entry; !*stop && (entry = find_excess(t, path));)
        if (!try_purge(t, entry, EVENT_WARNING, "because the trash is full"))
            break;
}

static bool is_disk_low(const struct trash_entry *entry)
{
    mem_auto char *parent = local_volume_parent(entry->volume);
    struct statvfs fs;
    return statvfs(parent, &fs) == 0 &&
           (disk_space_free(&fs) < disk_space_share(&fs, DISK_RESERVE_SPARE_PERCENT) ||
            fs.f_favail < fs.f_files / 100 * DISK_RESERVE_SPARE_PERCENT);
}

/* Returns the time until the next check. */
static int64_t purge_due(struct trash *t)
{
    struct trash_time now = trash_now();
    int64_t delay_us = CHECK_US;
    for (struct trash_entry *entry = t->entries, *next; entry && !t->stopping; entry = next) {
        int64_t remaining_us = trash_remaining_us(entry, &now);
        next = entry->next;
        if (entry->state == TRASH_PURGING)
            try_purge(t, entry, EVENT_NORMAL, "after an interrupted attempt");
        else if (!is_stored(entry))
            continue;
        else if (!remaining_us)
            try_purge(t, entry, EVENT_NORMAL, "because it has expired");
        else if (is_disk_low(entry))
            try_purge(t, entry, EVENT_WARNING, LOW_ON_SPACE);
        else
            delay_us = MIN(delay_us, remaining_us);
    }
    return delay_us;
}

/* ---- filling; the lock is held ---- */

/* An interrupted move is reversed, because the volume may be wanted again. If it is not, the provisioner
 * offers it once more. name NULL: those of all volumes. */
static int revert_arrivals(struct trash *t, const char *name, struct err *err)
{
    for (struct trash_entry *entry = t->entries, *next; entry; entry = next) {
        next = entry->next;
        if (entry->state != TRASH_ARRIVING || (name && strcmp(kube_name(entry->volume), name) != 0))
            continue;
        if (trash_store_revert(t->dir, entry, err))
            return err->code;
        drop(t, entry);
    }
    return 0;
}

static int add(struct trash *t, const json_t *volume, int64_t bytes, int64_t retention_us,
               const atomic_bool *stop, struct err *err)
{
    mem_auto char *parent = local_volume_parent(volume);
    struct trash_entry *entry = mem_alloc(sizeof(*entry)), **end = &t->entries;
    *entry = (struct trash_entry){.volume = trash_volume_record(volume),
                                  .bytes = bytes,
                                  .retention_us = retention_us,
                                  .deleted = trash_now()};
    rand_suffix(entry->id, TRASH_ID_LENGTH);
    for (; *end; end = &(*end)->next)
        entry->sequence = (*end)->sequence + 1;
    *end = entry;
    pool_schedule(t->pool, &t->task, 0);
    int rc = trash_store_add(t->dir, entry, err);
    if (rc)
        return revert_arrivals(t, kube_name(volume), err) ?: rc;
    log_info("storage", "moved the data of volume %s to the trash", kube_name(volume));
    enforce_limit(t, parent, stop);
    return 0;
}

/* ---- entry points ---- */

static int find_retention(struct trash *t, const json_t *volume, int64_t *us, struct err *err)
{
    json_auto_t *settings = NULL, *class = NULL;
    int rc = client_get(t->reader, &kube_namespaces, NULL, TRASH_RETENTION_NAMESPACE, &settings, err);
    if (!rc && *storage_class(volume))
        rc = client_get(t->client, &classes, NULL, storage_class(volume), &class, err);
    *us = trash_retention_us(volume, class, settings);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int take(struct trash *t, const json_t *volume, int64_t retention_us,
                const struct trash_caller *caller, struct err *err)
{
    if (size_limit_shrink(volume, err))
        return err->code;
    int64_t bytes = trash_store_measure(volume, caller->stop);
    int rc = *caller->stop ? err_set(err, ERR_CONFLICT, "node %s is stopping", t->node)
                           : caller->confirm(caller->arg, volume, err);
    if (rc) {
        struct err cause;
        if (size_limit_reallocate(volume, &cause))
            log_warn("storage", "volume %s is not fully allocated: %s", kube_name(volume), cause.message);
        return rc;
    }
    pthread_mutex_lock(&t->lock);
    rc = add(t, volume, bytes, retention_us, caller->stop, err);
    pthread_mutex_unlock(&t->lock);
    return rc;
}

/* A stale directory may be empty, and must not come back as the volume's data. */
int trash_offer(struct trash *t, const json_t *volume, const struct trash_caller *caller, struct err *err)
{
    int64_t retention_us = 0;
    pthread_mutex_lock(&t->lock);
    int rc = revert_arrivals(t, kube_name(volume), err);
    pthread_mutex_unlock(&t->lock);
    rc = rc ?: find_retention(t, volume, &retention_us, err);
    if (rc || !retention_us || !trash_store_has_data(volume) || kept_volume_is_stale(volume))
        return rc;
    rc = take(t, volume, retention_us, caller, err);
    if (rc != ERR_TOO_LARGE)
        return rc;
    event_record_kind(t->events, "v1", "PersistentVolume", volume, EVENT_WARNING, "VolumePurged",
                      "The data is deleted at once, since the trash of node %s cannot take it: %s", t->node,
                      err->message);
    return 0;
}

static void reclaim(void *arg, const struct disk_demand *demand)
{
    struct trash *t = arg;
    pthread_mutex_lock(&t->lock);
    for (uint64_t lacking; t->entries && !t->stopping && (lacking = demand->lacking(demand));) {
        struct usage usage = usage_at(t, demand->path);
        if (usage.bytes < lacking || !try_purge(t, usage.oldest, EVENT_WARNING, LOW_ON_SPACE))
            break;
    }
    pthread_mutex_unlock(&t->lock);
}

static uint64_t measure(void *arg, const char *path)
{
    struct trash *t = arg;
    pthread_mutex_lock(&t->lock);
    uint64_t bytes = usage_at(t, path).bytes;
    pthread_mutex_unlock(&t->lock);
    return bytes;
}

static int64_t run(struct task *task)
{
    struct trash *t = (struct trash *)task;
    struct err err;
    pthread_mutex_lock(&t->restoring);
    if (trash_settle_restores(t, NULL, &err))
        log_warn("storage", "cannot finish a restore from the trash: %s", err.message);
    pthread_mutex_unlock(&t->restoring);
    pthread_mutex_lock(&t->lock);
    int64_t delay_us = purge_due(t);
    bool empty = !t->entries;
    pthread_mutex_unlock(&t->lock);
    return empty ? POOL_NEVER : clock_mono_us() + delay_us;
}

struct trash *trash_start(const struct trash_options *options)
{
    static const struct pool_options one_thread = {
        .thread = {.name = "volume-trash", .stack_size = CLIENT_STACK_SIZE},
        .threads_max = 1,
        .idle_us = CHECK_US};
    struct trash *t = mem_alloc(sizeof(*t));
    struct err err;
    *t = (struct trash){.client = options->client,
                        .reader = options->reader,
                        .rpc = options->rpc,
                        .events = event_recorder_new(options->client, "volume-trash", options->node_name),
                        .pool = pool_new(&one_thread),
                        .reclaimer = {.reclaim = reclaim, .measure = measure, .arg = t},
                        .dir = mem_printf("%s/volume-trash", options->data_dir),
                        .node = mem_strdup(options->node_name)};
    pthread_mutex_init(&t->restoring, NULL);
    pthread_mutex_init(&t->lock, NULL);
    task_init(&t->task, run, NULL);
    t->entries = trash_store_load(t->dir);
    if (revert_arrivals(t, NULL, &err))
        log_warn("storage", "cannot reverse an interrupted move to the trash: %s", err.message);
    if (t->entries)
        pool_schedule(t->pool, &t->task, 0);
    disk_reclaimer_add(&t->reclaimer);
    peer_rpc_serve(t->rpc, TRASH_SERVICE, trash_serve, t);
    return t;
}

void trash_stop(struct trash *t)
{
    if (!t)
        return;
    t->stopping = true;
    peer_rpc_withdraw(t->rpc, TRASH_SERVICE);
    disk_reclaimer_remove(&t->reclaimer);
    pool_free(t->pool);
    event_recorder_free(t->events);
    while (t->entries)
        drop(t, t->entries);
    pthread_mutex_destroy(&t->lock);
    pthread_mutex_destroy(&t->restoring);
    free(t->dir);
    free(t->node);
    free(t);
}
