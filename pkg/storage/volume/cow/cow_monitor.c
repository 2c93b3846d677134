/* See cow_monitor.h. */
#include "volume/cow/cow_monitor.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/worker.h"
#include "client/kube.h"
#include "codec/json.h"
#include "volume/cow/cow.h"
#include "volume/local/image_mounts.h"
#include "volume/local/local_volume_plan.h"

#include <string.h>

#define INTERVAL_US INT64_C(5000000)
#define WARN_AGAIN_US INT64_C(1800000000) /* before the Event expires */

struct cow_monitor {
    const char *data_dir;
    struct event_recorder *events;
    struct worker worker;
    atomic_bool started;
    json_t *images; /* by path: {"allocation", "problem": the last one that was logged} */
    json_t *warned; /* by the name of a volume: when */
    pthread_mutex_t lock;
    json_t *volumes; /* under lock; by name: {"path", "metadata": that of its claim} */
};

static json_t *maintain(const char *image, const json_t *before)
{
    struct err err;
    uint64_t allocation = (uint64_t)json_int_or(0, before, "allocation");
    const char *problem = cow_maintain(image, &allocation, &err) ? err.message : "";
    if (*problem && strcmp(problem, json_str_or_empty(before, "problem")) != 0)
        log_warn("storage", "%s", problem);
    return json_pack("{sI so}", "allocation", (json_int_t)allocation, "problem",
                     json_string_nocheck(problem));
}

/* Returns the time of the last warning; 0: there was none. */
static int64_t warn_if_almost_full(struct cow_monitor *m, const json_t *claim, int64_t warned_us)
{
    uint64_t free_bytes;
    if ((warned_us && clock_mono_us() - warned_us < WARN_AGAIN_US) ||
        !cow_is_almost_full(json_str(claim, "path"), &free_bytes))
        return warned_us;
    event_record_kind(m->events, "v1", "PersistentVolumeClaim", claim, EVENT_WARNING, "VolumeAlmostFull",
                      "%ju MiB are free in the volume. " COW_SPACE_ADVICE, (uintmax_t)(free_bytes >> 20));
    return clock_mono_us();
}

static void check_volumes(struct cow_monitor *m)
{
    pthread_mutex_lock(&m->lock);
    json_auto_t *volumes = json_deep_copy(m->volumes);
    pthread_mutex_unlock(&m->lock);
    json_auto_t *before = m->warned;
    const char *name;
    json_t *claim;
    m->warned = json_object();
    json_object_foreach(volumes, name, claim)
    {
        json_set_int(m->warned, name, warn_if_almost_full(m, claim, json_int_or(0, before, name)));
    }
}

static int64_t pass(void *arg)
{
    struct cow_monitor *m = arg;
    json_auto_t *all = image_mounts_list(m->data_dir), *before = m->images;
    const char *image;
    json_t *value;
    m->images = json_object();
    json_object_foreach(all, image, value)
    {
        if (strstr(image, "/" COW_IMAGES "/"))
            json_object_set_new_nocheck(m->images, image, maintain(image, json_object_get(before, image)));
    }
    check_volumes(m);
    return json_object_size(m->images) || json_object_size(m->warned) ? INTERVAL_US : WORKER_NEVER;
}

struct cow_monitor *cow_monitor_new(const char *data_dir, struct event_recorder *events)
{
    struct cow_monitor *m = mem_alloc(sizeof(*m));
    *m = (struct cow_monitor){.data_dir = data_dir, .events = events, .volumes = json_object()};
    pthread_mutex_init(&m->lock, NULL);
    worker_init(&m->worker, pass, m);
    return m;
}

void cow_monitor_note(struct cow_monitor *m, const json_t *volume, bool has_image)
{
    const json_t *claim = json_at(volume, "spec", "claimRef");
    pthread_mutex_lock(&m->lock);
    if (has_image && claim)
        json_object_set_new(m->volumes, kube_name(volume),
                            json_pack("{ss s{ss ss ss}}", "path", local_volume_path(volume), "metadata",
                                      "namespace", json_str_or_empty(claim, "namespace"), "name",
                                      json_str_or_empty(claim, "name"), "uid",
                                      json_str_or_empty(claim, "uid")));
    else
        json_object_del(m->volumes, kube_name(volume));
    pthread_mutex_unlock(&m->lock);
}

void cow_monitor_wake(struct cow_monitor *m)
{
    if (!atomic_exchange(&m->started, true))
        worker_start(&m->worker, "volume-images");
    worker_wake(&m->worker);
}

void cow_monitor_free(struct cow_monitor *m)
{
    if (m->started)
        worker_stop(&m->worker);
    worker_free(&m->worker);
    json_decref(m->images);
    json_decref(m->warned);
    json_decref(m->volumes);
    pthread_mutex_destroy(&m->lock);
    free(m);
}
