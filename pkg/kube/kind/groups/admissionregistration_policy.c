/* Validating and mutating admission policies, and their bindings. */
#include "kind/custom/schema_rules.h"
#include "kind/groups/match_conditions.h"
#include "kind/table/table_internal.h"
#include "kind/validate/validate_conditions.h"
#include "kind/validate/validate_webhook.h"

#include "base/mem.h"
#include "cel/cel.h"
#include "cel/policy.h"
#include "codec/json_texts.h"
#include "kind/custom/custom.h"

#define ANNOTATIONS_MAX 20
#define ANNOTATION_EXPRESSION_MAX 5120
#define VARIABLES_MAX 10000

/* ---- which requests: both kinds say it in one way ---- */

static void default_match(json_t *match)
{
    if (!match)
        return;
    json_object_ensure(match, "namespaceSelector");
    json_object_ensure(match, "objectSelector");
}

static void check_rules(struct field_errors *errors, const struct where *at, const json_t *rules)
{
    for (size_t i = 0; i < json_array_size(rules); i++) {
        const json_t *names = json_at(json_array_get(rules, i), "resourceNames");
        json_auto_t *seen = json_object();
        for (size_t k = 0; k < json_array_size(names); k++) {
            const struct where *here = AT_INDEX(AT(AT_INDEX(at, i), "resourceNames"), k);
            const char *name = json_or_empty_(json_array_get(names, k));
            check_name(errors, here, name, name_check_path_segment);
            if (pair_occurs(seen, name, ""))
                error_duplicate_text(errors, here, name);
        }
        check_admission_rule(errors, AT_INDEX(at, i), json_array_get(rules, i));
    }
}

static void check_match(struct field_errors *errors, const struct where *at, const json_t *match)
{
    static const char *const policies[] = {"Equivalent", "Exact", NULL};
    if (!match)
        return;
    check_enum(errors, AT(at, "matchPolicy"), text_at(match, "matchPolicy"), policies);
    check_label_selector(errors, AT(at, "namespaceSelector"), json_at(match, "namespaceSelector"));
    check_label_selector(errors, AT(at, "objectSelector"), json_at(match, "objectSelector"));
    check_rules(errors, AT(at, "resourceRules"), json_at(match, "resourceRules"));
    check_rules(errors, AT(at, "excludeResourceRules"), json_at(match, "excludeResourceRules"));
}

/* ---- policies ---- */

static void check_param_kind(struct field_errors *errors, const struct where *at, const json_t *kind)
{
    const char *api_version = text_at(kind, "apiVersion"), *slash = strchr(api_version, '/');
    mem_auto char *group = mem_strndup(api_version, slash ? slash - api_version : 0);
    if (*group)
        check_name(errors, AT(at, "apiVersion"), group, name_check_dns_subdomain);
    if (slash && !slash[1])
        error_invalid_text(errors, AT(at, "apiVersion"), api_version, "version must be specified");
    else
        check_required_name(errors, AT(at, "apiVersion"), slash ? slash + 1 : api_version,
                            name_check_dns1035_label);
    if (*text_at(kind, "kind"))
        check_kind_name(errors, AT(at, "kind"), text_at(kind, "kind"));
    else
        error_required(errors, AT(at, "kind"), "");
}

/* at is a member of the item. */
static void check_expression(struct field_errors *errors, const struct where *at, const json_t *item,
                             const char *fault)
{
    if (fault) {
        error_invalid(errors, at, json_at(item, at->name), fault);
    } else if (!cel_trim_json(json_at(item, at->name)).len) {
        mem_auto char *detail = mem_printf("%s is not specified", at->name);
        error_required(errors, at, detail);
    }
}

static void check_variables(struct field_errors *errors, const struct where *at, const json_t *list,
                            const struct cel_policy *compiled)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const struct where *here = AT_INDEX(at, i);
        const char *name = text_at(json_array_get(list, i), "name");
        if (!*name)
            error_required(errors, AT(here, "name"), "name is not specified");
        else if (!name_check_c_identifier(&(struct name_faults){0}, name) ||
                 cel_is_reserved(name, strlen(name)))
            error_invalid_text(errors, AT(here, "name"), name, "must be a valid CEL identifier");
        check_expression(errors, AT(here, "expression"), json_array_get(list, i),
                         cel_policy_fault(compiled, CEL_POLICY_VARIABLE, i));
    }
}

static void check_validations(struct field_errors *errors, const struct where *at, const json_t *list,
                              const struct cel_policy *compiled)
{
    static const char *const reasons[] = {"Forbidden", "Invalid", "RequestEntityTooLarge", NULL};
    for (size_t i = 0; i < json_array_size(list); i++) {
        const struct where *here = AT_INDEX(at, i);
        const json_t *validation = json_array_get(list, i);
        check_expression(errors, AT(here, "expression"), validation,
                         cel_policy_fault(compiled, CEL_POLICY_VALIDATION, i));
        if (*text_at(validation, "messageExpression"))
            check_expression(errors, AT(here, "messageExpression"), validation,
                             cel_policy_fault(compiled, CEL_POLICY_MESSAGE, i));
        check_rule_message(errors, AT(here, "message"), json_at(validation, "message"));
        if (json_str(validation, "reason"))
            check_enum(errors, AT(here, "reason"), text_at(validation, "reason"), reasons);
    }
}

static void check_annotations(struct field_errors *errors, const struct where *at, const json_t *policy,
                              const struct cel_policy *compiled)
{
    const json_t *list = json_at(policy, "spec", "auditAnnotations");
    json_auto_t *seen = json_object();
    if (json_array_size(list) > ANNOTATIONS_MAX)
        error_too_many(errors, at, json_array_size(list), ANNOTATIONS_MAX);
    for (size_t i = 0; i < json_array_size(list); i++) {
        const struct where *here = AT_INDEX(at, i);
        const json_t *annotation = json_array_get(list, i);
        mem_auto char *key =
            mem_printf("%s/%s", json_str_or_empty(policy, "metadata", "name"), text_at(annotation, "key"));
        check_name(errors, AT(here, "key"), key, name_check_label_key);
        if (pair_occurs(seen, key, ""))
            error_duplicate_text(errors, AT(here, "key"), text_at(annotation, "key"));
        if (cel_trim_json(json_at(annotation, "valueExpression")).len > ANNOTATION_EXPRESSION_MAX)
            error_too_long(errors, AT(here, "valueExpression"), ANNOTATION_EXPRESSION_MAX);
        check_expression(errors, AT(here, "valueExpression"), annotation,
                         cel_policy_fault(compiled, CEL_POLICY_ANNOTATION, i));
    }
}

/* What both kinds of policy have. Returns the compiled expressions, or NULL if there are too many. */
static struct cel_policy *check_policy_spec(struct field_errors *errors, const struct where *at,
                                            const json_t *spec)
{
    static const char *const failure_policies[] = {"Fail", "Ignore", NULL};
    const struct where *at_match = AT(at, "matchConstraints");
    const json_t *match = json_at(spec, "matchConstraints"), *variables = json_at(spec, "variables");
    check_enum(errors, AT(at, "failurePolicy"), text_at(spec, "failurePolicy"), failure_policies);
    if (json_at(spec, "paramKind"))
        check_param_kind(errors, AT(at, "paramKind"), json_at(spec, "paramKind"));
    check_match(errors, at_match, match);
    if (!json_array_size(json_at(match, "resourceRules")))
        error_required(errors, match ? AT(at_match, "resourceRules") : at_match, "");
    check_match_conditions(errors, AT(at, "matchConditions"), json_at(spec, "matchConditions"),
                           json_at(spec, "paramKind"));
    if (json_array_size(variables) > VARIABLES_MAX) {
        error_too_many(errors, AT(at, "variables"), json_array_size(variables), VARIABLES_MAX);
        return NULL;
    }
    struct cel_policy *compiled = cel_policy_compile(spec);
    check_variables(errors, AT(at, "variables"), variables, compiled);
    return compiled;
}

static void validate_policy(struct field_errors *errors, const json_t *policy, const json_t *old)
{
    static const char neither[] = "validations or auditAnnotations must contain at least one item";
    const struct where *at = AT(NULL, "spec");
    const json_t *spec = json_at(policy, "spec");
    struct cel_policy *compiled =
        json_equal(spec, json_at(old, "spec")) ? NULL : check_policy_spec(errors, at, spec);
    if (!compiled)
        return;
    if (!json_array_size(json_at(spec, "validations")) &&
        !json_array_size(json_at(spec, "auditAnnotations"))) {
        error_required(errors, AT(at, "validations"), neither);
        error_required(errors, AT(at, "auditAnnotations"), neither);
    }
    check_validations(errors, AT(at, "validations"), json_at(spec, "validations"), compiled);
    check_annotations(errors, AT(at, "auditAnnotations"), policy, compiled);
    cel_policy_free(compiled);
}

/* A deletion has no object to change. */
static void check_mutated_operations(struct field_errors *errors, const struct where *at, const json_t *match)
{
    static const char *const supported[] = {"*", "CONNECT", "CREATE", "UPDATE", NULL};
    const json_t *rules = json_at(match, "resourceRules");
    for (size_t i = 0; i < json_array_size(rules); i++)
        if (json_has_text(json_at(json_array_get(rules, i), "operations"), "DELETE"))
            check_enum(errors, AT(AT(at, "resourceRules"), "operations"), "DELETE", supported);
}

static void check_mutation(struct field_errors *errors, const struct where *at, const json_t *mutation,
                           const char *fault)
{
    static const char *const types[] = {"ApplyConfiguration", "JSONPatch", NULL};
    static const char *const members[] = {"applyConfiguration", "jsonPatch"};
    const char *type = text_at(mutation, "patchType");
    bool is_patch = !strcmp(type, types[1]);
    const char *own = members[is_patch], *other = members[!is_patch];
    mem_auto char *detail = mem_printf("must not be specified when patchType is %s", type),
                  *needed = mem_printf("must be specified when patchType is %s", type);
    if (strcmp(type, types[is_patch]) != 0)
        check_enum(errors, AT(at, "patchType"), type, types);
    else if (json_at(mutation, other))
        error_forbidden(errors, AT(at, other), detail);
    else if (!json_at(mutation, own))
        error_required(errors, AT(at, own), needed);
    else
        check_expression(errors, AT(AT(at, own), "expression"), json_at(mutation, own), fault);
}

static void validate_mutating_policy(struct field_errors *errors, const json_t *policy, const json_t *old)
{
    static const char *const reinvocations[] = {"IfNeeded", "Never", NULL};
    const struct where *at = AT(NULL, "spec");
    const json_t *spec = json_at(policy, "spec"), *mutations = json_at(spec, "mutations");
    struct cel_policy *compiled =
        json_equal(spec, json_at(old, "spec")) ? NULL : check_policy_spec(errors, at, spec);
    if (!compiled)
        return;
    check_mutated_operations(errors, AT(at, "matchConstraints"), json_at(spec, "matchConstraints"));
    if (!json_array_size(mutations))
        error_required(errors, AT(at, "mutations"), "mutations must contain at least one item");
    for (size_t i = 0; i < json_array_size(mutations); i++)
        check_mutation(errors, AT_INDEX(AT(at, "mutations"), i), json_array_get(mutations, i),
                       cel_policy_fault(compiled, CEL_POLICY_MUTATION, i));
    check_enum(errors, AT(at, "reinvocationPolicy"), text_at(spec, "reinvocationPolicy"), reinvocations);
    cel_policy_free(compiled);
}

static void validate_status(struct field_errors *errors, const json_t *policy, const json_t *old)
{
    const struct where *at = AT(AT(AT(NULL, "status"), "typeChecking"), "expressionWarnings");
    const json_t *warnings = json_at(policy, "status", "typeChecking", "expressionWarnings");
    check_status_conditions(errors, policy, old);
    for (size_t i = 0; i < json_array_size(warnings); i++) {
        if (!*text_at(json_array_get(warnings, i), "warning"))
            error_required(errors, AT(AT_INDEX(at, i), "warning"), "");
        if (!*text_at(json_array_get(warnings, i), "fieldRef"))
            error_required(errors, AT(AT_INDEX(at, i), "fieldRef"), "");
    }
}

static void default_policy(json_t *policy)
{
    default_match(json_at(policy, "spec", "matchConstraints"));
}

/* ---- bindings ---- */

static void check_param_ref(struct field_errors *errors, const struct where *at, const json_t *ref)
{
    static const char *const actions[] = {"Deny", "Allow", NULL};
    const char *name = text_at(ref, "name");
    const json_t *selector = json_at(ref, "selector");
    if (*name)
        check_name(errors, AT(at, "name"), name, name_check_path_segment);
    check_label_selector(errors, AT(at, "selector"), selector);
    if (*name && selector) {
        error_forbidden(errors, AT(at, "name"), "name and selector are mutually exclusive");
        error_forbidden(errors, AT(at, "selector"), "name and selector are mutually exclusive");
    }
    if (!*name && !selector)
        error_required(errors, at, "one of name or selector must be specified");
    check_enum(errors, AT(at, "parameterNotFoundAction"), text_at(ref, "parameterNotFoundAction"), actions);
}

static void check_actions(struct field_errors *errors, const struct where *at, const json_t *list)
{
    static const char *const actions[] = {"Audit", "Deny", "Warn", NULL};
    json_auto_t *seen = json_object();
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *action = json_or_empty_(json_array_get(list, i));
        check_enum(errors, AT_INDEX(at, i), action, actions);
        if (pair_occurs(seen, action, ""))
            error_duplicate_text(errors, AT_INDEX(at, i), action);
    }
    if (json_has_text(list, "Deny") && json_has_text(list, "Warn"))
        error_invalid(errors, at, list,
                      "must not contain both Deny and Warn (repeating the same validation failure "
                      "information in the API response and headers serves no purpose)");
    if (!json_array_size(list))
        error_required(errors, at, "at least one validation action is required");
}

static void check_binding_spec(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    check_required_name(errors, AT(at, "policyName"), text_at(spec, "policyName"), name_check_dns_subdomain);
    if (json_at(spec, "paramRef"))
        check_param_ref(errors, AT(at, "paramRef"), json_at(spec, "paramRef"));
    check_match(errors, AT(at, "matchResources"), json_at(spec, "matchResources"));
}

static void validate_binding(struct field_errors *errors, const json_t *binding, const json_t *old)
{
    (void)old;
    const struct where *at = AT(NULL, "spec");
    check_binding_spec(errors, at, json_at(binding, "spec"));
    check_actions(errors, AT(at, "validationActions"), json_at(binding, "spec", "validationActions"));
}

static void validate_mutating_binding(struct field_errors *errors, const json_t *binding, const json_t *old)
{
    (void)old;
    const struct where *at = AT(NULL, "spec");
    check_binding_spec(errors, at, json_at(binding, "spec"));
    check_mutated_operations(errors, AT(at, "matchResources"), json_at(binding, "spec", "matchResources"));
}

static void default_binding(json_t *binding)
{
    default_match(json_at(binding, "spec", "matchResources"));
}

/* ---- columns ---- */

static json_t *cell_param_kind(const struct table__call *call)
{
    const json_t *kind = call->values[0];
    return kind ? json_sprintf("%s/%s", text_at(kind, "apiVersion"), text_at(kind, "kind"))
                : json_string("<unset>");
}

static json_t *cell_param_ref(const struct table__call *call)
{
    const json_t *ref = call->values[0];
    const char *namespace = text_at(ref, "namespace"), *name = text_at(ref, "name");
    if (*name)
        return json_sprintf("%s/%s", *namespace ? namespace : "*", name);
    return ref ? table__selector(&(struct table__call){.values = {json_at(ref, "selector")}})
               : json_string("<unset>");
}

static const struct table__function cells[] = {
    {"param_kind", cell_param_kind}, {"param_ref", cell_param_ref}, {0}};

KIND_RULES(admissionregistration_policy) = {
    .name = name_check_dns_subdomain,
    .defaults = default_policy,
    .validate = validate_policy,
    .any_finalizers = true,
    .enumerates = true,
    .status = validate_status,
    .cells = cells,
    .configures_admission = true,
};

KIND_RULES(admissionregistration_policy_binding) = {
    .name = name_check_dns_subdomain,
    .defaults = default_binding,
    .validate = validate_binding,
    .any_finalizers = true,
    .enumerates = true,
    .cells = cells,
    .configures_admission = true,
};

KIND_RULES(admissionregistration_mutating_policy) = {
    .name = name_check_dns_subdomain,
    .defaults = default_policy,
    .validate = validate_mutating_policy,
    .any_finalizers = true,
    .enumerates = true,
    .cells = cells,
    .configures_admission = true,
};

KIND_RULES(admissionregistration_mutating_policy_binding) = {
    .name = name_check_dns_subdomain,
    .defaults = default_binding,
    .validate = validate_mutating_binding,
    .any_finalizers = true,
    .enumerates = true,
    .cells = cells,
    .configures_admission = true,
};
