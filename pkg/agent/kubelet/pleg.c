/*
 * The pod lifecycle event generator (PLEG): notifies a pod when one of its containers has exited. It listens
 * to the runtime's exit events, and relists after each (re)connection and periodically, in case an event was
 * lost. A runtime without events is polled every second while there are pods.
 */
#include "base/clock.h"
#include "base/log.h"
#include "kubelet/kubelet_internal.h"
#include "kubelet/metrics/metrics.h"

#include <poll.h>
#include <string.h>

#define RELIST_US (60 * INT64_C(1000000))
#define CLOCK_JUMP_US INT64_C(2000000)

struct pleg {
    struct kubelet *k;
    int64_t relist_us;       /* when to compare next */
    int64_t relisted_us;     /* when the last comparison began; 0: there was no pod */
    int64_t clock_offset_us; /* between the clocks */
};

/* Under k->lock. */
static void mark(struct kubelet_pod *pod, struct kubelet_container *c)
{
    pthread_mutex_lock(&pod->lock);
    if (c) {
        c->dirty = true;
        c->refresh_tries = 1;
    } else {
        pod->sandbox_dirty = true;
    }
    pthread_mutex_unlock(&pod->lock);
    pool_schedule(pod->kubelet->pool, &pod->task, 0);
}

static void container_ended(struct kubelet *k, const char *id)
{
    pthread_mutex_lock(&k->lock);
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next) {
        if (pod->sandbox_id && strcmp(pod->sandbox_id, id) == 0)
            mark(pod, NULL);
        for (size_t i = 0; i < pod->container_count; i++) {
            struct kubelet_container *c = pod->containers[i];
            pthread_mutex_lock(&pod->lock);
            bool match = c->now.id && strcmp(c->now.id, id) == 0;
            pthread_mutex_unlock(&pod->lock);
            if (match)
                mark(pod, c);
        }
    }
    pthread_mutex_unlock(&k->lock);
}

static bool listed_running(const Cri__ListContainersResponse *list, const char *id)
{
    for (size_t i = 0; i < list->n_containers; i++)
        if (strcmp(list->containers[i]->id, id) == 0)
            return list->containers[i]->state == CRI__CONTAINER_STATE__CONTAINER_RUNNING;
    return false;
}

static bool listed_ready(const Cri__ListPodSandboxResponse *list, const char *id)
{
    for (size_t i = 0; i < list->n_items; i++)
        if (strcmp(list->items[i]->id, id) == 0)
            return list->items[i]->state == CRI__POD_SANDBOX_STATE__SANDBOX_READY;
    return false;
}

static void compare(struct kubelet *k, const Cri__ListContainersResponse *containers,
                    const Cri__ListPodSandboxResponse *sandboxes)
{
    pthread_mutex_lock(&k->lock);
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next) {
        if (pod->sandbox == POD_SANDBOX_READY && pod->sandbox_id && !listed_ready(sandboxes, pod->sandbox_id))
            mark(pod, NULL);
        for (size_t i = 0; i < pod->container_count; i++) {
            struct kubelet_container *c = pod->containers[i];
            pthread_mutex_lock(&pod->lock);
            bool ended =
                c->now.id && c->now.state == POD_STATE_RUNNING && !listed_running(containers, c->now.id);
            pthread_mutex_unlock(&pod->lock);
            if (ended)
                mark(pod, c);
        }
    }
    pthread_mutex_unlock(&k->lock);
}

static void relist(struct pleg *pleg)
{
    struct kubelet *k = pleg->k;
    int64_t previous_us = pleg->relisted_us;
    struct err err;
    Cri__ListContainersResponse *containers = NULL;
    Cri__ListPodSandboxResponse *sandboxes = NULL;
    pthread_mutex_lock(&k->lock);
    bool empty = k->pod_count == 0;
    pthread_mutex_unlock(&k->lock);
    pleg->relisted_us = empty ? 0 : clock_mono_us();
    if (empty)
        return;
    if (k->rt->ops->list_containers(k->rt, NULL, &containers, &err) == 0 &&
        k->rt->ops->list_sandboxes(k->rt, &sandboxes, &err) == 0)
        compare(k, containers, sandboxes);
    cri_free(containers);
    cri_free(sandboxes);
    kubelet_metrics_relisted(pleg->relisted_us, previous_us);
}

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
    pthread_mutex_lock(&k->lock);
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next) {
        pthread_mutex_lock(&pod->lock);
        pod->volumes_dirty = true;
        pthread_mutex_unlock(&pod->lock);
        pool_schedule(k->pool, &pod->task, 0);
    }
    pthread_mutex_unlock(&k->lock);
}

static bool on_event(void *arg, const char *id)
{
    struct pleg *pleg = arg;
    follow_clock(pleg);
    if (id) {
        container_ended(pleg->k, id);
    } else if (clock_mono_us() >= pleg->relist_us) {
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
        if (rc == ERR_METHOD)
            relist(&pleg);
        else
            log_warn("kubelet", "runtime events: %s", err.message);
        for (int i = 0; i < 20 && !pleg.k->stopping; i++)
            poll(NULL, 0, 50);
    }
    return NULL;
}
