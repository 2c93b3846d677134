/*
 * ValidatingAdmissionPolicies: for each binding that matches a request, its policy is evaluated once with
 * each of its parameters. Policies, bindings and parameters come from the request's snapshot. All are
 * evaluated, for their warnings and audit annotations; the first denial is the response.
 */
#include "admission/attributes.h"
#include "admission/match.h"
#include "admission/policy_params.h"

#include "base/mem.h"
#include "cel/policy.h"
#include "cel/time_slice.h"
#include "client/kube.h"
#include "codec/json_texts.h"
#include "context/compiled.h"

#define FAILURE_KEY "validation.policy.admission.k8s.io/validation_failure"

/* A policy or a binding. */
struct party {
    const char *name;
    const json_t *spec, *match;
    struct match_selectors selectors;
    struct cel_policy *expressions; /* of a policy */
};

static struct party *make_party(const json_t *object, const char *match)
{
    struct party *party = mem_alloc(sizeof(*party));
    *party =
        (struct party){kube_name(object), json_at(object, "spec"), .match = json_at(object, "spec", match)};
    match_selectors_read(&party->selectors, party->match);
    return party;
}

static void *make_policy(const json_t *object)
{
    struct party *policy = make_party(object, "matchConstraints");
    policy->expressions = cel_policy_compile(policy->spec);
    return policy;
}

static void *make_binding(const json_t *object)
{
    return make_party(object, "matchResources");
}

static void free_party(void *product)
{
    struct party *party = product;
    if (party->expressions)
        cel_policy_free(party->expressions);
    match_selectors_free(&party->selectors);
    free(party);
}

static const struct compiled_type policy_type = {ADMISSION_GROUP, "validatingadmissionpolicies", make_policy,
                                                 free_party};
static const struct compiled_type binding_type = {ADMISSION_GROUP, "validatingadmissionpolicybindings",
                                                  make_binding, free_party};

struct hearing {
    struct api_call *call;
    json_t *object;
    const struct party *policy, *binding; /* that are being heard */
    const struct schema_kind *form;       /* of the description */
    json_t *description;
    json_t *notes; /* for each audit annotation, a list of its values */
    char *denial;
    int code;
};

/* ---- what policies say ---- */

static void deny(struct hearing *h, const struct party *binding, const char *reason, const char *message)
{
    if (h->denial)
        return;
    mem_auto char *with = binding ? mem_printf(" with binding '%s'", binding->name) : NULL;
    h->denial = mem_printf("ValidatingAdmissionPolicy '%s'%s denied request: %s", h->policy->name,
                           with ? with : "", message);
    h->code = !strcmp(reason, err_reason(ERR_FORBIDDEN))   ? ERR_FORBIDDEN
              : !strcmp(reason, err_reason(ERR_TOO_LARGE)) ? ERR_TOO_LARGE
                                                           : ERR_INVALID;
}

/* binding is NULL where the policy is at fault. */
static void misconfigured(struct hearing *h, const struct party *binding, const char *why)
{
    mem_auto char *message = mem_printf("failed to configure %s: %s", binding ? "binding" : "policy", why);
    if (strcmp(json_str_or_empty(h->policy->spec, "failurePolicy"), "Ignore") != 0)
        deny(h, binding, "", message);
}

static void hear_failure(void *arg, const struct cel_failure *failure)
{
    struct hearing *h = arg;
    const json_t *actions = json_at(h->binding->spec, "validationActions");
    if (failure->of_annotation || json_has_text(actions, "Deny"))
        deny(h, h->binding, failure->reason, failure->message);
    else if (json_has_text(actions, "Warn"))
        call_warn(h->call, "Validation failed for ValidatingAdmissionPolicy '%s' with binding '%s': %s",
                  h->policy->name, h->binding->name, failure->message);
    if (failure->of_annotation || !json_has_text(actions, "Audit"))
        return;
    json_auto_t *entry = json_pack("{ss ss ss sI so}", "message", failure->message, "policy", h->policy->name,
                                   "binding", h->binding->name, "expressionIndex", (json_int_t)failure->index,
                                   "validationActions", json_deep_copy(actions));
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, entry);
    json_note(json_array_ensure(h->notes, FAILURE_KEY), text.data, text.len);
}

static void hear_annotation(void *arg, const char *key, const char *value)
{
    struct hearing *h = arg;
    mem_auto char *name = mem_printf("%s/%s", h->policy->name, key);
    json_note(json_array_ensure(h->notes, name), value, strlen(value));
}

/* The values of a key are joined; the failures become a JSON list. */
static void publish_notes(const struct hearing *h)
{
    const char *key;
    json_t *values;
    json_object_foreach(h->notes, key, values)
    {
        bool is_list = !strcmp(key, FAILURE_KEY);
        buf_auto struct buf text = BUF_INIT;
        buf_puts(&text, is_list ? "[" : "");
        for (size_t i = 0; i < json_array_size(values); i++)
            buf_printf(&text, "%s%s", i ? ", " : "", json_string_value(json_array_get(values, i)));
        buf_puts(&text, is_list ? "]" : "");
        call_annotate(h->call, key, buf_str(&text));
    }
}

/* Worded as forbidden whatever the reason is. */
static int refuse(const struct hearing *h)
{
    struct api_call *call = h->call;
    const char *name = attributes_name(call, h->object);
    call_forbidden(call, *name ? name : admission_name(h->object), "%s", "");
    call->message = mem_printf("%s%s", call->err.message, h->denial);
    call_add_cause(call, "", h->denial, "");
    return err_set(&call->err, h->code, "%s", call->message);
}

/* ---- who is heard ---- */

/* 1 with the form in which it wants the request, 0, or an error. */
static int is_for(const struct hearing *h, const struct party *party, const struct schema_kind **form)
{
    const json_t *rules = json_at(party->match, "resourceRules");
    const char *policy = json_str_or_empty(party->match, "matchPolicy");
    *form = json_array_size(rules) ? match_rules(h->call, h->object, rules, policy) : call_form(h->call);
    if (!*form || match_rules(h->call, h->object, json_at(party->match, "excludeResourceRules"), policy))
        return 0;
    return match_selectors(h->call, h->object, &party->selectors);
}

static int describe(struct hearing *h, const struct schema_kind *form, struct cel_request *out)
{
    if (h->form != form) {
        json_decref(h->description);
        h->description = NULL;
        h->form = NULL;
        int rc = attributes_describe(h->call, h->object, form, &h->description);
        if (rc)
            return rc;
        h->form = form;
    }
    *out = attributes_for_cel(h->call, h->description);
    return attributes_namespace(h->call, &out->namespace_object);
}

static int hear_binding(struct hearing *h, const struct schema_kind *form,
                        const struct schema_kind *param_kind)
{
    const struct schema_kind *own_form;
    json_auto_t *params = NULL;
    struct cel_request request;
    int rc = is_for(h, h->binding, &own_form);
    if (rc <= 0)
        return rc;
    if ((rc = policy_params_find(h->call, param_kind, json_at(h->binding->spec, "paramRef"), &params)) ||
        (rc = describe(h, form, &request)))
        return rc;
    for (size_t i = 0; i < json_array_size(params) && !(rc = call_check_left(h->call)); i++) {
        request.params = json_array_get(params, i);
        cel_policy_judge(h->policy->expressions, &request,
                         &(struct cel_listener){hear_failure, hear_annotation, h});
    }
    return rc;
}

static void lacks_param_kind(struct hearing *h)
{
    const char *version = json_str_or_empty(h->policy->spec, "paramKind", "apiVersion");
    mem_auto char *why = mem_printf("failed to find resource referenced by paramKind: '%s%s, Kind=%s'",
                                    strchr(version, '/') ? "" : "/", version,
                                    json_str_or_empty(h->policy->spec, "paramKind", "kind"));
    misconfigured(h, NULL, why);
}

static int hear_policy(struct hearing *h, const struct compiled_set *bindings)
{
    const struct schema_kind *form;
    int rc = is_for(h, h->policy, &form);
    if (rc <= 0)
        return rc;
    const struct schema_kind *param_kind = cel_policy_param_kind(h->policy->spec, h->call->kinds);
    for (size_t i = 0; i < compiled_count(bindings); i++) {
        h->binding = compiled_at(bindings, i)->product;
        if (strcmp(json_str_or_empty(h->binding->spec, "policyName"), h->policy->name) != 0)
            continue;
        if (!param_kind && json_at(h->policy->spec, "paramKind")) {
            lacks_param_kind(h);
            break;
        }
        rc = hear_binding(h, form, param_kind);
        if (rc == ERR_INVALID)
            misconfigured(h, h->binding, h->call->err.message);
        else if (rc)
            return rc;
        err_clear(&h->call->err);
    }
    return 0;
}

/* Reviews are left out: who may do what must not hang on a policy. */
int admission_policies(struct api_call *call, json_t *object)
{
    compiled_auto struct compiled_set *bindings = NULL, *policies = NULL;
    if (call->kind->virtual_ || match_is_nobody(call))
        return 0;
    int rc = compiled_find(&bindings, call->server, call_snapshot(call), &binding_type, &call->err);
    if (rc || !compiled_count(bindings))
        return rc;
    struct hearing h = {call, object, .notes = json_object()};
    rc = compiled_find(&policies, call->server, call_snapshot(call), &policy_type, &call->err);
    for (size_t i = 0; !rc && i < compiled_count(policies); i++) {
        h.policy = compiled_at(policies, i)->product;
        rc = hear_policy(&h, bindings);
    }
    if (!cel_time_slice_spent())
        publish_notes(&h);
    if (!rc && h.denial)
        rc = refuse(&h);
    json_decref(h.description);
    json_decref(h.notes);
    free(h.denial);
    return rc;
}
