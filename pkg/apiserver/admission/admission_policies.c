/*
 * ValidatingAdmissionPolicies. All that apply are evaluated, for their warnings and audit annotations; the
 * first denial is the response.
 */
#include "admission/attributes.h"
#include "admission/match.h"
#include "admission/policy_match.h"

#include "base/mem.h"
#include "cel/time_slice.h"
#include "client/kube.h"
#include "codec/json_texts.h"

#define FAILURE_KEY "validation.policy.admission.k8s.io/validation_failure"

struct validator {
    struct api_call *call;
    json_t *object;
    const struct policy_invocation *invocation; /* that is being evaluated */
    const struct schema_kind *form;             /* of the description */
    json_t *description;
    json_t *notes; /* for each audit annotation, a list of its values */
    char *denial;
    int code;
};

static void deny(struct validator *v, const struct policy_invocation *by, const char *reason,
                 const char *message)
{
    if (v->denial)
        return;
    mem_auto char *with = by->binding ? mem_printf(" with binding '%s'", kube_name(by->binding)) : NULL;
    v->denial = mem_printf("ValidatingAdmissionPolicy '%s'%s denied request: %s", kube_name(by->policy),
                           with ? with : "", message);
    v->code = !strcmp(reason, err_reason(ERR_FORBIDDEN))   ? ERR_FORBIDDEN
              : !strcmp(reason, err_reason(ERR_TOO_LARGE)) ? ERR_TOO_LARGE
                                                           : ERR_INVALID;
}

static int misconfigured(void *arg, const struct policy_invocation *invocation, const char *message)
{
    deny(arg, invocation, "", message);
    return 0;
}

static void on_failure(void *arg, const struct cel_failure *failure)
{
    struct validator *v = arg;
    const char *policy = kube_name(v->invocation->policy), *binding = kube_name(v->invocation->binding);
    const json_t *actions = json_at(v->invocation->binding, "spec", "validationActions");
    if (failure->of_annotation || json_has_text(actions, "Deny"))
        deny(v, v->invocation, failure->reason, failure->message);
    else if (json_has_text(actions, "Warn"))
        call_warn(v->call, "Validation failed for ValidatingAdmissionPolicy '%s' with binding '%s': %s",
                  policy, binding, failure->message);
    if (failure->of_annotation || !json_has_text(actions, "Audit"))
        return;
    json_auto_t *entry = json_pack("{ss ss ss sI so}", "message", failure->message, "policy", policy,
                                   "binding", binding, "expressionIndex", (json_int_t)failure->index,
                                   "validationActions", json_deep_copy(actions));
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, entry);
    json_note(json_array_ensure(v->notes, FAILURE_KEY), text.data, text.len);
}

static void on_annotation(void *arg, const char *key, const char *value)
{
    struct validator *v = arg;
    mem_auto char *name = mem_printf("%s/%s", kube_name(v->invocation->policy), key);
    json_note(json_array_ensure(v->notes, name), value, strlen(value));
}

/* The values of a key are joined; the failures become a JSON list. */
static void publish_notes(const struct validator *v)
{
    const char *key;
    json_t *values;
    json_object_foreach(v->notes, key, values)
    {
        bool is_list = !strcmp(key, FAILURE_KEY);
        buf_auto struct buf text = BUF_INIT;
        buf_puts(&text, is_list ? "[" : "");
        for (size_t i = 0; i < json_array_size(values); i++)
            buf_printf(&text, "%s%s", i ? ", " : "", json_string_value(json_array_get(values, i)));
        buf_puts(&text, is_list ? "]" : "");
        call_annotate(v->call, key, buf_str(&text));
    }
}

static int describe(struct validator *v, const struct schema_kind *form, struct cel_request *out)
{
    if (v->form != form) {
        json_decref(v->description);
        v->description = NULL;
        v->form = NULL;
        int rc = attributes_describe(v->call, v->object, form, &v->description);
        if (rc)
            return rc;
        v->form = form;
    }
    *out = attributes_for_cel(v->call, v->description);
    return attributes_namespace(v->call, &out->namespace_object);
}

static int invoke(void *arg, const struct policy_invocation *invocation)
{
    struct validator *v = arg;
    struct cel_request request;
    int rc = describe(v, invocation->form, &request);
    if (rc)
        return rc;
    request.params = invocation->params;
    v->invocation = invocation;
    cel_policy_judge(invocation->expressions, &request, &(struct cel_listener){on_failure, on_annotation, v});
    return 0;
}

int admission_policies(struct api_call *call, json_t *object)
{
    if (match_is_nobody(call))
        return 0;
    struct validator v = {call, object, .notes = json_object()};
    int rc = policy_match_each(call, object, POLICY_VALIDATING,
                               &(struct policy_visitor){invoke, misconfigured, &v});
    if (!cel_time_slice_spent())
        publish_notes(&v);
    if (!rc && v.denial)
        rc = policy_deny(call, object, v.code, v.denial);
    json_decref(v.description);
    json_decref(v.notes);
    free(v.denial);
    return rc;
}
