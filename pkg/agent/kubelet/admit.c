/*
 * Pod admission: admits a new pod or fails it; admit_plan.h has the reasons. A pod that was admitted earlier,
 * by any release, is never checked again.
 */
#include "base/clock.h"
#include "base/mem.h"
#include "client/kube.h"
#include "client/merge_gate.h"
#include "codec/json.h"
#include "kubelet/admit_plan.h"
#include "kubelet/kubelet_internal.h"
#include "kubelet/static_pod_plan.h"

#define SECOND INT64_C(1000000)
#define LOOK_AGAIN_US (2 * SECOND)
#define PAUSE_MAX_US (300 * SECOND)

static bool was_taken(const json_t *object)
{
    return json_str(object, "status", "startTime");
}

/* Of two pods that want one port, the first to get the lock has it. */
static struct admit_refusal decide(struct kubelet_pod *pod, const json_t *object, const json_t *node,
                                   const json_t *pods)
{
    struct kubelet *k = pod->kubelet;
    json_auto_t *others = json_array();
    size_t i;
    json_t *other;
    kubelet_lock(k);
    json_array_foreach(pods, i, other)
    {
        const struct kubelet_pod *known = kubelet_pod_find(k, kube_uid(other));
        if (known != pod && !kube_pod_terminal(other) && (was_taken(other) || (known && known->admitted)))
            json_array_append(others, other);
    }
    struct admit_view view = {.node = node,
                              .others = others,
                              .disk_pressure = k->disk_pressure,
                              .memory_pressure = k->pressure[PRESSURE_MEMORY],
                              .pid_pressure = k->pressure[PRESSURE_PIDS]};
    struct admit_refusal refusal = admit_plan(object, &view);
    pod->admitted = !refusal.reason;
    kubelet_unlock(k);
    return refusal;
}

/* A controller answers a failed pod with the next one, and each is written to every node's disk. So the pause
 * between such failures grows while they go on. */
static bool may_fail_now(struct kubelet *k, const json_t *object)
{
    if (static_pod_file(object) || !merge_gate_is_open(k->client, GATE_ACT, kube_namespace(object)))
        return false;
    if (!kube_controller(object))
        return true;
    kubelet_lock(k);
    int64_t quiet_us = clock_mono_us() - k->refused_us;
    bool due = quiet_us >= k->refusal_pause_us;
    if (due) {
        int64_t pause_us = quiet_us > 2 * PAUSE_MAX_US ? 0 : 2 * k->refusal_pause_us + SECOND / 10;
        k->refusal_pause_us = pause_us < PAUSE_MAX_US ? pause_us : PAUSE_MAX_US;
        k->refused_us += quiet_us;
    }
    kubelet_unlock(k);
    return due;
}

int64_t pod_admit(struct kubelet_pod *pod, const json_t *object)
{
    struct kubelet *k = pod->kubelet;
    if (pod->sandbox_id || (was_taken(object) && !pod->end_reason))
        pod->admitted = true;
    if (pod->admitted || pod->ended)
        return 0;
    mem_auto char *selector = mem_printf("spec.nodeName=%s", k->node_name);
    json_auto_t *node = NULL, *pods = NULL;
    struct err err;
    client_get(k->client, &kube_nodes, NULL, k->node_name, &node, &err);
    if (admit_has_host_ports(object) && client_list(k->client, &kube_pods, NULL, NULL, selector, &pods, &err))
        return clock_wall_us() + LOOK_AGAIN_US;
    struct admit_refusal refusal = decide(pod, object, node, pods);
    if (!refusal.reason)
        return 0;
    if (!pod->refusal_told)
        event_record(k->events, object, EVENT_WARNING, refusal.reason, "%s", refusal.message);
    pod->refusal_told = true;
    if (!may_fail_now(k, object))
        return clock_wall_us() + LOOK_AGAIN_US;
    pod->ended = true;
    pod->end_reason = mem_strdup(refusal.reason);
    pod->end_message = mem_strdup(refusal.message);
    return 0;
}
