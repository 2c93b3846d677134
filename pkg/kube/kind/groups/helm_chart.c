/* HelmCharts and HelmChartConfigs. */
#include "kind/table/table_internal.h"
#include "kind/validate/validate_internal.h"

#include "cel/duration.h"
#include "codec/json.h"

#include <string.h>

#define RELEASE_NAME_MAX 53

static bool is_web(const char *url)
{
    return !strncmp(url, "https://", 8) || !strncmp(url, "http://", 7);
}

/* What both kinds have. */
static void validate_values(struct field_errors *errors, const json_t *object, const json_t *old)
{
    const struct where *at = AT(NULL, "spec"), *list = AT(at, "valuesSecrets");
    const json_t *values = json_at(object, "spec", "values"), *secret;
    size_t i;
    (void)old;
    if (values && !json_is_null(values) && !json_is_object(values))
        error_invalid(errors, AT(at, "values"), values, "must be a map");
    json_array_foreach(json_at(object, "spec", "valuesSecrets"), i, secret)
    {
        check_required_name(errors, AT(AT_INDEX(list, i), "name"), text_at(secret, "name"),
                            name_check_dns_subdomain);
        if (!json_array_size(json_at(secret, "keys")))
            error_required(errors, AT(AT_INDEX(list, i), "keys"), "");
    }
}

/* Helm runs on a node, and would take anything else for a path there. */
static void check_source(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    const char *chart = text_at(spec, "chart"), *repo = text_at(spec, "repo");
    bool named = *repo && !strstr(chart, "://");
    if (*repo && !is_web(repo))
        error_invalid_text(errors, AT(at, "repo"), repo, "must be an http or https URL");
    if (!*chart)
        error_required(errors, AT(at, "chart"), "unless chartContent is set");
    else if (!named && !strncmp(chart, "stable/", 7))
        error_required(errors, AT(at, "repo"), "there is no built-in repository `stable`: give its URL");
    else if (!named && !is_web(chart) && strncmp(chart, "oci://", 6) != 0)
        error_invalid_text(errors, AT(at, "chart"), chart,
                           "must be a name in `repo`, or an http, https or oci URL");
    else if (steps_back(chart))
        error_invalid_text(errors, AT(at, "chart"), chart, "must not contain '..'");
    if (!named && json_at(spec, "authSecret"))
        error_forbidden(errors, AT(at, "authSecret"),
                        "applies to a chart in `repo`; for an OCI registry, use dockerRegistrySecret");
}

/* One that is stored may stay, or the chart's finalizer could not be removed. */
static void check_timeout(struct field_errors *errors, const struct where *at, const json_t *timeout,
                          const json_t *old)
{
    int64_t nanos;
    if (timeout && !json_equal(timeout, old) &&
        (json_has_nul(timeout) || !cel_duration_parse(&nanos, json_or_empty_(timeout)) || nanos < 0))
        error_invalid(errors, at, timeout, "must be a duration such as 300s or 1h30m");
}

static void validate(struct field_errors *errors, const json_t *chart, const json_t *old)
{
    const struct where *at = AT(NULL, "spec");
    const json_t *spec = json_at(chart, "spec");
    if (json_string_length(json_at(chart, "metadata", "name")) > RELEASE_NAME_MAX)
        error_too_long(errors, AT(AT(NULL, "metadata"), "name"), RELEASE_NAME_MAX);
    if (!*text_at(spec, "chartContent"))
        check_source(errors, at, spec);
    if (*text_at(spec, "targetNamespace"))
        check_name(errors, AT(at, "targetNamespace"), text_at(spec, "targetNamespace"), name_check_dns_label);
    check_not_negative(errors, AT(at, "backOffLimit"), json_at(spec, "backOffLimit"));
    check_timeout(errors, AT(at, "timeout"), json_at(spec, "timeout"), json_at(old, "spec", "timeout"));
    validate_values(errors, chart, old);
}

static void warn(json_t *out, const json_t *chart, const json_t *old)
{
    static const char *const of_jobs[] = {"helmVersion", "jobImage", "podSecurityContext", "securityContext",
                                          NULL};
    (void)old;
    for (const char *const *name = of_jobs; *name; name++)
        if (json_at(chart, "spec", *name))
            warn_at(out, AT(AT(NULL, "spec"), *name),
                    "has no effect: a node runs its own Helm, without a Job");
}

/* ready(member): of that condition. */
static json_t *cell_ready(const struct table__call *call)
{
    return json_string(text_at(table__condition(call->object, "Ready"), call->words[0]));
}

static const struct table__function cells[] = {{"ready", cell_ready}, {NULL, NULL}};

KIND_RULES(helm_chart) = {
    .name = name_check_dns_subdomain,
    .validate = validate,
    .warn = warn,
    .cells = cells,
};

KIND_RULES(helm_chart_config) = {
    .name = name_check_dns_subdomain,
    .validate = validate_values,
};
