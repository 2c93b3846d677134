/* See image_watch.h. */
#include "kubelet/image_watch.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/wakeups.h"
#include "image/image_folder.h"
#include "kubelet/kubelet_internal.h"

#include <stdatomic.h>

_Static_assert(IMAGE_FOLDER_NEVER == POOL_NEVER, "the task returns the folder's time");

struct image_watch {
    struct task task; /* first */
    struct kubelet *kubelet;
    struct image_folder *folder;
    atomic_bool rechecks;
};

static void report(void *kubelet, const char *problem)
{
    struct kubelet *k = kubelet;
    json_auto_t *node = json_pack("{s{ss ss}}", "metadata", "name", k->node_name, "uid", k->node_name);
    event_record_kind(k->events, "v1", "Node", node, EVENT_WARNING, "ImageImportFailed", "%.900s", problem);
}

static int64_t run(struct task *task)
{
    struct image_watch *w = (struct image_watch *)task;
    if (atomic_exchange(&w->rechecks, false))
        image_folder_recheck(w->folder);
    return image_folder_sync(w->folder, wakeups_stop_fd(w->kubelet->wakeups));
}

struct image_watch *image_watch_new(struct kubelet *k)
{
    struct image_watch *w = mem_zalloc(sizeof(*w));
    task_init(&w->task, run, NULL);
    w->kubelet = k;
    w->folder = image_folder_open(&(struct image_folder_options){k->images, k->data_dir, report, k});
    return w;
}

void image_watch_start(struct image_watch *w)
{
    struct err err;
    if (!w)
        return;
    int fd = image_folder_fd(w->folder);
    if (fd >= 0 && wakeups_on_connection(w->kubelet->wakeups, fd, &w->task, &err))
        log_warn("kubelet", "new image archives are imported only at the next start: %s", err.message);
    pool_schedule(w->kubelet->pool, &w->task, 0);
}

void image_watch_recheck(struct image_watch *w)
{
    if (!w)
        return;
    w->rechecks = true;
    pool_schedule(w->kubelet->pool, &w->task, 0);
}

void image_watch_free(struct image_watch *w)
{
    if (w)
        image_folder_close(w->folder);
    free(w);
}
