/*
 * Validates the annotations of scale to zero on Deployments and StatefulSets. Only what a request changes is
 * refused, so that an object from an earlier release can still be updated.
 */
#include "admission/admission.h"

#include "base/mem.h"
#include "client/kube.h"
#include "helpers/sleep.h"
#include "ledger/ledger.h"
#include "object/registry.h"
#include "validator/registry.h"

#define IDLE_AFTER_FIELD "metadata.annotations[" SLEEP_IDLE_AFTER "]"
#define MODE_FIELD "metadata.annotations[" SLEEP_MODE "]"

/* NULL: it is missing, or as before. */
static const char *new_annotation(const struct api_call *call, const json_t *workload, const char *name)
{
    const char *value = kube_annotation(workload, name), *before = kube_annotation(call->admission.old, name);
    return value && before && !strcmp(value, before) ? NULL : value;
}

/* A workload may be created before its Services. Then its condition reports what is missing. */
static int check_services(struct api_call *call, const json_t *workload)
{
    json_auto_t *services = NULL;
    const json_t *service;
    bool headless = false;
    size_t i;
    int rc = call_find_all(call, registry_by_resource("", "v1", "services"), &services);
    json_array_foreach(services, i, service)
    {
        if (!sleep_service_selects(service, json_at(workload, "spec", "template")))
            continue;
        if (!sleep_service_is_headless(service))
            return 0;
        headless = true;
    }
    if (!headless)
        return rc;
    return call_invalid_field(call, admission_name(workload), "FieldValueForbidden", IDLE_AFTER_FIELD,
                              "Forbidden: only a headless Service selects its pods, so no connection could "
                              "wake it: first create a Service with a cluster IP");
}

static int check_releases(struct api_call *call, const json_t *workload)
{
    mem_auto struct registry_validator *nodes = NULL;
    size_t count = registry_load(&nodes, ledger_store_ops(call->server->ledger), call_snapshot(call));
    for (size_t i = 0; i < count; i++)
        if (nodes[i].program.level < SLEEP_LEVEL)
            return call_invalid_field(call, admission_name(workload), "FieldValueForbidden", IDLE_AFTER_FIELD,
                                      "Forbidden: node %s runs a release before 0.8.0: upgrade it first",
                                      nodes[i].name);
    return 0;
}

static int check_idle_after(struct api_call *call, const json_t *workload)
{
    const char *value = new_annotation(call, workload, SLEEP_IDLE_AFTER), *name = admission_name(workload);
    if (!value)
        return 0;
    if (!sleep_idle_after_us(workload))
        return call_invalid_field(call, name, "FieldValueInvalid", IDLE_AFTER_FIELD,
                                  "Invalid value: \"%s\": must be a duration from 1s to 30d, such as 10m",
                                  value);
    return check_releases(call, workload) ?: check_services(call, workload);
}

static bool wants_impossible_checkpoint(const json_t *workload)
{
    return !strcmp(kube_annotation(workload, SLEEP_MODE) ?: "", SLEEP_MODE_MEMORY) &&
           (json_array_size(json_at(workload, "spec", "volumeClaimTemplates")) ||
            !sleep_can_checkpoint(json_at(workload, "spec", "template")));
}

static int check_mode(struct api_call *call, const json_t *workload)
{
    const char *value = new_annotation(call, workload, SLEEP_MODE), *name = admission_name(workload);
    if (value && strcmp(value, SLEEP_MODE_MEMORY) != 0 && strcmp(value, SLEEP_MODE_RESTART) != 0)
        return call_invalid_field(call, name, "FieldValueNotSupported", MODE_FIELD,
                                  "Unsupported value: \"%s\": supported values: \"Memory\", \"Restart\"",
                                  value);
    if (wants_impossible_checkpoint(workload) && !wants_impossible_checkpoint(call->admission.old))
        return call_invalid_field(call, name, "FieldValueForbidden", MODE_FIELD,
                                  "Forbidden: " SLEEP_NO_CHECKPOINT);
    return 0;
}

static bool template_has_annotation(const json_t *workload)
{
    return kube_annotation(json_at(workload, "spec", "template"), SLEEP_IDLE_AFTER) != NULL;
}

int admission_sleep(struct api_call *call, json_t *workload)
{
    if (template_has_annotation(workload) && !template_has_annotation(call->admission.old) &&
        !kube_annotation(workload, SLEEP_IDLE_AFTER))
        return call_invalid_field(call, admission_name(workload), "FieldValueForbidden",
                                  "spec.template." IDLE_AFTER_FIELD,
                                  "Forbidden: it has no effect on pods: set it in metadata.annotations");
    return check_idle_after(call, workload) ?: check_mode(call, workload);
}
