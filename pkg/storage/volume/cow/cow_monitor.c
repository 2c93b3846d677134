/* See cow_monitor.h. */
#include "volume/cow/cow_monitor.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/worker.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/storage.h"
#include "volume/cow/cow.h"
#include "volume/local/image_health.h"
#include "volume/local/image_mounts.h"

#include <string.h>

#define DAMAGED "VolumeDamaged"
#define INTERVAL_US INT64_C(5000000)
#define WARN_AGAIN_US INT64_C(1800000000) /* before the Event expires */

struct cow_monitor {
    const char *data_dir;
    struct event_recorder *events;
    struct worker worker;
    atomic_bool started;
    json_t *images; /* by path: {"allocation", "problem": the last one that was logged} */
    json_t *warned; /* by the name of a volume, and the reason of an Event: when */
    pthread_mutex_t lock;
    json_t *volumes; /* under lock; by name: {"path" of its image, "spec": its class and its claimRef} */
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

/* before: the member `warned` of the last pass. */
static void warn(struct cow_monitor *m, const char *name, const json_t *volume, const json_t *before)
{
    mem_auto char *message = NULL;
    const char *image = json_str(volume, "path");
    enum image_health health = image_health_of(volume, image, &message);
    const char *reason = health == IMAGE_DAMAGED ? DAMAGED : "VolumeAlmostFull";
    json_t *times = json_incref(json_object_get(before, name)) ?: json_object();
    json_auto_t *claim = json_pack("{sO}", "metadata", json_at(volume, "spec", "claimRef"));
    int64_t warned_us = json_integer_value(json_object_get(times, reason));
    json_object_set_new(m->warned, name, times);
    if (health != IMAGE_DAMAGED)
        json_object_del(times, DAMAGED);
    if (image_health_take_repair(image))
        event_record_kind(m->events, "v1", "PersistentVolumeClaim", claim, EVENT_NORMAL, "VolumeRepaired",
                          "The volume's file system shows no damage any more");
    if (health == IMAGE_WELL || (warned_us && clock_mono_us() - warned_us < WARN_AGAIN_US))
        return;
    if (health == IMAGE_DAMAGED)
        image_health_note_report(image);
    event_record_kind(m->events, "v1", "PersistentVolumeClaim", claim, EVENT_WARNING, reason, "%s", message);
    json_set_int(times, reason, clock_mono_us());
}

static void check_volumes(struct cow_monitor *m)
{
    pthread_mutex_lock(&m->lock);
    json_auto_t *volumes = json_deep_copy(m->volumes);
    pthread_mutex_unlock(&m->lock);
    json_auto_t *before = m->warned;
    const char *name;
    json_t *volume;
    m->warned = json_object();
    json_object_foreach(volumes, name, volume) warn(m, name, volume, before);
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

void cow_monitor_note(struct cow_monitor *m, const json_t *volume, const char *image)
{
    const json_t *claim = json_at(volume, "spec", "claimRef");
    pthread_mutex_lock(&m->lock);
    if (image && claim)
        json_object_set_new(
            m->volumes, kube_name(volume),
            json_pack("{ss s{ss s{ss ss ss}}}", "path", image, "spec", "storageClassName",
                      storage_class(volume), "claimRef", "namespace", json_str_or_empty(claim, "namespace"),
                      "name", json_str_or_empty(claim, "name"), "uid", json_str_or_empty(claim, "uid")));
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
