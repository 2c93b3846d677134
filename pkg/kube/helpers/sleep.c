/* See sleep.h. */
#include "helpers/sleep.h"

#include "base/timefmt.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/move.h"

#include <string.h>

#define IDLE_MIN_US INT64_C(1000000)
#define IDLE_MAX_US (IDLE_MIN_US * 30 * 24 * 3600)

int64_t sleep_idle_after_us(const json_t *workload)
{
    const char *text = kube_annotation(workload, SLEEP_IDLE_AFTER);
    int64_t us;
    return text && timefmt_duration(text, &us) && us >= IDLE_MIN_US && us <= IDLE_MAX_US ? us : 0;
}

bool sleep_is_rolled_out(const json_t *workload)
{
    const json_t *status = json_at(workload, "status");
    int64_t wanted = json_int_or(1, workload, "spec", "replicas");
    return wanted > 0 && !kube_deleting(workload) && json_int_or(0, status, "replicas") == wanted &&
           json_int_or(0, status, "updatedReplicas") == wanted &&
           json_int_or(0, status, "availableReplicas") == wanted &&
           json_int_or(0, status, "observedGeneration") == json_int_or(0, workload, "metadata", "generation");
}

const char *sleep_reason(const json_t *workload)
{
    return json_str_or_empty(kube_condition(workload, SLEEP_CONDITION), "reason");
}

const char *sleep_mode_now(const json_t *workload)
{
    if (!sleep_idle_after_us(workload) || strcmp(sleep_reason(workload), SLEEP_IDLE) != 0 ||
        !sleep_is_rolled_out(workload))
        return NULL;
    bool memory = !strcmp(kube_annotation(workload, SLEEP_MODE) ?: "", SLEEP_MODE_MEMORY);
    return memory ? SLEEP_MODE_MEMORY : SLEEP_MODE_RESTART;
}

bool sleep_condition_is_stale(const json_t *workload)
{
    const char *reason = sleep_reason(workload);
    return !strcmp(reason, SLEEP_IDLE) ? !sleep_mode_now(workload)
                                       : *reason && !sleep_idle_after_us(workload);
}

static bool is_controlled_by(const json_t *object, const char *kind)
{
    const json_t *owner = kube_controller(object);
    return !strcmp(json_str_or_empty(owner, "apiVersion"), "apps/v1") &&
           !strcmp(json_str_or_empty(owner, "kind"), kind);
}

const char *sleep_replicaset_mode(const json_t *set)
{
    return is_controlled_by(set, "Deployment") ? kube_annotation(set, SLEEP_ASLEEP) : NULL;
}

bool sleep_pod_is_asleep(const json_t *pod)
{
    return kube_annotation(pod, SLEEP_ASLEEP) &&
           (is_controlled_by(pod, "ReplicaSet") || is_controlled_by(pod, "StatefulSet"));
}

bool sleep_service_is_on_demand(const json_t *service)
{
    return kube_condition(service, SLEEP_ON_DEMAND_SERVICE) != NULL;
}

const char *sleep_service_images(const json_t *service)
{
    if (!sleep_service_is_on_demand(service))
        return "";
    return json_str_or_empty(kube_condition(service, SLEEP_ON_DEMAND_IMAGES), "message");
}

bool sleep_service_is_headless(const json_t *service)
{
    return !strcmp(json_str_or_empty(service, "spec", "clusterIP"), "None");
}

bool sleep_service_selects(const json_t *service, const json_t *pod)
{
    json_t *selector = json_at(service, "spec", "selector"), *value;
    const char *name;
    json_object_foreach(selector, name, value)
    {
        if (!json_equal(value, json_at(pod, "metadata", "labels", name)))
            return false;
    }
    return json_object_size(selector) &&
           strcmp(json_str_or_empty(service, "spec", "type"), "ExternalName") != 0;
}

bool sleep_can_checkpoint(const json_t *pod)
{
    json_auto_t *running =
        json_pack("{sO* s{ss}}", "spec", json_at(pod, "spec"), "status", "phase", "Running");
    return move_check_pod(running, MOVE_MEMORY, NULL) == 0;
}
