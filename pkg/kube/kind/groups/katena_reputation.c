/* The Reputation, which holds the scores of all nodes. */
#include "kind/validate/validate_internal.h"

#include "codec/json.h"
#include "kind/validate/validate_conditions.h"

#define NAMESPACES_MAX 256
#define INTERVAL_MAX_S 86400
#define SCORE_MAX 1000

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    const struct where *at = AT(NULL, "spec");
    const json_t *spec = json_at(object, "spec"), *namespaces = json_at(spec, "namespaces");
    const char *name = json_str_or_empty(object, "metadata", "name");
    if (strcmp(name, "default") != 0)
        error_invalid_text(errors, AT(AT(NULL, "metadata"), "name"), name,
                           "must be default, because a cluster has only one Reputation");
    check_range(errors, AT(at, "intervalSeconds"), int_at(spec, "intervalSeconds"), 1, INTERVAL_MAX_S);
    if (json_array_size(namespaces) > NAMESPACES_MAX)
        error_too_many(errors, AT(at, "namespaces"), json_array_size(namespaces), NAMESPACES_MAX);
    for (size_t i = 0; i < json_array_size(namespaces) && i < NAMESPACES_MAX; i++) {
        const char *namespace = json_or_empty_(json_array_get(namespaces, i));
        if (strcmp(namespace, "*") != 0)
            check_required_name(errors, AT_INDEX(AT(at, "namespaces"), i), namespace, name_check_dns_label);
    }
}

static void validate_status(struct field_errors *errors, const json_t *object, const json_t *old)
{
    const json_t *node;
    size_t i;
    json_array_foreach(json_at(object, "status", "nodes"), i, node)
    {
        const struct where *at = AT_INDEX(AT(AT(NULL, "status"), "nodes"), i);
        check_required_name(errors, AT(at, "name"), text_at(node, "name"), name_check_dns_subdomain);
        check_range(errors, AT(at, "score"), int_at(node, "score"), 0, SCORE_MAX);
    }
    check_status_conditions(errors, object, old);
}

/* Each side of a partition finds the other unreachable. Only the side that prevails counts. */
static bool one_sided(const struct kind_change *change)
{
    return change->subresource && !strcmp(change->subresource, "status");
}

KIND_RULES(katena_reputation) = {
    .name = name_check_dns_subdomain,
    .validate = validate,
    .status = validate_status,
    .one_sided = one_sided,
};
