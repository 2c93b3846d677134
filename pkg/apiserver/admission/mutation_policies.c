/* MutatingAdmissionPolicies: each mutation is evaluated on the result of the one before; see mutation.h. */
#include "admission/mutation.h"

#include "admission/attributes.h"
#include "admission/match.h"
#include "admission/policy_match.h"
#include "base/mem.h"
#include "client/kube.h"
#include "object/apply/apply.h"
#include "object/apply/field_check.h"
#include "object/patch/patch.h"

struct mutator {
    struct api_call *call;
    json_t *object;
    json_t **invoked; /* for each invocation that may be repeated, admission.changes after it */
    bool second_round;
};

static int deny(void *arg, const struct policy_invocation *invocation, const char *why)
{
    const struct mutator *m = arg;
    const char *policy = kube_name(invocation->policy);
    mem_auto char *message = invocation->binding
                                 ? mem_printf("policy '%s' with binding '%s' denied request: %s", policy,
                                              kube_name(invocation->binding), why)
                                 : mem_printf("policy \"%s\" denied request: %s", policy, why);
    return policy_deny(m->call, m->object, ERR_INVALID, message);
}

/* An evaluation that the request's deadline or time slice has ended is no failure of the policy. */
static int fail(struct mutator *m, const struct policy_invocation *invocation, const struct err *why)
{
    int rc = call_check_left(m->call);
    return rc || policy_ignores_failures(invocation->policy) ? rc : deny(m, invocation, why->message);
}

/* out borrows from *description, which is the caller's. */
static int describe(const struct mutator *m, const struct policy_invocation *invocation, json_t **description,
                    struct cel_request *out)
{
    int rc = attributes_describe(m->call, m->object, invocation->form, description);
    if (rc)
        return rc;
    *out = attributes_for_cel(m->call, *description);
    out->params = invocation->params;
    return attributes_namespace(m->call, &out->namespace_object);
}

/* *out stays NULL if a `test` fails. Unknown fields of custom resources are pruned later, as a client's are.
 */
static int apply_json_patch(const struct schema_message *message, const json_t *object, const json_t *patch,
                            json_t **out, struct err *err)
{
    int rc = patch_json_if_tests_pass(object, patch, out, err);
    if (!rc && *out && !message->custom)
        rc = field_check_leniently(message, *out, err);
    return rc ? err_wrap(err, "JSON Patch") : 0;
}

static int mutate(struct mutator *m, const struct policy_invocation *invocation, size_t index)
{
    const json_t *mutation = json_array_get(json_at(invocation->policy, "spec", "mutations"), index);
    const struct schema_message *message = attributes_message(m->call, invocation->form);
    json_auto_t *description = NULL, *patch = NULL, *patched = NULL;
    struct cel_request request;
    struct err why;
    int rc = describe(m, invocation, &description, &request);
    if (rc)
        return rc;
    rc = cel_policy_mutation(invocation->expressions, index, &request, &patch, &why);
    if (!rc && json_at(mutation, "jsonPatch"))
        rc = apply_json_patch(message, request.object, patch, &patched, &why);
    else if (!rc)
        rc = apply_without_owner(message, request.object, patch, &patched, &why);
    if (rc)
        return fail(m, invocation, &why);
    rc = patched ? attributes_replace(m->call, m->object, invocation->form, request.object, patched) : 0;
    if (rc != ERR_BAD_REQUEST)
        return rc;
    why = m->call->err;
    err_clear(&m->call->err);
    return fail(m, invocation, &why);
}

/* 1, 0, or an error. */
static int meets_conditions(struct mutator *m, const struct policy_invocation *invocation)
{
    json_auto_t *description = NULL;
    struct cel_request request;
    struct err why;
    if (!json_at(invocation->policy, "spec", "matchConditions"))
        return 1;
    int rc = describe(m, invocation, &description, &request);
    if (rc)
        return rc;
    rc = cel_policy_matches(invocation->expressions, &request, &why);
    return rc < 0 ? fail(m, invocation, &why) : rc;
}

static int invoke(void *arg, const struct policy_invocation *invocation)
{
    struct mutator *m = arg;
    const json_t *spec = json_at(invocation->policy, "spec");
    mem_auto char *key = mem_printf("%s/%s", kube_name(invocation->binding), kube_name(invocation->params));
    const json_t *seen = json_object_get(*m->invoked, key);
    if (m->second_round && (!seen || json_integer_value(seen) == m->call->admission.changes))
        return 0;
    int rc = meets_conditions(m, invocation);
    if (rc <= 0)
        return rc;
    for (size_t i = 0; i < json_array_size(json_at(spec, "mutations")); i++)
        if ((rc = call_check_left(m->call) ?: mutate(m, invocation, i)))
            return rc;
    if (!strcmp(json_str_or_empty(spec, "reinvocationPolicy"), "IfNeeded")) {
        *m->invoked = *m->invoked ?: json_object();
        json_set_int(*m->invoked, key, m->call->admission.changes);
    }
    return 0;
}

int mutation_run_policies(struct api_call *call, json_t *object, json_t **invoked, bool second_round)
{
    if (!(call->admission.operation & (ADMISSION_CREATE | ADMISSION_UPDATE)) || (second_round && !*invoked) ||
        match_is_nobody(call))
        return 0;
    /* Selectors see the labels that the round began with. */
    json_auto_t *matched = json_copy(object);
    struct mutator m = {call, object, invoked, second_round};
    return policy_match_each(call, matched, POLICY_MUTATING, &(struct policy_visitor){invoke, deny, &m});
}
