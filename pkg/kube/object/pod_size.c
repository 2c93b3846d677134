/* See pod_size.h. */
#include "object/pod_size.h"

#include "codec/json.h"
#include "object/quantity.h"

#include <string.h>

#define LISTS 2
static const char *const lists[LISTS] = {"initContainers", "containers"};
static const char *const status_lists[LISTS] = {"initContainerStatuses", "containerStatuses"};

json_t *pod_size_copy(const json_t *pod)
{
    json_t *copy = json_copy((json_t *)pod), *spec = json_copy(json_object_get(pod, "spec"));
    json_object_set_new(copy, "spec", spec);
    for (size_t l = 0; l < LISTS; l++) {
        json_t *list = json_copy(json_object_get(spec, lists[l]));
        for (size_t i = 0; i < json_array_size(list); i++)
            json_array_set_new(list, i, json_copy(json_array_get(list, i)));
        if (list)
            json_object_set_new(spec, lists[l], list);
    }
    return copy;
}

static const json_t *item_with(const json_t *list, const char *member, const char *value)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (!strcmp(json_str_or_empty(json_array_get(list, i), member), value))
            return json_array_get(list, i);
    return NULL;
}

/* What the node has said of an earlier wish does not count. */
static bool is_infeasible(const json_t *pod)
{
    const json_t *pending = item_with(json_at(pod, "status", "conditions"), "type", POD_RESIZE_PENDING);
    return !strcmp(json_str_or_empty(pending, "reason"), "Infeasible") &&
           json_int_or(0, pending, "observedGeneration") == json_int_or(0, pod, "metadata", "generation");
}

static void raise_to(json_t *resources, const char *group, json_t *amounts)
{
    const char *name;
    json_t *amount;
    json_object_foreach(amounts, name, amount)
    {
        int64_t before = 0, milli = 0;
        const char *had = json_str(resources, group, name);
        if (!had || (quantity_milli(had, &before) && quantity_milli(json_or_empty_(amount), &milli) &&
                     milli > before))
            json_object_set(json_object_ensure(resources, group), name, amount);
    }
}

static void raise_both(json_t *resources, const json_t *owner)
{
    raise_to(resources, "requests", json_at(owner, "resources", "requests"));
    raise_to(resources, "limits", json_at(owner, "resources", "limits"));
}

static json_t *resources_of(const json_t *pod, const json_t *container, const json_t *status,
                            enum pod_size size)
{
    json_t *resources = json_object();
    raise_to(resources, "requests", json_object_get(status, "allocatedResources"));
    raise_to(resources, "limits", json_at(status, "resources", "limits"));
    if (size == POD_SIZE_LARGEST)
        raise_both(resources, status);
    if (size == POD_SIZE_LARGEST && !is_infeasible(pod))
        raise_both(resources, container);
    return resources;
}

static bool same(const json_t *a, const json_t *b)
{
    return json_equal(a, b) || (!json_object_size(a) && !json_object_size(b));
}

/* Of a container whose node tells no size, the spec is all that is known. */
static bool has_one_size(const json_t *container, const json_t *status)
{
    const json_t *asked = json_object_get(container, "resources"),
                 *runs = json_object_get(status, "resources");
    return !runs || (same(asked, runs) &&
                     same(json_object_get(asked, "requests"), json_object_get(status, "allocatedResources")));
}

json_t *pod_sized(const json_t *pod, enum pod_size size)
{
    json_t *copy = NULL, *container;
    size_t i;
    for (size_t l = 0; l < LISTS; l++) {
        json_array_foreach(json_at(pod, "spec", lists[l]), i, container)
        {
            const json_t *status = item_with(json_at(pod, "status", status_lists[l]), "name",
                                             json_str_or_empty(container, "name"));
            if (has_one_size(container, status))
                continue;
            copy = copy ? copy : pod_size_copy(pod);
            json_object_set_new(json_array_get(json_at(copy, "spec", lists[l]), i), "resources",
                                resources_of(pod, container, status, size));
        }
    }
    return copy ? copy : json_incref((json_t *)pod);
}
