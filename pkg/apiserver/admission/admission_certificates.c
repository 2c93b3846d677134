/*
 * Admission of CertificateSigningRequests: records the requester, and checks who may approve and sign for a
 * signer.
 */
#include "admission/admission.h"

#include "admission/join_approval.h"
#include "base/mem.h"
#include "client/kube.h"
#include "object/condition.h"
#include "pki/csr.h"

#define CLIENT_SIGNER "kubernetes.io/kube-apiserver-client"

static const char *signer_of(const json_t *request)
{
    return json_str_or_empty(request, "spec", "signerName");
}

int admission_certificate_new(struct api_call *call, json_t *request)
{
    static const char *const told[] = {"username", "uid", "groups", "extra"};
    json_t *spec = json_object_ensure(request, "spec"), *group;
    struct err err;
    size_t i;
    for (i = 0; i < sizeof(told) / sizeof(*told); i++)
        json_object_del(spec, told[i]);
    json_object_update_new(spec, api_user_info(&call->request->user));
    json_auto_t *subject = csr_subject(json_str_or_empty(spec, "request"), &err);
    if (!subject)
        return call_invalid_field(call, kube_name(request), "FieldValueInvalid", "spec.request",
                                  "Invalid value: %s", err.message);
    json_array_foreach(json_object_get(subject, "groups"), i, group)
    {
        if (!strcmp(signer_of(request), CLIENT_SIGNER) && !strcmp(json_or_empty_(group), "system:masters"))
            return call_forbidden(call, kube_name(request),
                                  "use of " CLIENT_SIGNER " signer with system:masters group is not allowed");
    }
    return 0;
}

bool admission_may_use_signer(struct api_call *call, const char *verb, const char *signer)
{
    mem_auto char *domain = mem_printf("%.*s/*", (int)strcspn(signer, "/"), signer);
    const char *const names[] = {signer, domain};
    for (size_t i = 0; i < 2; i++) {
        struct rbac_attributes right = {.verb = verb,
                                        .group = call->kind->group,
                                        .resource = "signers",
                                        .subresource = "",
                                        .namespace = "",
                                        .name = names[i]};
        if (call->request->in_process || !api_authorize(call->server, &call->request->user, &right, NULL))
            return true;
    }
    return false;
}

static int check_signer(struct api_call *call, const char *verb)
{
    const char *signer = signer_of(call->live);
    if (admission_may_use_signer(call, verb, signer))
        return 0;
    return call_forbidden(call, call->request->name,
                          "user not permitted to %s requests with signerName \"%s\"", verb, signer);
}

static bool admits_nodes(struct api_call *call, const struct api_user *user)
{
    struct rbac_attributes right = {.verb = "post",
                                    .group = "",
                                    .resource = "",
                                    .subresource = "",
                                    .namespace = "",
                                    .name = "",
                                    .path = JOIN_TOKENS_PATH};
    return !api_authorize(call->server, user, &right, NULL);
}

/* Who lets nodes join can have the cluster's keys. Nobody comes by that through an approval of his own. */
static int check_escalation(struct api_call *call)
{
    struct err err;
    json_auto_t *subject = csr_subject(json_str_or_empty(call->live, "spec", "request"), &err);
    size_t count = json_array_size(json_at(subject, "groups"));
    mem_auto const char **groups = mem_calloc(count + 1, sizeof(*groups));
    for (size_t i = 0; i < count; i++)
        groups[i] = json_or_empty_(json_array_get(json_at(subject, "groups"), i));
    struct api_user user = {
        .name = json_str_or_empty(subject, "user"), .groups = groups, .group_count = count};
    if (!admits_nodes(call, &user) || admits_nodes(call, &call->request->user))
        return 0;
    return call_forbidden(call, call->request->name,
                          "its subject may allow nodes to join, so the approver must also be allowed to post "
                          "to " JOIN_TOKENS_PATH " as well");
}

static void date_conditions(const struct api_call *call, json_t *request)
{
    size_t i;
    json_t *condition;
    json_array_foreach(json_at(request, "status", "conditions"), i, condition)
    {
        if (!json_str(condition, "lastUpdateTime"))
            condition_stamp(condition, "lastUpdateTime", call->now_us);
        if (!json_str(condition, "lastTransitionTime"))
            condition_date(condition, kube_condition(call->live, json_str_or_empty(condition, "type")),
                           call->now_us);
    }
}

int admission_certificate_approval(struct api_call *call, json_t *request)
{
    int rc = check_signer(call, "approve");
    bool issued_here =
        !strncmp(signer_of(call->live), CLIENT_SIGNER, strlen(CLIENT_SIGNER)); /* …-kubelet, too */
    date_conditions(call, request);
    if (!rc && issued_here && kube_condition(request, "Approved") && !kube_condition(call->live, "Approved"))
        rc = check_escalation(call);
    return rc;
}

/* A signer that sends a verdict in other words than it was given in changes nothing, and is not refused. */
static void keep_verdicts(const struct api_call *call, json_t *request)
{
    json_t *conditions = json_at(request, "status", "conditions");
    for (size_t i = 0; i < json_array_size(conditions); i++) {
        const char *type = json_str_or_empty(json_array_get(conditions, i), "type");
        const json_t *old = kube_condition(call->live, type);
        if (old && (!strcmp(type, "Approved") || !strcmp(type, "Denied")))
            json_array_set_new(conditions, i, json_deep_copy(old));
    }
}

int admission_certificate_status(struct api_call *call, json_t *request)
{
    const char *issued = json_str_or_empty(request, "status", "certificate");
    struct err err;
    keep_verdicts(call, request);
    if (kube_equal(json_at(request, "status"), json_at(call->live, "status")))
        return 0;
    int rc = check_signer(call, "sign");
    date_conditions(call, request);
    if (!rc && *issued && csr_check_issued(issued, &err))
        rc = call_invalid_field(call, call->request->name, "FieldValueInvalid", "status.certificate",
                                "Invalid value: \"<certificate data>\": %s", err.message);
    return rc;
}
