/* pods/status: what is completed in an update, and what is checked whoever writes it. */
#include "kind/pod_update.h"

#include "base/ip.h"
#include "codec/json.h"
#include "kind/core/core_pod.h"
#include "kind/validate/validate_internal.h"
#include "object/patch/places.h"

#include <string.h>

#define NOT_NEGATIVE "must be a non-negative integer"

/* ---- Completing ---- */

static bool is_same(const json_t *a, const json_t *b)
{
    return a == b || json_equal(a, b);
}

/* Leaves the primary address, and of the other family the first that is new, or else the first. A strategic
 * merge keeps the stored entries, and puts those of the patch before them. */
static void keep_one_per_family(json_t *status, const json_t *stored, const char *primary, const char *name)
{
    const char *first = text_at(status, primary);
    json_t *list = json_object_get(status, name), *entry, *any = NULL, *fresh = NULL;
    struct places known;
    size_t i;
    if (json_array_size(list) < 2 || !is_ip(first))
        return;
    places_of(&known, json_object_get(stored, name), "ip");
    json_array_foreach(list, i, entry)
    {
        if (!is_ip(text_at(entry, "ip")) || ip_family_of(text_at(entry, "ip")) == ip_family_of(first))
            continue;
        any = any ?: entry;
        fresh = fresh || places_find(&known, entry) >= 0 ? fresh : entry;
    }
    places_free(&known);
    json_object_set_new(status, name, json_pack("[{ss} O*]", "ip", first, fresh ?: any));
}

/* podIP wins, because older clients know only that. */
static void align_pod_ips(json_t *status)
{
    const char *one = text_at(status, "podIP");
    const char *first = text_at(json_array_get(json_object_get(status, "podIPs"), 0), "ip");
    if (!*one && *first)
        json_set_str(status, "podIP", first);
    else if (strcmp(one, first) != 0)
        json_object_set_new(status, "podIPs", json_pack("[{ss}]", "ip", one));
}

static void keep_generations(json_t *status, const json_t *stored)
{
    const json_t *before = json_object_get(stored, "conditions");
    json_auto_t *conditions = json_copy(json_object_get(status, "conditions"));
    json_t *condition;
    struct places known;
    size_t i;
    places_of(&known, before, "type");
    json_array_foreach(conditions, i, condition)
    {
        long place = int_at(condition, "observedGeneration") ? -1 : places_find(&known, condition);
        json_t *generation =
            place < 0 ? NULL : json_at(json_array_get(before, (size_t)place), "observedGeneration");
        if (!generation)
            continue;
        json_array_set_new(conditions, i, json_copy(condition));
        json_object_set(json_array_get(conditions, i), "observedGeneration", generation);
        json_object_set(status, "conditions", conditions);
    }
    places_free(&known);
}

void pod_update_complete_status(json_t *pod, const json_t *old, bool merges)
{
    static const char *const kept[] = {"observedGeneration", "qosClass", "resourceClaimStatuses",
                                       "extendedResourceClaimStatus"};
    static const char *const addresses[][2] = {{"podIP", "podIPs"}, {"hostIP", "hostIPs"}};
    const json_t *stored = json_object_get(old, "status");
    json_t *status = json_copy(json_object_get(pod, "status")) ?: json_object();
    json_object_set_new(pod, "status", status);
    for (size_t i = 0; i < sizeof(kept) / sizeof(*kept); i++)
        if (!json_object_get(status, kept[i]) && json_object_get(stored, kept[i]))
            json_object_set(status, kept[i], json_object_get(stored, kept[i]));
    keep_generations(status, stored);
    for (size_t i = 0; i < sizeof(addresses) / sizeof(*addresses); i++) {
        const char *primary = addresses[i][0], *list = addresses[i][1];
        /* A stored list may be the result of such a merge. */
        if (merges || (is_same(json_at(status, primary), json_at(stored, primary)) &&
                       is_same(json_at(status, list), json_at(stored, list))))
            keep_one_per_family(status, stored, primary, list);
    }
    align_pod_ips(status);
}

/* ---- Checking ---- */

static void check_generation(struct field_errors *errors, const struct where *at, const json_t *owner)
{
    if (int_at(owner, "observedGeneration") < 0)
        error_invalid(errors, AT(at, "observedGeneration"), json_at(owner, "observedGeneration"),
                      NOT_NEGATIVE);
}

static void check_conditions(struct field_errors *errors, const struct where *at, const json_t *conditions)
{
    static const char *const system_conditions[] = {"PodScheduled", "Ready", "Initialized", NULL};
    size_t i;
    json_t *condition;
    json_array_foreach(conditions, i, condition)
    {
        const struct where *here = AT_INDEX(at, i);
        check_generation(errors, here, condition);
        if (!is_one_of(text_at(condition, "type"), system_conditions))
            check_name(errors, AT(here, "Type"), text_at(condition, "type"), name_check_label_key);
    }
}

static void check_nomination(struct field_errors *errors, const struct where *at, const json_t *pod,
                             const json_t *old)
{
    const char *node = json_str_or_empty(pod, "status", "nominatedNodeName");
    if (!*node || !strcmp(node, json_str_or_empty(old, "status", "nominatedNodeName")))
        return;
    check_name(errors, at, node, name_check_dns_subdomain);
    if (*json_str_or_empty(old, "spec", "nodeName"))
        error_forbidden(errors, at, "may not be set on pods that are already bound to a node");
}

static void check_addresses(struct field_errors *errors, const struct where *at, const json_t *list)
{
    size_t i, counts[IP_FAMILIES] = {0};
    json_t *entry;
    json_array_foreach(list, i, entry)
    {
        check_ip(errors, AT_INDEX(at, i), text_at(entry, "ip"));
        counts[ip_family_of(text_at(entry, "ip"))]++;
    }
    if (counts[IP_V4] > 1 || counts[IP_V6] > 1)
        error_invalid(errors, at, list, "may specify no more than one IP for each IP family");
}

static void check_host_addresses(struct field_errors *errors, const struct where *at, const json_t *status)
{
    const json_t *list = json_object_get(status, "hostIPs"), *first = json_array_get(list, 0);
    if (first && strcmp(text_at(first, "ip"), text_at(status, "hostIP")) != 0)
        error_invalid_text(errors, AT(AT_INDEX(at, 0), "ip"), text_at(first, "ip"),
                           "must be equal to `hostIP`");
    check_addresses(errors, at, list);
}

static void check_claims(struct field_errors *errors, const struct where *at, const json_t *pod)
{
    json_auto_t *seen = json_object();
    json_t *entry;
    struct places claims;
    size_t i;
    places_of(&claims, json_at(pod, "spec", "resourceClaims"), "name");
    json_array_foreach(json_at(pod, "status", "resourceClaimStatuses"), i, entry)
    {
        const struct where *here = AT_INDEX(at, i);
        const char *name = text_at(entry, "name"), *claim = json_str(entry, "resourceClaimName");
        if (places_find(&claims, entry) < 0)
            error_invalid_text(errors, AT(here, "name"), name,
                               "must match the name of an entry in `spec.resourceClaims`");
        if (pair_occurs(seen, name, ""))
            error_duplicate_text(errors, AT(here, "name"), name);
        if (claim)
            check_name(errors, AT(here, "resourceClaimName"), claim, name_check_dns_subdomain);
    }
    places_free(&claims);
}

static void check_mapping(struct field_errors *errors, const struct where *at, const json_t *mapping,
                          const json_t *pod, json_t *seen)
{
    static const char *const members[] = {"containerName", "resourceName", "requestName", NULL};
    const char *name = text_at(mapping, "containerName"), *resource = text_at(mapping, "resourceName");
    const json_t *container = core_pod__container(pod, name);
    if (!container)
        error_invalid_text(
            errors, AT(at, "containerName"), name,
            "must match the name of an entry in spec.initContainers.name or spec.containers.name");
    else if (!json_at(container, "resources", "requests", resource))
        error_invalid_text(errors, AT(at, "resourceName"), resource,
                           "must match the extended resource name of an entry in "
                           "spec.initContainers.resources.requests or spec.containers.resources.requests");
    if (!pair_occurs(json_object_ensure(seen, name), resource, text_at(mapping, "requestName")))
        return;
    for (const char *const *member = members; *member; member++)
        error_duplicate_text(errors, AT(at, *member), text_at(mapping, *member));
}

static void check_extended_claim(struct field_errors *errors, const struct where *at, const json_t *pod)
{
    const json_t *claim = json_at(pod, "status", "extendedResourceClaimStatus");
    const struct where *list = AT(at, "requestMappings");
    json_t *mapping;
    size_t i;
    if (!claim)
        return;
    json_auto_t *seen = json_object();
    if (!json_array_size(json_at(claim, "requestMappings")))
        error_required(errors, list, "at least one request mapping is required");
    json_array_foreach(json_at(claim, "requestMappings"), i, mapping)
    {
        check_mapping(errors, AT_INDEX(list, i), mapping, pod, seen);
        check_name(errors, AT(at, "requestName"), text_at(mapping, "requestName"), name_check_dns_label);
    }
    check_required_name(errors, AT(at, "resourceClaimName"), text_at(claim, "resourceClaimName"),
                        name_check_dns_subdomain);
}

static void check_status(struct field_errors *errors, const json_t *pod, const json_t *old)
{
    const struct where *at = AT(NULL, "status");
    const json_t *status = json_object_get(pod, "status");
    check_conditions(errors, AT(at, "conditions"), json_object_get(status, "conditions"));
    if (strcmp(json_str_or_empty(pod, "spec", "nodeName"), json_str_or_empty(old, "spec", "nodeName")) != 0)
        error_forbidden(errors, AT(at, "nodeName"), "may not be changed directly");
    check_nomination(errors, AT(at, "nominatedNodeName"), pod, old);
    check_generation(errors, at, status);
    check_claims(errors, AT(at, "resourceClaimStatuses"), pod);
    check_extended_claim(errors, AT(at, "extendedResourceClaimStatus"), pod);
    check_addresses(errors, AT(at, "podIPs"), json_object_get(status, "podIPs"));
    check_host_addresses(errors, AT(at, "hostIPs"), status);
}

void core_pod__validate_status(struct field_errors *errors, const json_t *pod, const json_t *old)
{
    core_pod__ratchet(errors, check_status, pod, old);
    pod_update_check_annotations(errors, pod, old);
}
