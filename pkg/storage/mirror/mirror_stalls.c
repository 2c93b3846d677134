/*
 * Reports a replica whose disk hangs, so that the other takes over. DRBD would wait for ever, and so may the
 * passes, whose notes are on that disk. This thread reads only the kernel's counters.
 */
#include "mirror/mirror_internal.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"

#define LOOK_US (5 * MIRROR_SECOND)

static void report(struct mirror_node *n, const char *name)
{
    json_auto_t *volume = NULL;
    struct partition_view side;
    struct err err;
    if (client_get(n->client, &mirror_volumes, NULL, name, &volume, &err))
        return;
    json_auto_t *record = mirror_record_of(volume);
    json_t *entry = json_at(record, "replicas", n->name);
    client_partition(n->watcher, json_str(volume, "spec", "claimRef", "namespace"), &side);
    if (!entry || json_bool_at(entry, "hung") || !side.majority)
        return;
    json_object_set_new(entry, "hung", json_true());
    mirror_record_set(volume, record);
    if (!client_update(n->client, &mirror_volumes, NULL, volume, NULL, &err))
        log_warn("storage", "volume %s: the I/O of its replica hangs", name);
}

int64_t mirror_watch_stalls(void *node)
{
    struct mirror_node *n = node;
    buf_auto struct buf status = BUF_INIT;
    json_auto_t *hung = json_array();
    struct mirror_volume *v;
    bool has_replicas = false;
    file_read(&status, "/proc/drbd", NULL);
    pthread_mutex_lock(&n->lock);
    LIST_FOREACH(v, &n->volumes, entry)
    {
        bool was_hung = v->hung;
        has_replicas |= v->minor != 0;
        v->hung = v->minor && stall_update(&v->stall, buf_str(&status), v->minor, clock_mono_us());
        if (v->hung)
            json_array_append_new(hung, json_string(v->name));
        else if (was_hung)
            reconciler_add(n->reconciler, v->name);
    }
    pthread_mutex_unlock(&n->lock);
    for (size_t i = 0; i < json_array_size(hung); i++)
        report(n, json_string_value(json_array_get(hung, i)));
    return has_replicas ? LOOK_US : WORKER_NEVER;
}
