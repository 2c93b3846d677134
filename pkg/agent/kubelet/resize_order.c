/* The order in which pending resizes get the capacity that other pods free; see pod_resize.h. */
#include "base/clock.h"
#include "client/kube.h"
#include "codec/json.h"
#include "kubelet/kubelet_internal.h"
#include "object/pod_size.h"

#include <string.h>

/* For a pod that comes first, whose task may be busy with an image. */
#define PATIENCE_US INT64_C(30000000)

static bool is_guaranteed(const json_t *pod)
{
    return !strcmp(json_str_or_empty(pod, "status", "qosClass"), "Guaranteed");
}

static const char *waits_since(const json_t *pod)
{
    return json_str(kube_condition(pod, POD_RESIZE_PENDING), "lastTransitionTime")
               ?: "now"; /* behind all dates */
}

bool pod_resize_precedes(const json_t *first, const json_t *second)
{
    int64_t lead = json_int_or(0, first, "spec", "priority") - json_int_or(0, second, "spec", "priority");
    lead = lead ?: is_guaranteed(first) - is_guaranteed(second);
    lead = lead ?: strcmp(waits_since(second), waits_since(first));
    return (lead ?: strcmp(kube_uid(second), kube_uid(first))) > 0;
}

static bool same_requests(const json_t *before, const json_t *after, const char *list)
{
    size_t i;
    json_t *container;
    json_array_foreach(json_at(before, "spec", list), i, container)
    {
        if (!kube_equal(json_at(container, "resources", "requests"),
                        json_at(json_array_get(json_at(after, "spec", list), i), "resources", "requests")))
            return false;
    }
    return true;
}

bool pod_resize_leaves_room(const json_t *before, const json_t *after)
{
    if (!before || kube_pod_terminal(after))
        return !kube_pod_terminal(before) && kube_pod_terminal(after);
    json_auto_t *had = pod_sized(before, POD_SIZE_GRANTED), *has = pod_sized(after, POD_SIZE_GRANTED);
    return !same_requests(had, has, "containers") || !same_requests(had, has, "initContainers");
}

static bool has_to_try(const struct kubelet_pod *pod)
{
    return pod->resize.deferred && pod->resize.tried != pod->kubelet->room_changes;
}

REQUIRES(table_lock)
static void wake_waiting(struct kubelet *k)
{
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next)
        if (has_to_try(pod))
            pool_schedule(k->pool, &pod->task, 0);
}

REQUIRES(table_lock)
void pod_resize_room_changed(struct kubelet *k)
{
    k->room_changed_us = clock_mono_us();
    k->room_changes++;
    wake_waiting(k);
}

/* By the objects that the watch has brought, which are the same for whoever asks. */
static bool is_preceded(struct kubelet_pod *pod)
{
    struct kubelet *k = pod->kubelet;
    bool found = false;
    kubelet_lock(k);
    json_auto_t *own = kubelet_pod_object(pod);
    for (struct kubelet_pod *other = k->pods; other && !found; other = other->next) {
        json_auto_t *object = has_to_try(other) ? kubelet_pod_object(other) : NULL;
        found = object && !kube_deleting(object) && !kube_pod_terminal(object) &&
                pod_resize_precedes(object, own);
    }
    kubelet_unlock(k);
    return found;
}

int64_t pod_resize_turn(struct kubelet_pod *pod, const json_t *object)
{
    const struct pod_resize *resize = &pod->resize;
    if (!resize->deferred || !resize->refusal ||
        resize->generation != json_int_or(0, object, "metadata", "generation"))
        return 0;
    if (!has_to_try(pod))
        return INT64_MAX;
    int64_t left_us = pod->kubelet->room_changed_us + PATIENCE_US - clock_mono_us();
    return left_us > 0 && is_preceded(pod) ? clock_wall_us() + left_us : 0;
}

void pod_resize_tried(struct kubelet_pod *pod, unsigned room_changes)
{
    struct kubelet *k = pod->kubelet;
    pod->resize.tried = room_changes;
    kubelet_lock(k);
    wake_waiting(k);
    kubelet_unlock(k);
}
