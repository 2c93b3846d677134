/* See cow_monitor.h. */
#include "volume/cow/cow_monitor.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/worker.h"
#include "codec/json.h"
#include "volume/cow/cow.h"
#include "volume/local/image_mounts.h"

#include <string.h>

#define INTERVAL_US INT64_C(5000000)

struct cow_monitor {
    const char *data_dir;
    struct worker worker;
    atomic_bool started;
    json_t *images; /* by path: {"allocation", "problem": the last one that was logged} */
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
    return json_object_size(m->images) ? INTERVAL_US : WORKER_NEVER;
}

struct cow_monitor *cow_monitor_new(const char *data_dir)
{
    struct cow_monitor *m = mem_alloc(sizeof(*m));
    *m = (struct cow_monitor){.data_dir = data_dir};
    worker_init(&m->worker, pass, m);
    return m;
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
    free(m);
}
