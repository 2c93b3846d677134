/*
 * The pod lifecycle event generator (PLEG): wakes a pod when the runtime has changed, so that it lists again.
 * It listens to the runtime's exit events. It also relists all pods after each (re)connection and
 * periodically, in case an event was lost. A runtime without events is polled every second while there are
 * pods.
 */
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "codec/json.h"
#include "kubelet/image_watch.h"
#include "kubelet/kubelet_internal.h"
#include "kubelet/lost_containers.h"
#include "kubelet/metrics/metrics.h"
#include "kubelet/pod_listing.h"
#include "kubelet/pod_origin.h"

#include <poll.h>
#include <string.h>
#include <sys/param.h>

#define MS INT64_C(1000)
#define RELIST_US (60000 * MS)
#define RELIST_SOON_US (1000 * MS)
#define CLOCK_JUMP_US (2000 * MS)
#define EXIT_LISTINGS_MAX 72 /* about a minute, after which a relist notices the exit */

struct pleg {
    struct kubelet *k;
    int64_t relist_us;       /* when to compare next */
    int64_t relisted_us;     /* when the last comparison began; 0: there was no pod */
    int64_t clock_offset_us; /* between the clocks */
    bool was_disconnected;
};

/* ---- exit events ---- */

REQUIRES(table_lock)
static bool note_exit(struct kubelet_pod *pod, const char *id)
{
    pod_lock(pod);
    bool match = pod->sandbox_id && !strcmp(pod->sandbox_id, id);
    for (size_t i = 0; i < pod->container_count; i++)
        match |= pod->containers[i]->now.id && !strcmp(pod->containers[i]->now.id, id);
    if (match) {
        pod->exits = pod->exits ?: json_object();
        json_set_int(pod->exits, id, 0);
    }
    pod_unlock(pod);
    return match;
}

/* False: no pod has it, or its pod is listing it for the first time just now. */
static bool wake_for_exit(struct kubelet *k, const char *id)
{
    kubelet_lock(k);
    struct kubelet_pod *pod = k->pods;
    while (pod && !note_exit(pod, id))
        pod = pod->next;
    if (pod)
        pool_schedule(k->pool, &pod->task, 0);
    kubelet_unlock(k);
    return pod != NULL;
}

/* containerd syncs the status to disk after the event, which takes seconds on a busy disk. */
int64_t pleg_note_listing(struct kubelet_pod *pod, const struct pod_listing *listing)
{
    int64_t fewest = INT64_MAX;
    const char *id;
    json_t *count;
    void *next;
    pod->checksum = listing_checksum(listing);
    pod_lock(pod);
    json_object_foreach_safe(pod->exits, next, id, count)
    {
        int64_t listings = json_integer_value(count) + 1;
        json_integer_set(count, listings);
        if (listings > EXIT_LISTINGS_MAX || !listing_is_alive(listing, id))
            json_object_del(pod->exits, id);
        else
            fewest = MIN(fewest, listings);
    }
    pod_unlock(pod);
    return fewest == INT64_MAX ? 0 : fewest <= 6 ? 5 * MS : fewest <= 12 ? 100 * MS : 1000 * MS;
}

/* ---- relisting ---- */

struct relist {
    struct kubelet *k;
    json_t *checksums; /* by the UID of a pod */
    bool adds;         /* pods that the table lacks */
    bool is_first;     /* no pod has been synced yet */
};

/* Returns its pod; NULL: it is none of this node's. */
REQUIRES(table_lock)
static struct kubelet_pod *note_item(struct relist *r, Cri__Pair *const *labels, size_t count,
                                     uint64_t checksum)
{
    struct kubelet *k = r->k;
    const char *uid = cri_pair_get(labels, count, LABEL_POD_UID);
    const char *name = cri_pair_get(labels, count, LABEL_POD_NAME);
    const char *namespace = cri_pair_get(labels, count, LABEL_POD_NAMESPACE);
    if (!uid || !name || !namespace)
        return NULL;
    json_set_int(r->checksums, uid, (int64_t)((uint64_t)json_int_or(0, r->checksums, uid) + checksum));
    struct kubelet_pod *pod = kubelet_pod_find(k, uid);
    if (!pod && r->adds && (k->own_containerd || pod_origin_is_node(k->data_dir, labels, count)))
        pod = kubelet_pod_add_found(k, uid, namespace, name);
    return pod;
}

REQUIRES(table_lock)
static void compare(struct relist *r, const struct pod_listing *all)
{
    struct kubelet *k = r->k;
    for (size_t i = 0; i < all->sandboxes->n_items; i++) {
        const Cri__PodSandbox *item = all->sandboxes->items[i];
        struct kubelet_pod *pod = note_item(r, item->labels, item->n_labels, listing_sandbox_checksum(item));
        if (pod && r->is_first && listing_is_ready(item)) /* so that its namesakes wait from the start */
            pod->sandbox = POD_SANDBOX_READY;
        if (!pod && r->is_first && listing_is_ready(item) && item->metadata)
            log_info("kubelet", "leaving pod %s/%s alone, because this node has not created it",
                     item->metadata->namespace_, item->metadata->name);
    }
    for (size_t i = 0; i < all->containers->n_containers; i++) {
        const Cri__Container *item = all->containers->containers[i];
        struct kubelet_pod *pod =
            note_item(r, item->labels, item->n_labels, listing_container_checksum(item));
        if (pod && r->is_first)
            pod->has_unread_containers = true;
    }
    for (struct kubelet_pod *pod = k->pods; pod && !r->is_first; pod = pod->next)
        if (pod->checksum != (uint64_t)json_int_or(0, r->checksums, pod->uid))
            pool_schedule(k->pool, &pod->task, 0);
}

int pleg_relist(struct kubelet *k, bool is_first, struct err *err)
{
    pod_listing_auto struct pod_listing all = {0};
    json_auto_t *checksums = json_object();
    unsigned removals = k->pod_removals;
    int rc = k->rt->ops->list_sandboxes(k->rt, &all.sandboxes, err)
                 ?: k->rt->ops->list_containers(k->rt, NULL, &all.containers, err);
    if (rc)
        return rc;
    kubelet_lock(k);
    /* A pod that was removed meanwhile may still be in the lists. */
    compare(&(struct relist){k, checksums, removals == k->pod_removals, is_first}, &all);
    kubelet_unlock(k);
    return 0;
}

static void relist(struct pleg *pleg)
{
    struct kubelet *k = pleg->k;
    int64_t previous_us = pleg->relisted_us;
    kubelet_lock(k);
    bool empty = k->pod_count == 0;
    kubelet_unlock(k);
    pleg->relisted_us = empty ? 0 : clock_mono_us();
    if (empty)
        return;
    if (pleg_relist(k, false, NULL))
        pleg->relist_us = clock_mono_us() + RELIST_SOON_US;
    kubelet_metrics_relisted(pleg->relisted_us, previous_us);
}

/* ---- the thread ---- */

bool pleg_clock_moved(int64_t *offset_us, int64_t wall_us, int64_t mono_us)
{
    int64_t before_us = *offset_us;
    *offset_us = wall_us - mono_us;
    return *offset_us - before_us > CLOCK_JUMP_US || before_us - *offset_us > CLOCK_JUMP_US;
}

/* What is due at a time of the day, such as new tokens, waits on a clock that stands still while the host
 * sleeps; and a token from before the clock was set back is not valid yet. So each pod looks anew. */
static void follow_clock(struct pleg *pleg)
{
    struct kubelet *k = pleg->k;
    if (!pleg_clock_moved(&pleg->clock_offset_us, clock_wall_us(), clock_mono_us()))
        return;
    kubelet_lock(k);
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next) {
        pod_lock(pod);
        pod->volumes_dirty = true;
        pod_unlock(pod);
        pool_schedule(k->pool, &pod->task, 0);
    }
    kubelet_unlock(k);
}

/* The runtime may have restarted without its database. */
static void note_reconnection(struct pleg *pleg)
{
    pleg->was_disconnected = false;
    if (pleg->k->own_containerd)
        lost_containers_kill_all(pleg->k->data_dir);
    kubelet_sweep_later(pleg->k);
    image_watch_recheck(pleg->k->image_watch);
}

static bool on_event(void *arg, const char *id)
{
    struct pleg *pleg = arg;
    follow_clock(pleg);
    if (pleg->was_disconnected)
        note_reconnection(pleg);
    if (id && !wake_for_exit(pleg->k, id)) {
        pleg->relist_us = MIN(pleg->relist_us, clock_mono_us() + RELIST_SOON_US);
    } else if (!id && clock_mono_us() >= pleg->relist_us) {
        pleg->relist_us = clock_mono_us() + RELIST_US;
        relist(pleg);
    }
    return !pleg->k->stopping;
}

void *kubelet_pleg(void *arg)
{
    struct pleg pleg = {.k = arg, .clock_offset_us = clock_wall_us() - clock_mono_us()};
    struct err err;
    while (!pleg.k->stopping) {
        pleg.relist_us = 0;
        int rc = pleg.k->rt->ops->watch_exits(pleg.k->rt, on_event, &pleg, &err);
        if (pleg.k->stopping)
            break;
        follow_clock(&pleg);
        pleg.was_disconnected = rc != ERR_METHOD;
        if (rc == ERR_METHOD)
            relist(&pleg);
        else
            log_warn("kubelet", "runtime events: %s", err.message);
        for (int i = 0; i < 20 && !pleg.k->stopping; i++)
            poll(NULL, 0, 50);
    }
    return NULL;
}
