/* See pod_resources.h. */
#include "object/pod_resources.h"

#include "codec/json.h"
#include "object/quantity.h"

#include <stdio.h>
#include <string.h>

static int64_t amount_of(const json_t *container, const char *list, const char *name, bool *any)
{
    int64_t milli = 0;
    const char *text = json_str(container, "resources", list, name);
    *any = *any || text;
    return text && quantity_milli(text, &milli) ? milli : 0;
}

static int64_t of_containers(const json_t *spec, const char *list, const char *name)
{
    int64_t sum = 0, sidecars = 0, most = 0;
    bool any = false;
    size_t i;
    json_t *container;
    json_array_foreach(json_object_get(spec, "initContainers"), i, container)
    {
        int64_t amount = amount_of(container, list, name, &any);
        if (!strcmp(json_str_or_empty(container, "restartPolicy"), "Always"))
            sidecars = quantity_sum(sidecars, amount);
        else if (quantity_sum(sidecars, amount) > most)
            most = quantity_sum(sidecars, amount);
    }
    json_array_foreach(json_object_get(spec, "containers"), i, container) sum =
        quantity_sum(sum, amount_of(container, list, name, &any));
    sum = quantity_sum(sum, sidecars);
    return !any ? -1 : sum > most ? sum : most;
}

int64_t pod_resources_requested(const json_t *spec, const char *name)
{
    return of_containers(spec, "requests", name);
}

int64_t pod_resources_total(const json_t *spec, const char *list, const char *name)
{
    bool own = false;
    int64_t milli = amount_of(spec, list, name, &own);
    return own ? milli : of_containers(spec, list, name);
}

/* Raises each amount of out to at least a container's own plus that in base, which may be out. */
static void raise_to_sum(json_t *out, const json_t *base, const json_t *container, const char *list)
{
    const char *name;
    json_t *text;
    bool any = false;
    json_object_foreach(json_at(container, "resources", list), name, text)
    {
        int64_t sum = quantity_sum(json_int_or(0, base, name), amount_of(container, list, name, &any));
        if (sum > json_int_or(-1, out, name))
            json_set_int(out, name, sum);
    }
}

json_t *pod_resources_totals(const json_t *spec, const char *list)
{
    json_auto_t *running = json_object(), *own = json_object();
    json_t *totals = json_object(), *container, *amount;
    const char *name;
    size_t i;
    json_array_foreach(json_object_get(spec, "initContainers"), i, container)
    {
        bool sidecar = !strcmp(json_str_or_empty(container, "restartPolicy"), "Always");
        raise_to_sum(sidecar ? running : totals, running, container, list);
    }
    json_array_foreach(json_object_get(spec, "containers"), i, container)
        raise_to_sum(running, running, container, list);
    json_object_foreach(running, name, amount)
    {
        if (json_integer_value(amount) > json_int_or(-1, totals, name))
            json_object_set(totals, name, amount);
    }
    raise_to_sum(own, NULL, spec, list);
    json_object_update(totals, own);
    return totals;
}

void pod_resources_text(char out[32], const char *name, int64_t milli)
{
    char text[40];
    if (strcmp(name, "cpu") != 0 && milli % 1024000 == 0)
        snprintf(text, sizeof(text), "%lldKi", (long long)milli / 1024000);
    else
        snprintf(text, sizeof(text), "%lldm", (long long)milli);
    quantity_canonical(out, 32, text);
}
