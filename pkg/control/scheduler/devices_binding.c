/* Binding conditions: what a driver has to report of a device before its pod is bound; see devices.h. */
#include "scheduler/devices_internal.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"

#define TIMEOUT_US INT64_C(600000000)

/* How many of a result's conditions, in one of its lists, the driver reports as true. */
static size_t count_true(const json_t *claim, const json_t *result, const char *member)
{
    mem_auto char *id = dra_result_id(result);
    size_t count = 0, i, k;
    json_t *report, *type;
    json_array_foreach(json_at(claim, "status", "devices"), i, report)
    {
        mem_auto char *of = dra_result_id(report);
        if (strcmp(of, id) != 0)
            continue;
        json_auto_t *holder = json_pack("{sO}", "status", report);
        json_array_foreach(json_at(result, member), k, type) count +=
            !strcmp(kube_condition_status(holder, json_or_empty_(type)), "True");
    }
    return count;
}

static bool is_waiting(const json_t *claim)
{
    for (size_t i = 0; i < json_array_size(dra_results(claim)); i++) {
        const json_t *result = json_array_get(dra_results(claim), i);
        size_t wanted = json_array_size(json_at(result, "bindingConditions"));
        if (wanted && count_true(claim, result, "bindingConditions") < wanted)
            return true;
    }
    return false;
}

bool sched_devices_waiting(const json_t *assigned)
{
    for (size_t i = 0; i < json_array_size(assigned); i++)
        if (is_waiting(json_array_get(assigned, i)))
            return true;
    return false;
}

const char *sched__binding_failure(const json_t *claim, int64_t now_us)
{
    int64_t since_us = kube_time(json_str(claim, "status", "allocation", "allocationTimestamp"));
    for (size_t i = 0; i < json_array_size(dra_results(claim)); i++)
        if (count_true(claim, json_array_get(dra_results(claim), i), "bindingFailureConditions"))
            return "the driver reports that a device cannot be bound";
    return since_us && now_us - since_us > TIMEOUT_US && is_waiting(claim)
               ? "the binding conditions of a device were not met within 10 minutes"
               : NULL;
}
