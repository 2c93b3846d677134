/* ClusterLinks, LinkExports and LinkSubscriptions. */
#include "kind/validate/validate_conditions.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "codec/json.h"
#include "kind/table/table_internal.h"
#include "object/link_identity.h"

#include <regex.h>

#define SECOND_US INT64_C(1000000)
#define URL_MAX 300
#define RULES_MAX 32
#define NAMES_MAX 1000

static void check_interval(struct field_errors *errors, const json_t *spec, const char *name, int hours_max)
{
    int64_t us;
    mem_auto char *detail = mem_printf("must be a duration from 1s to %dh", hours_max);
    if (!timefmt_duration(text_at(spec, name), &us) || us < SECOND_US || us > SECOND_US * 3600 * hours_max)
        error_invalid_text(errors, AT(AT(NULL, "spec"), name), text_at(spec, name), detail);
}

static bool is_server_url(const char *url)
{
    regex_t pattern;
    regmatch_t parts[4];
    if (strlen(url) > URL_MAX ||
        regcomp(&pattern, "^https://([-.a-zA-Z0-9]+|\\[[.:a-fA-F0-9]+])(:([1-9][0-9]{0,4}))?$", REG_EXTENDED))
        return false;
    bool matches = !regexec(&pattern, url, 4, parts, 0);
    regfree(&pattern);
    return matches && (parts[3].rm_so < 0 || strtol(url + parts[3].rm_so, NULL, 10) <= UINT16_MAX);
}

static void validate_link(struct field_errors *errors, const json_t *object, const json_t *old)
{
    const struct where *at = AT(NULL, "spec");
    const json_t *spec = json_at(object, "spec");
    const char *identity = text_at(spec, "identity"), *url = text_at(spec, "url");
    struct link_identity parsed;
    (void)old;
    if (!*identity)
        error_required(errors, AT(at, "identity"), "");
    else if (!link_identity_parse(&parsed, identity))
        error_invalid_text(errors, AT(at, "identity"), identity,
                           "must be what `katena link identity` prints in the other cluster");
    if (*url && !is_server_url(url))
        error_invalid_text(errors, AT(at, "url"), url, "must be https://HOST or https://HOST:PORT");
    check_interval(errors, spec, "anchorInterval", 720);
    check_interval(errors, spec, "pollInterval", 24);
    check_not_negative(errors, AT(at, "series"), json_at(spec, "series"));
}

/* Whether the items are to be checked. */
static bool check_length(struct field_errors *errors, const struct where *at, const json_t *list,
                         bool required, int max)
{
    size_t count = json_array_size(list);
    if (required && !count)
        error_required(errors, at, "");
    if (count > (size_t)max)
        error_too_many(errors, at, count, max);
    return count <= (size_t)max;
}

static void check_rule(struct field_errors *errors, const struct where *at, const json_t *rule)
{
    static const char *const with_data[] = {"configmaps", "secrets", NULL};
    const char *group = text_at(rule, "group"), *resource = text_at(rule, "resource");
    const json_t *names = json_at(rule, "names");
    if (*group)
        check_name(errors, AT(at, "group"), group, name_check_dns_subdomain);
    check_required_name(errors, AT(at, "resource"), resource, name_check_dns_label);
    if (check_length(errors, AT(at, "names"), names, false, NAMES_MAX))
        for (size_t i = 0; i < json_array_size(names); i++)
            check_required_name(errors, AT_INDEX(AT(at, "names"), i),
                                json_or_empty_(json_array_get(names, i)), name_check_path_segment);
    if (json_at(rule, "selector"))
        check_label_selector(errors, AT(at, "selector"), json_at(rule, "selector"));
    if (json_bool_at(rule, "manifests") && (*group || !is_one_of(resource, with_data)))
        error_forbidden(errors, AT(at, "manifests"), "only configmaps and secrets can contain manifests");
}

static void validate_export(struct field_errors *errors, const json_t *object, const json_t *old)
{
    const struct where *at = AT(NULL, "spec");
    const json_t *links = json_at(object, "spec", "links"), *rules = json_at(object, "spec", "resources");
    (void)old;
    if (check_length(errors, AT(at, "links"), links, true, NAMES_MAX))
        for (size_t i = 0; i < json_array_size(links); i++) {
            const char *name = json_or_empty_(json_array_get(links, i));
            if (strcmp(name, "*") != 0)
                check_required_name(errors, AT_INDEX(AT(at, "links"), i), name, name_check_dns_label);
        }
    if (check_length(errors, AT(at, "resources"), rules, true, RULES_MAX))
        for (size_t i = 0; i < json_array_size(rules); i++)
            check_rule(errors, AT_INDEX(AT(at, "resources"), i), json_array_get(rules, i));
}

static void validate_subscription(struct field_errors *errors, const json_t *object, const json_t *old)
{
    const struct where *at = AT(NULL, "spec");
    const json_t *spec = json_at(object, "spec");
    const char *export = text_at(spec, "export"), *slash = strchr(export, '/');
    mem_auto char *namespace = mem_strndup(export, strcspn(export, "/"));
    (void)old;
    check_required_name(errors, AT(at, "link"), text_at(spec, "link"), name_check_dns_label);
    check_required_name(errors, AT(at, "serviceAccountName"), text_at(spec, "serviceAccountName"),
                        name_check_dns_subdomain);
    if (!slash)
        error_invalid_text(errors, AT(at, "export"), export, "must be NAMESPACE/NAME");
    else if (check_name(errors, AT(at, "export"), namespace, name_check_dns_label))
        check_name(errors, AT(at, "export"), slash + 1, name_check_dns_label);
}

static json_t *cell_condition_reason(const struct table__call *call)
{
    const json_t *conditions = json_at(call->object, "status", "conditions");
    for (size_t i = 0; i < json_array_size(conditions); i++)
        if (!strcmp(text_at(json_array_get(conditions, i), "type"), call->words[0]))
            return json_string(text_at(json_array_get(conditions, i), "reason"));
    return json_string("Pending");
}

static json_t *cell_link_names(const struct table__call *call)
{
    const json_t *links = json_at(call->object, "spec", "links");
    const char *first = json_or_empty_(json_array_get(links, 0));
    size_t count = json_array_size(links);
    return count > 1 ? json_sprintf("%s + %zu more...", first, count - 1) : json_string(first);
}

static const struct table__function cells[] = {
    {"condition_reason", cell_condition_reason}, {"link_names", cell_link_names}, {NULL, NULL}};

KIND_RULES(katena_cluster_link) = {
    .name = name_check_dns_label,
    .validate = validate_link,
    .status = check_status_conditions,
    .strict_texts = true,
    .cells = cells,
};

KIND_RULES(katena_link_export) = {
    .name = name_check_dns_label,
    .validate = validate_export,
    .strict_texts = true,
    .cells = cells,
};

KIND_RULES(katena_link_subscription) = {
    .name = name_check_dns_label,
    .validate = validate_subscription,
    .status = check_status_conditions,
    .strict_texts = true,
    .cells = cells,
};
