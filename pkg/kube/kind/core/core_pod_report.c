/* Checks what a kubelet reports in a Pod's status: its containers, and the QoS class. */
#include "kind/pod_update.h"

#include "base/mem.h"
#include "codec/json.h"
#include "kind/core/core_pod.h"
#include "kind/validate/validate_internal.h"
#include "object/patch/places.h"

#include <string.h>

#define CLAIM_PREFIX "claim:"
#define HEALTH_MESSAGE_MAX 1024

/* ---- States ---- */

static bool restarts_all(const json_t *containers)
{
    size_t i, j;
    json_t *container, *rule;
    json_array_foreach(containers, i, container)
    {
        json_array_foreach(json_at(container, "restartPolicyRules"), j, rule)
        {
            if (!strcmp(text_at(rule, "action"), "RestartAllContainers"))
                return true;
        }
    }
    return false;
}

static bool rule_matches(const json_t *rule, int64_t exit_code)
{
    const json_t *values = json_at(rule, "exitCodes", "values");
    bool listed = false;
    for (size_t i = 0; i < json_array_size(values); i++)
        listed |= json_integer_value(json_array_get(values, i)) == exit_code;
    return listed == !strcmp(json_str_or_empty(rule, "exitCodes", "operator"), "In");
}

static bool restarts(const json_t *spec, const json_t *container, int64_t exit_code)
{
    const json_t *rules = json_at(container, "restartPolicyRules");
    const char *policy = json_str(container, "restartPolicy") ?: text_at(spec, "restartPolicy");
    for (size_t i = 0; i < json_array_size(rules); i++)
        if (rule_matches(json_array_get(rules, i), exit_code))
            return true;
    return container && (!strcmp(policy, "OnFailure") ? exit_code != 0 : strcmp(policy, "Never") != 0);
}

/* containers is NULL for those that never restart. */
static void check_transitions(struct field_errors *errors, const struct where *at, const json_t *pod,
                              const json_t *old, const json_t *containers)
{
    const json_t *spec = json_at(old, "spec"), *statuses = json_at(pod, "status", at->name);
    if (containers &&
        (restarts_all(json_at(spec, "containers")) || restarts_all(json_at(spec, "initContainers"))))
        return;
    json_t *before;
    struct places places;
    size_t i;
    places_of(&places, statuses, "name");
    json_array_foreach(json_at(old, "status", at->name), i, before)
    {
        const json_t *end = json_at(before, "state", "terminated");
        long place = end ? places_find(&places, before) : -1;
        if (place >= 0 && !json_at(json_array_get(statuses, (size_t)place), "state", "terminated") &&
            !restarts(spec, core_pod__named(containers, text_at(before, "name")), int_at(end, "exitCode")))
            error_forbidden(errors, AT(AT_INDEX(at, i), "state"),
                            "may not be transitioned to non-terminated state");
    }
    places_free(&places);
}

/* ---- Users and devices ---- */

static void check_user(struct field_errors *errors, const struct where *at, const json_t *user,
                       const json_t *pod)
{
    const json_t *groups = json_at(user, "supplementalGroups");
    if (user && !strcmp(json_str_or_empty(pod, "spec", "os", "name"), "windows")) {
        error_forbidden(errors, at, "cannot be set for a windows pod");
        return;
    }
    check_range(errors, AT(at, "uid"), int_at(user, "uid"), 0, UINT32_MAX);
    check_range(errors, AT(at, "gid"), int_at(user, "gid"), 0, INT32_MAX);
    for (size_t i = 0; i < json_array_size(groups); i++)
        check_range(errors, AT_INDEX(AT(at, "supplementalGroups"), i),
                    json_integer_value(json_array_get(groups, i)), 0, INT32_MAX);
}

static bool names_claim(const char *name, const char *claim, const char *request)
{
    mem_auto char *whole = mem_printf(CLAIM_PREFIX "%s%s%s", claim, *request ? "/" : "", request);
    return !strcmp(name, whole);
}

static bool has_claim(const json_t *pod, const json_t *container, const char *name)
{
    const json_t *extended = json_at(pod, "status", "extendedResourceClaimStatus");
    json_t *entry;
    size_t i;
    json_array_foreach(json_at(container, "resources", "claims"), i, entry)
    {
        if (names_claim(name, text_at(entry, "name"), text_at(entry, "request")))
            return true;
    }
    json_array_foreach(json_at(extended, "requestMappings"), i, entry)
    {
        if (!strcmp(text_at(entry, "containerName"), text_at(container, "name")) &&
            names_claim(name, text_at(extended, "resourceClaimName"), text_at(entry, "requestName")))
            return true;
    }
    return false;
}

static void check_resource(struct field_errors *errors, const struct where *at, const char *name,
                           const json_t *pod, const json_t *container)
{
    bool is_claim = !strncmp(name, CLAIM_PREFIX, strlen(CLAIM_PREFIX));
    if (is_claim && !has_claim(pod, container, name))
        error_invalid_text(
            errors, at, name,
            "must match one of the container's resource claims as 'claim:<claimName>/<requestName>' "
            "when container.resources.claims[*].request is set or 'claim:<claimName>' when it is empty");
    else if (!is_claim && !json_at(container, "resources", "requests", name))
        error_invalid_text(errors, at, name, "must match one of the container's resource requests");
}

static void check_health(struct field_errors *errors, const struct where *at, const json_t *devices)
{
    static const char *const states[] = {"Healthy", "Unhealthy", "Unknown", NULL};
    json_auto_t *seen = json_object();
    json_t *device;
    size_t i;
    json_array_foreach(devices, i, device)
    {
        const struct where *here = AT_INDEX(at, i);
        const char *message = json_str(device, "message");
        if (!is_one_of(text_at(device, "health"), states))
            error_not_supported(errors, AT(here, "health"), text_at(device, "health"), states);
        if (message && !*message)
            error_required(errors, AT(here, "message"), "must be non-empty if specified");
        if (message && strlen(message) > HEALTH_MESSAGE_MAX)
            error_too_long(errors, AT(here, "message"), HEALTH_MESSAGE_MAX);
        if (pair_occurs(seen, text_at(device, "resourceID"), ""))
            error_duplicate_text(errors, AT(here, "resourceID"), text_at(device, "resourceID"));
    }
}

static void check_container(struct field_errors *errors, const struct where *at, const json_t *status,
                            const json_t *pod, bool is_ephemeral)
{
    const struct where *list = AT(at, "allocatedResourcesStatus");
    const json_t *resources = json_at(status, list->name);
    check_user(errors, AT(AT(at, "user"), "linux"), json_at(status, "user", "linux"), pod);
    if (!json_array_size(resources))
        return;
    if (is_ephemeral) {
        error_forbidden(errors, list, "must not be specified in container status");
        return;
    }
    const json_t *container = core_pod__container(pod, text_at(status, "name"));
    for (size_t i = 0; i < json_array_size(resources); i++) {
        const json_t *resource = json_array_get(resources, i);
        if (container)
            check_resource(errors, AT(AT_INDEX(list, i), "name"), text_at(resource, "name"), pod, container);
        check_health(errors, AT(AT_INDEX(list, i), "resources"), json_at(resource, "resources"));
    }
}

static void check_report(struct field_errors *errors, const json_t *pod, const json_t *old)
{
    static const struct {
        const char *statuses, *containers;
    } lists[] = {{"containerStatuses", "containers"},
                 {"initContainerStatuses", "initContainers"},
                 {"ephemeralContainerStatuses", NULL}};
    const struct where *at = AT(NULL, "status");
    check_immutable(errors, AT(at, "qosClass"), json_at(pod, "status", "qosClass"),
                    json_at(old, "status", "qosClass"), "field is immutable");
    for (size_t l = 0; l < sizeof(lists) / sizeof(*lists); l++) {
        const struct where *list = AT(at, lists[l].statuses);
        const json_t *statuses = json_at(pod, "status", list->name);
        check_transitions(errors, list, pod, old,
                          lists[l].containers ? json_at(old, "spec", lists[l].containers) : NULL);
        for (size_t i = 0; i < json_array_size(statuses); i++)
            check_container(errors, AT_INDEX(list, i), json_array_get(statuses, i), pod,
                            !lists[l].containers);
    }
}

void pod_update_check_report(struct field_errors *errors, const json_t *pod, const json_t *old)
{
    core_pod__ratchet(errors, check_report, pod, old);
}
