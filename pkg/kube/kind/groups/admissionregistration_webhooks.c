/* MutatingWebhookConfigurations and ValidatingWebhookConfigurations. */
#include "kind/validate/validate_webhook.h"

#include "codec/json.h"
#include "kind/groups/match_conditions.h"

static void defaults(json_t *configuration)
{
    size_t i;
    json_t *hook;
    json_array_foreach(json_object_get(configuration, "webhooks"), i, hook)
    {
        json_object_ensure(hook, "namespaceSelector");
        json_object_ensure(hook, "objectSelector");
    }
}

static void check_hook_name(struct field_errors *errors, const struct where *at, const char *name)
{
    if (!*name)
        error_required(errors, at, "");
    else if (check_name(errors, at, name, name_check_dns_subdomain) &&
             strchr(name, '.') == strrchr(name, '.'))
        error_invalid_text(errors, at, name,
                           "should be a domain with at least three segments separated by dots");
}

static void check_policies(struct field_errors *errors, const struct where *at, const json_t *hook)
{
    static const struct {
        const char *name, *values[3];
    } policies[] = {
        {"failurePolicy", {"Fail", "Ignore"}},
        {"matchPolicy", {"Equivalent", "Exact"}},
        {"sideEffects", {"None", "NoneOnDryRun"}},
        {"reinvocationPolicy", {"IfNeeded", "Never"}},
    };
    for (size_t i = 0; i < sizeof(policies) / sizeof(*policies); i++) {
        const char *value = json_str(hook, policies[i].name);
        if (value && !is_one_of(value, policies[i].values))
            error_not_supported(errors, AT(at, policies[i].name), value, policies[i].values);
    }
    if (!json_str(hook, "sideEffects"))
        error_required(errors, AT(at, "sideEffects"), "must specify one of None, NoneOnDryRun");
}

static void check_hook(struct field_errors *errors, const struct where *at, const json_t *hook)
{
    const json_t *rules = json_object_get(hook, "rules");
    int64_t timeout_s = int_at(hook, "timeoutSeconds");
    check_hook_name(errors, AT(at, "name"), text_at(hook, "name"));
    for (size_t i = 0; i < json_array_size(rules); i++)
        check_admission_rule(errors, AT_INDEX(AT(at, "rules"), i), json_array_get(rules, i));
    check_policies(errors, at, hook);
    if (timeout_s < 1 || timeout_s > 30)
        error_invalid_int(errors, AT(at, "timeoutSeconds"), timeout_s,
                          "the timeout value must be between 1 and 30 seconds");
    check_label_selector(errors, AT(at, "namespaceSelector"), json_object_get(hook, "namespaceSelector"));
    check_label_selector(errors, AT(at, "objectSelector"), json_object_get(hook, "objectSelector"));
    check_client_config(errors, AT(at, "clientConfig"), json_object_get(hook, "clientConfig"));
    check_match_conditions(errors, AT(at, "matchConditions"), json_object_get(hook, "matchConditions"),
                           false);
    check_review_versions(errors, AT(at, "admissionReviewVersions"),
                          json_object_get(hook, "admissionReviewVersions"));
}

static void validate(struct field_errors *errors, const json_t *configuration, const json_t *old)
{
    json_auto_t *names = json_object();
    size_t i;
    const json_t *hook;
    (void)old;
    json_array_foreach(json_object_get(configuration, "webhooks"), i, hook)
    {
        const struct where *at = AT_INDEX(AT(NULL, "webhooks"), i);
        const char *name = text_at(hook, "name");
        check_hook(errors, at, hook);
        if (*name && pair_occurs(names, name, ""))
            error_duplicate_text(errors, AT(at, "name"), name);
    }
}

KIND_RULES(admissionregistration_webhooks) = {
    .name = name_check_dns_subdomain,
    .defaults = defaults,
    .validate = validate,
    .any_finalizers = true,
    .enumerates = true,
    .configures_admission = true,
};
