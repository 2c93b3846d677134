/*
 * Admission of the kinds for devices. adminAccess reaches devices that are allocated to others, so only
 * namespaces that are labelled for it may request it. Taints get their time.
 */
#include "admission/admission.h"

#include "base/timefmt.h"
#include "client/kube.h"
#include "object/dra.h"

#include <stdio.h>

#define LABEL "resource.kubernetes.io/admin-access"

/* list, at path, has requests or results. */
static int check(struct api_call *call, const json_t *object, const json_t *list, const char *path)
{
    size_t i = 0;
    while (i < json_array_size(list) && !json_bool_at(json_array_get(list, i), "adminAccess") &&
           !json_bool_at(json_array_get(list, i), "exactly", "adminAccess"))
        i++;
    if (i == json_array_size(list))
        return 0;
    json_auto_t *namespace = call_find_parent(call) ? NULL : object_parse(call->server, call->parent, NULL);
    if (!strcmp(kube_label(namespace, LABEL) ?: "", "true"))
        return 0;
    char field[96];
    snprintf(field, sizeof(field), "%s[%zu].adminAccess", path, i);
    return call_invalid_field(call, admission_name(object), "FieldValueForbidden", field,
                              "Forbidden: admin access to devices requires the `" LABEL
                              ": true` label on the containing namespace");
}

int admission_device_requests(struct api_call *call, json_t *object)
{
    const json_t *of_template = json_at(object, "spec", "spec", "devices", "requests");
    return of_template
               ? check(call, object, of_template, "spec.spec.devices.requests")
               : check(call, object, json_at(object, "spec", "devices", "requests"), "spec.devices.requests");
}

int admission_device_results(struct api_call *call, json_t *claim)
{
    return dra_results(call->live)
               ? 0
               : check(call, claim, dra_results(claim), "status.allocation.devices.results");
}

static void date_taint(const struct api_call *call, json_t *taint, const char *before)
{
    char now[TIMEFMT_MAX];
    timefmt_seconds(now, call->now_us / 1000000);
    json_set_str(taint, "timeAdded", before ?: now);
}

/* The time of a toleration runs from when the taint got its effect. */
int admission_device_taint_rule(struct api_call *call, json_t *rule)
{
    json_t *taint = json_at(rule, "spec", "taint");
    const json_t *old = json_at(call->live, "spec", "taint");
    const char *given = json_str(taint, "timeAdded"), *before = json_str(old, "timeAdded");
    bool same_effect = json_equal(json_at(taint, "effect"), json_at(old, "effect"));
    if (!given || (before && !same_effect && !strcmp(given, before)))
        date_taint(call, taint, same_effect ? before : NULL);
    return 0;
}

static const char *time_before(const json_t *slice, const json_t *device, const json_t *taint)
{
    size_t i, k;
    json_t *old_device, *old;
    json_array_foreach(json_at(slice, "spec", "devices"), i, old_device)
    {
        if (!json_equal(json_at(old_device, "name"), json_at(device, "name")))
            continue;
        json_array_foreach(json_at(old_device, "taints"), k, old)
        {
            if (json_equal(json_at(old, "key"), json_at(taint, "key")) &&
                json_equal(json_at(old, "effect"), json_at(taint, "effect")))
                return json_str(old, "timeAdded");
        }
    }
    return NULL;
}

/* A driver that publishes its taints again without their times does not prolong tolerations. */
int admission_device_taints(struct api_call *call, json_t *slice)
{
    size_t i, k;
    json_t *device, *taint;
    json_array_foreach(json_at(slice, "spec", "devices"), i, device)
    {
        json_array_foreach(json_at(device, "taints"), k, taint)
        {
            if (!json_str(taint, "timeAdded"))
                date_taint(call, taint, time_before(call->live, device, taint));
        }
    }
    return 0;
}
