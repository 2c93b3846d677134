/* See policy_match.h. */
#include "admission/policy_match.h"

#include "admission/attributes.h"
#include "admission/match.h"
#include "admission/policy_params.h"
#include "base/mem.h"
#include "client/kube.h"
#include "context/compiled.h"

/* What is compiled of a policy or a binding. */
struct matcher {
    const json_t *resources; /* MatchResources */
    struct match_selectors selectors;
    struct cel_policy *expressions; /* of a policy */
};

static struct matcher *make_matcher(const json_t *resources)
{
    struct matcher *matcher = mem_alloc(sizeof(*matcher));
    *matcher = (struct matcher){.resources = resources};
    match_selectors_read(&matcher->selectors, resources);
    return matcher;
}

static void *make_policy(const json_t *object)
{
    struct matcher *policy = make_matcher(json_at(object, "spec", "matchConstraints"));
    policy->expressions = cel_policy_compile(json_at(object, "spec"));
    return policy;
}

static void *make_binding(const json_t *object)
{
    return make_matcher(json_at(object, "spec", "matchResources"));
}

static void free_matcher(void *product)
{
    struct matcher *matcher = product;
    if (matcher->expressions)
        cel_policy_free(matcher->expressions);
    match_selectors_free(&matcher->selectors);
    free(matcher);
}

static const struct compiled_type policy_types[] = {
    [POLICY_VALIDATING] = {ADMISSION_GROUP, "validatingadmissionpolicies", make_policy, free_matcher},
    [POLICY_MUTATING] = {ADMISSION_GROUP, "mutatingadmissionpolicies", make_policy, free_matcher},
};
static const struct compiled_type binding_types[] = {
    [POLICY_VALIDATING] = {ADMISSION_GROUP, "validatingadmissionpolicybindings", make_binding, free_matcher},
    [POLICY_MUTATING] = {ADMISSION_GROUP, "mutatingadmissionpolicybindings", make_binding, free_matcher},
};

struct search {
    struct api_call *call;
    const json_t *object;
    const struct policy_visitor *visitor;
    struct policy_invocation invocation;
};

/* 1 with the form in which it wants the request, 0, or an error. */
static int matches(const struct search *s, const struct matcher *matcher, const struct schema_kind **form)
{
    const json_t *rules = json_at(matcher->resources, "resourceRules");
    const char *policy = json_str_or_empty(matcher->resources, "matchPolicy");
    *form = json_array_size(rules) ? match_rules(s->call, s->object, rules, policy) : call_form(s->call);
    if (!*form ||
        match_rules(s->call, s->object, json_at(matcher->resources, "excludeResourceRules"), policy))
        return 0;
    return match_selectors(s->call, s->object, &matcher->selectors);
}

static int misconfigured(struct search *s, const char *why)
{
    mem_auto char *message =
        mem_printf("failed to configure %s: %s", s->invocation.binding ? "binding" : "policy", why);
    err_clear(&s->call->err);
    if (policy_ignores_failures(s->invocation.policy))
        return 0;
    return s->visitor->misconfigured(s->visitor->arg, &s->invocation, message);
}

static int visit_binding(struct search *s, const struct compiled *binding,
                         const struct schema_kind *param_kind)
{
    const struct schema_kind *own_form;
    json_auto_t *params = NULL;
    int rc = matches(s, binding->product, &own_form);
    if (rc <= 0)
        return rc;
    s->invocation.binding = binding->object;
    rc = policy_params_find(s->call, param_kind, json_at(binding->object, "spec", "paramRef"), &params);
    if (rc == ERR_INVALID)
        return misconfigured(s, s->call->err.message);
    if (!rc)
        err_clear(&s->call->err); /* of a parameter that may be missing */
    for (size_t i = 0; !rc && i < json_array_size(params); i++) {
        s->invocation.params = json_array_get(params, i);
        rc = call_check_left(s->call) ?: s->visitor->invoke(s->visitor->arg, &s->invocation);
    }
    return rc;
}

static int lacks_param_kind(struct search *s, const json_t *kind)
{
    const char *version = json_str_or_empty(kind, "apiVersion");
    mem_auto char *why =
        mem_printf("failed to find resource referenced by paramKind: '%s%s, Kind=%s'",
                   strchr(version, '/') ? "" : "/", version, json_str_or_empty(kind, "kind"));
    return misconfigured(s, why);
}

static int visit_policy(struct search *s, const struct compiled *policy, const struct compiled_set *bindings)
{
    const struct matcher *matcher = policy->product;
    const json_t *spec = json_at(policy->object, "spec");
    s->invocation = (struct policy_invocation){policy->object, .expressions = matcher->expressions};
    int rc = matches(s, matcher, &s->invocation.form);
    if (rc <= 0)
        return rc;
    const struct schema_kind *param_kind = cel_policy_param_kind(spec, s->call->kinds);
    for (size_t i = 0; i < compiled_count(bindings); i++) {
        const struct compiled *binding = compiled_at(bindings, i);
        if (strcmp(json_str_or_empty(binding->object, "spec", "policyName"), kube_name(policy->object)) != 0)
            continue;
        if (!param_kind && json_at(spec, "paramKind"))
            return lacks_param_kind(s, json_at(spec, "paramKind"));
        if ((rc = visit_binding(s, binding, param_kind)))
            return rc;
    }
    return 0;
}

/* Reviews are left out: who may do what must not depend on a policy. */
int policy_match_each(struct api_call *call, const json_t *object, enum policy_kind kind,
                      const struct policy_visitor *visitor)
{
    compiled_auto struct compiled_set *bindings = NULL, *policies = NULL;
    if (call->kind->virtual_ || match_is_nobody(call))
        return 0;
    int rc = compiled_find(&bindings, call->server, call_snapshot(call), &binding_types[kind], &call->err);
    if (rc || !compiled_count(bindings))
        return rc;
    struct search search = {call, object, .visitor = visitor};
    rc = compiled_find(&policies, call->server, call_snapshot(call), &policy_types[kind], &call->err);
    for (size_t i = 0; !rc && i < compiled_count(policies); i++)
        rc = visit_policy(&search, compiled_at(policies, i), bindings);
    return rc;
}

bool policy_ignores_failures(const json_t *policy)
{
    return !strcmp(json_str_or_empty(policy, "spec", "failurePolicy"), "Ignore");
}

int policy_deny(struct api_call *call, const json_t *object, int code, const char *message)
{
    const char *name = attributes_name(call, object);
    call_forbidden(call, *name ? name : admission_name(object), "%s", "");
    call->message = mem_printf("%s%s", call->err.message, message);
    call_add_cause(call, "", message, "");
    return err_set(&call->err, code, "%s", call->message);
}
