/*
 * Container garbage collection. Removes all but the last two instances of a container, and replaced sandboxes
 * that are empty, because containerd reads all of them whenever it starts. It is postponed while pods are
 * starting, as all do after a boot. It uses only the runtime's lists, so it also removes what a previous
 * kubelet left. It also frees leaked pod IPs.
 */
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "codec/json.h"
#include "cri/host_local.h"
#include "kubelet/kubelet_internal.h"
#include "kubelet/leaked_addresses.h"
#include "kubelet/pod_origin.h"

#include <stddef.h>
#include <string.h>

#define PAUSE_US INT64_C(500000)
#define RETRY_US INT64_C(60000000)
#define RUNS_KEPT 2

void kubelet_sweep_later(struct kubelet *k)
{
    pool_schedule(k->pool, &k->sweep_task, clock_mono_us() + PAUSE_US);
}

/* What makes runs those of one container, or sandboxes those of one pod; the caller's. NULL: it belongs to
 * no pod of this node. */
static char *owner_of(const struct kubelet *k, Cri__Pair *const *labels, size_t count, const char *name)
{
    const char *uid = cri_pair_get(labels, count, LABEL_POD_UID);
    bool is_own = uid && (k->own_containerd || pod_origin_is_node(k->data_dir, labels, count));
    return is_own ? mem_printf("%s/%s", uid, name) : NULL;
}

static void note_attempt(json_t *attempts, const char *owner, uint32_t attempt)
{
    if (owner)
        json_array_append_new(json_array_ensure(attempts, owner), json_integer(attempt));
}

static size_t count_newer(const json_t *attempts, const char *owner, uint32_t attempt)
{
    const json_t *all = owner ? json_object_get(attempts, owner) : NULL;
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(all); i++)
        count += json_integer_value(json_array_get(all, i)) > attempt;
    return count;
}

static char *container_owner(const struct kubelet *k, const Cri__Container *c)
{
    return c->metadata ? owner_of(k, c->labels, c->n_labels, c->metadata->name) : NULL;
}

static char *sandbox_owner(const struct kubelet *k, const Cri__PodSandbox *s)
{
    return s->metadata ? owner_of(k, s->labels, s->n_labels, "") : NULL;
}

/* One that the runtime will not let go of keeps no other. */
static bool is_removed(int rc, const struct err *err)
{
    if (rc && rc != ERR_NOT_FOUND && rc != ERR_UNAVAILABLE)
        log_warn("kubelet", "cleaning up after removed pods: %s", err->message);
    return !rc || rc == ERR_NOT_FOUND;
}

/* The ids of sandboxes that still hold a container become members of used. False: something had to stay. */
static bool sweep_containers(struct kubelet *k, const Cri__ListContainersResponse *list, json_t *used)
{
    json_auto_t *attempts = json_object();
    struct err err;
    bool all = true;
    for (size_t i = 0; i < list->n_containers; i++) {
        mem_auto char *owner = container_owner(k, list->containers[i]);
        note_attempt(attempts, owner, owner ? list->containers[i]->metadata->attempt : 0);
    }
    for (size_t i = 0; i < list->n_containers; i++) {
        const Cri__Container *c = list->containers[i];
        mem_auto char *owner = container_owner(k, c);
        if (owner && c->state != CRI__CONTAINER_STATE__CONTAINER_RUNNING &&
            count_newer(attempts, owner, c->metadata->attempt) >= RUNS_KEPT)
            all = is_removed(k->rt->ops->remove_container(k->rt, c->id, &err), &err) && all;
        else
            json_object_set_new(used, c->pod_sandbox_id, json_true());
    }
    return all;
}

static bool sweep_sandboxes(struct kubelet *k, const Cri__ListPodSandboxResponse *list, const json_t *used)
{
    json_auto_t *attempts = json_object();
    struct err err;
    bool all = true;
    for (size_t i = 0; i < list->n_items; i++) {
        mem_auto char *owner = sandbox_owner(k, list->items[i]);
        note_attempt(attempts, owner, owner ? list->items[i]->metadata->attempt : 0);
    }
    for (size_t i = 0; i < list->n_items; i++) {
        const Cri__PodSandbox *s = list->items[i];
        mem_auto char *owner = sandbox_owner(k, s);
        if (owner && s->state != CRI__POD_SANDBOX_STATE__SANDBOX_READY && !json_object_get(used, s->id) &&
            count_newer(attempts, owner, s->metadata->attempt) > 0)
            all = is_removed(k->rt->ops->remove_sandbox(k->rt, s->id, &err), &err) && all;
    }
    return all;
}

/* Sandboxes are listed first: one that was dead by then gets no container that the second list lacks. */
int64_t kubelet_sweep(struct task *task)
{
    struct kubelet *k = (struct kubelet *)((char *)task - offsetof(struct kubelet, sweep_task));
    if (k->starting > 0)
        return clock_mono_us() + PAUSE_US;
    json_auto_t *reservations = k->own_containerd ? host_local_reservations(k->data_dir) : NULL;
    if (k->starting > 0) /* again, for the order that leaked_addresses.h requires */
        return clock_mono_us() + PAUSE_US;
    Cri__ListPodSandboxResponse *sandboxes = NULL;
    Cri__ListContainersResponse *containers = NULL;
    json_auto_t *used = json_object();
    bool done = !k->rt->ops->list_sandboxes(k->rt, &sandboxes, NULL) &&
                !k->rt->ops->list_containers(k->rt, NULL, &containers, NULL);
    if (done) {
        done = sweep_containers(k, containers, used);
        done = sweep_sandboxes(k, sandboxes, used) && done;
        done = leaked_addresses_free(k, reservations, sandboxes) && done;
    }
    cri_free(sandboxes);
    cri_free(containers);
    return done ? POOL_NEVER : clock_mono_us() + RETRY_US;
}
