/*
 * Admission of device requests with adminAccess. It reaches devices that are allocated to others, so only
 * namespaces that are labelled for it may request it.
 */
#include "admission/admission.h"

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
