/* Validates the resource claims (for devices) in a pod's spec, and their use by its containers. */
#include "kind/validate/validate_devices.h"

static void check_entry(struct field_errors *errors, const struct where *at, const json_t *entry)
{
    const char *claim = json_str(entry, "resourceClaimName"),
               *template = json_str(entry, "resourceClaimTemplateName");
    check_required_name(errors, AT(at, "name"), text_at(entry, "name"), name_check_dns_label);
    if (claim && template)
        error_invalid(errors, at, entry,
                      "at most one of `resourceClaimName` or `resourceClaimTemplateName` may be specified");
    else if (claim)
        check_name(errors, AT(at, "resourceClaimName"), claim, name_check_dns_subdomain);
    else if (template)
        check_name(errors, AT(at, "resourceClaimTemplateName"), template, name_check_dns_subdomain);
    else
        error_invalid(errors, at, entry,
                      "must specify one of: `resourceClaimName`, `resourceClaimTemplateName`");
}

static void check_uses(struct field_errors *errors, const struct where *at, const json_t *uses,
                       const json_t *entries)
{
    json_auto_t *seen = uses ? json_object() : NULL;
    size_t i;
    json_t *use;
    json_array_foreach(uses, i, use)
    {
        const char *name = text_at(use, "name"), *request = text_at(use, "request");
        if (!json_object_get(entries, name))
            error_not_found(errors, AT_INDEX(at, i), name);
        else if (pair_occurs(seen, name, request))
            error_duplicate_text(errors, AT_INDEX(at, i), name);
        if (*request)
            check_name(errors, AT(AT_INDEX(at, i), "request"), request, name_check_dns_label);
    }
}

void check_pod_claims(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    static const char *const lists[] = {"containers", "initContainers", NULL};
    json_auto_t *entries = json_object();
    size_t i;
    json_t *item;
    json_array_foreach(json_at(spec, "resourceClaims"), i, item)
    {
        const struct where *here = AT_INDEX(AT(at, "resourceClaims"), i);
        check_entry(errors, here, item);
        if (json_object_get(entries, text_at(item, "name")))
            error_duplicate_text(errors, AT(here, "name"), text_at(item, "name"));
        json_object_set_new(entries, text_at(item, "name"), json_true());
    }
    for (const char *const *list = lists; *list; list++) {
        json_array_foreach(json_at(spec, *list), i, item)
        {
            check_uses(errors, AT(AT(AT_INDEX(AT(at, *list), i), "resources"), "claims"),
                       json_at(item, "resources", "claims"), entries);
        }
    }
}
