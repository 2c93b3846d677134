/* See dra.h. */
#include "object/dra.h"

#include "base/mem.h"
#include "codec/json.h"

#include <string.h>

static const json_t *find(const json_t *list, const char *member, const char *value)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (!strcmp(json_str_or_empty(json_array_get(list, i), member), value))
            return json_array_get(list, i);
    return NULL;
}

json_t *dra_entries(const json_t *pod)
{
    json_t *entries = json_at(pod, "spec", "resourceClaims");
    return json_array_size(entries) ? entries : NULL;
}

const char *dra_claim_name(const json_t *pod, const json_t *entry)
{
    if (!json_str(entry, "resourceClaimName"))
        entry =
            find(json_at(pod, "status", "resourceClaimStatuses"), "name", json_str_or_empty(entry, "name"));
    return entry ? json_str_or_empty(entry, "resourceClaimName") : NULL;
}

bool dra_claims_named(const json_t *pod)
{
    const json_t *entries = dra_entries(pod);
    for (size_t i = 0; i < json_array_size(entries); i++)
        if (!dra_claim_name(pod, json_array_get(entries, i)))
            return false;
    return true;
}

json_t *dra_alternatives(const json_t *request)
{
    json_t *all = json_pack("[O*]", json_at(request, "exactly"));
    json_array_extend(all, json_at(request, "firstAvailable"));
    return all;
}

bool dra_request_within(const char *name, const char *request)
{
    size_t len = strlen(request);
    return !strncmp(name, request, len) && (!name[len] || name[len] == '/');
}

json_t *dra_results(const json_t *claim)
{
    return json_at(claim, "status", "allocation", "devices", "results");
}

char *dra_device_id(const char *driver, const char *pool, const char *device)
{
    return mem_printf("%s/%s/%s", driver, pool, device);
}

char *dra_id_in_slice(const json_t *slice, const json_t *device)
{
    return dra_device_id(json_str_or_empty(slice, "driver"), json_str_or_empty(slice, "pool", "name"),
                         json_str_or_empty(device, "name"));
}

char *dra_result_id(const json_t *result)
{
    mem_auto char *id = dra_device_id(json_str_or_empty(result, "driver"), json_str_or_empty(result, "pool"),
                                      json_str_or_empty(result, "device"));
    const char *share = json_str_or_empty(result, "shareID");
    return mem_printf("%s%s%s", id, *share ? "/" : "", share);
}

json_t *dra_pools(const json_t *slices)
{
    json_t *pools = json_object();
    for (size_t i = 0; i < json_array_size(slices); i++) {
        json_t *slice = json_at(json_array_get(slices, i), "spec");
        mem_auto char *id = dra_id_in_slice(slice, NULL);
        json_t *pool = json_array_ensure(pools, id);
        int64_t generation = json_int_or(0, slice, "pool", "generation");
        int64_t newest = json_int_or(0, json_array_get(pool, 0), "pool", "generation");
        if (generation > newest)
            json_array_clear(pool);
        if (generation >= newest)
            json_array_append(pool, slice);
    }
    return pools;
}

json_t *dra_held(const json_t *claim)
{
    json_t *held = json_object(), *result;
    size_t i;
    json_array_foreach(dra_results(claim), i, result)
    {
        mem_auto char *id = dra_result_id(result);
        if (!json_bool_at(result, "adminAccess"))
            json_object_set_new(held, id, json_true());
    }
    return held;
}

bool dra_consumer_is_pod(const json_t *consumer)
{
    return !*json_str_or_empty(consumer, "apiGroup") &&
           !strcmp(json_str_or_empty(consumer, "resource"), "pods");
}

bool dra_reserved_for(const json_t *claim, const char *uid)
{
    return find(json_at(claim, "status", "reservedFor"), "uid", uid);
}

void dra_reserve(json_t *claim, const json_t *pod)
{
    json_array_append_new(json_array_ensure(json_object_ensure(claim, "status"), "reservedFor"),
                          json_pack("{ss ss ss}", "resource", "pods", "name",
                                    json_str_or_empty(pod, "metadata", "name"), "uid",
                                    json_str_or_empty(pod, "metadata", "uid")));
}
