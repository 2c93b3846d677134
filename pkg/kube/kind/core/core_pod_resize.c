/* pods/resize (in-place resize): changes the cpu and memory of a Pod's containers, and nothing else. */
#include "kind/core/core_pod.h"

#include "base/mem.h"
#include "codec/json.h"
#include "kind/validate/validate_internal.h"

#include <string.h>

static const char *const lists[] = {"containers", "initContainers"};
static const char *const groups[] = {"requests", "limits"};

static void take_member(json_t *to, const json_t *from, const char *name)
{
    if (json_object_get(from, name))
        json_object_set(to, name, json_object_get(from, name));
    else
        json_object_del(to, name);
}

/* Pod-level resources, and containers that are not those of the Pod, are taken as they are, and refused then.
 */
void core_pod__take_size(json_t *object, const json_t *sent)
{
    json_t *spec = json_object_ensure(object, "spec"), *container;
    size_t i;
    if (json_object_size(json_at(sent, "spec", "resources")))
        take_member(spec, json_object_get(sent, "spec"), "resources");
    for (size_t l = 0; l < 2; l++) {
        json_auto_t *taken = json_array();
        json_array_foreach(json_at(sent, "spec", lists[l]), i, container)
        {
            json_t *live = json_array_get(json_object_get(spec, lists[l]), i);
            json_t *copy = json_copy(
                live && !strcmp(text_at(live, "name"), text_at(container, "name")) ? live : container);
            take_member(copy, container, "resources");
            take_member(copy, container, "resizePolicy");
            json_array_append_new(taken, copy);
        }
        if (json_array_size(taken) || json_object_get(spec, lists[l]))
            json_object_set(spec, lists[l], taken);
    }
}

static bool check_order(struct field_errors *errors, const struct where *at, const json_t *now,
                        const json_t *before)
{
    mem_auto char *count = mem_printf("%s may not be added or removed on resize", at->name);
    mem_auto char *order = mem_printf("%s may not be renamed or reordered on resize", at->name);
    bool kept = true;
    if (json_array_size(now) != json_array_size(before)) {
        error_forbidden(errors, at, count);
        return false;
    }
    for (size_t i = 0; i < json_array_size(now); i++) {
        if (!strcmp(text_at(json_array_get(now, i), "name"), text_at(json_array_get(before, i), "name")))
            continue;
        error_forbidden(errors, AT(AT_INDEX(at, i), "name"), order);
        kept = false;
    }
    return kept;
}

static void check_none_removed(struct field_errors *errors, const struct where *at, const json_t *now,
                               const json_t *before)
{
    for (size_t g = 0; g < 2; g++) {
        mem_auto char *detail = mem_printf("resource %s cannot be removed", groups[g]);
        const char *name;
        json_t *amount;
        bool removed = false;
        json_object_foreach(json_at(before, "resources", groups[g]), name, amount)
        {
            removed |= !json_at(now, "resources", groups[g], name);
        }
        if (removed)
            error_forbidden(errors, AT(at, groups[g]), detail);
    }
}

/* The container without what a resize may change. */
static json_t *fixed_part(const json_t *container)
{
    json_t *copy = json_deep_copy(container);
    for (size_t g = 0; g < 2; g++) {
        json_t *amounts = json_object_ensure(json_object_ensure(copy, "resources"), groups[g]);
        json_object_del(amounts, "cpu");
        json_object_del(amounts, "memory");
    }
    return copy;
}

static bool restarts_for_resize(const json_t *container)
{
    const json_t *policies = json_object_get(container, "resizePolicy");
    for (size_t i = 0; i < json_array_size(policies); i++)
        if (!strcmp(text_at(json_array_get(policies, i), "restartPolicy"), "RestartContainer"))
            return true;
    return false;
}

static void check_container(struct field_errors *errors, const struct where *at, const json_t *now,
                            const json_t *before, bool init)
{
    bool runs_once = init && strcmp(text_at(before, "restartPolicy"), "Always") != 0;
    json_auto_t *a = fixed_part(now), *b = fixed_part(before);
    check_none_removed(errors, AT(at, "resources"), now, before);
    if (!json_equal(a, b))
        error_forbidden(errors, init ? at : AT(NULL, "spec"), "only cpu and memory resources are mutable");
    if (runs_once && restarts_for_resize(now) && !json_equal(now, before))
        error_forbidden(errors, at, "only a sidecar can be resized with the policy RestartContainer");
}

/* A kubelet that can resize tells the resources of what runs. */
static bool node_can(const json_t *pod)
{
    size_t i;
    json_t *status;
    json_array_foreach(json_at(pod, "status", "containerStatuses"), i, status)
    {
        if (json_at(status, "state", "running"))
            return json_object_get(status, "resources");
    }
    return true;
}

static const char *why_never(const json_t *pod)
{
    if (json_at(pod, "metadata", "annotations", POD_MIRROR_ANNOTATION))
        return "static pods cannot be resized";
    if (!strcmp(json_str_or_empty(pod, "spec", "os", "name"), "windows"))
        return "windows pods cannot be resized";
    if (json_object_size(json_at(pod, "spec", "resources")))
        return "pods with pod-level resources cannot be resized";
    return NULL;
}

void core_pod__validate_size(struct field_errors *errors, const json_t *object, const json_t *old)
{
    const struct where *at = AT(NULL, "spec");
    const char *never = why_never(object), *class = core_pod__qos_class(old);
    if (never) {
        error_forbidden(errors, at, never);
        return;
    }
    check_pod_spec(errors, at, json_object_get(object, "spec"), true);
    if (strcmp(core_pod__qos_class(object), class) != 0)
        error_invalid_text(errors, at, class, "Pod QOS Class may not change as a result of resizing");
    if (!node_can(old))
        error_forbidden(errors, at, "Pod running on node without support for resize");
    for (size_t l = 0; l < 2; l++) {
        const struct where *list = AT(at, lists[l]);
        const json_t *now = json_at(object, "spec", lists[l]), *before = json_at(old, "spec", lists[l]);
        bool kept = check_order(errors, list, now, before);
        for (size_t i = 0; kept && i < json_array_size(now); i++)
            check_container(errors, AT_INDEX(list, i), json_array_get(now, i), json_array_get(before, i),
                            l == 1);
    }
}
