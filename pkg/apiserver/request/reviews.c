/* The review kinds: queries about a user's identity and permissions, which are evaluated and never stored. */
#include "request/verbs.h"

#include "admission/admission.h"
#include "admission/agent_scope.h"
#include "admission/kubelets.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "request/authn.h"

#include <stdio.h>

#define REQUIREMENTS_MAX 1000 /* of a selector; one in a URL has fewer */

typedef int (*review_fn)(struct api_call *call, json_t *review);

/* The user that a review asks about; groups is the caller's to free. */
static struct api_user subject_of(const json_t *spec, const char ***groups)
{
    const json_t *list = json_object_get(spec, "groups");
    size_t count = json_array_size(list);
    *groups = mem_calloc(count + 1, sizeof(**groups));
    for (size_t i = 0; i < count; i++)
        (*groups)[i] = json_string_value(json_array_get(list, i)) ?: "";
    return (struct api_user){
        .name = json_str_or_empty(spec, "user"), .groups = *groups, .group_count = count};
}

/* status of an access review. */
static int decide(struct api_call *call, json_t *review, const struct api_user *user)
{
    const json_t *spec = json_object_get(review, "spec");
    const json_t *resource = json_object_get(spec, "resourceAttributes");
    const json_t *path = json_object_get(spec, "nonResourceAttributes");
    struct rbac_attributes attributes = {
        .user = user->name,
        .groups = user->groups,
        .group_count = user->group_count,
        .verb = json_str_or_empty(resource ? resource : path, "verb"),
        .group = json_str_or_empty(resource, "group"),
        .resource = json_str_or_empty(resource, "resource"),
        .subresource = json_str_or_empty(resource, "subresource"),
        .namespace = json_str_or_empty(resource, "namespace"),
        .name = json_str_or_empty(resource, "name"),
        .path = path ? json_str_or_empty(path, "path") : NULL,
    };
    struct rbac_policy *policy = ledger_policy(call->server->ledger);
    buf_auto struct buf reason = BUF_INIT;
    bool allowed = rbac_allows(policy, &attributes, &reason);
    rbac_policy_release(policy);
    const char *selector = json_str(resource, "fieldSelector", "rawSelector");
    if (allowed && !path &&
        (agent_name(user) ? agent_authorize : kubelet_authorize)(call->server, user, &attributes, selector,
                                                                 NULL)) {
        allowed = false;
        buf_clear(&reason);
    }
    json_t *status = json_pack("{s:b}", "allowed", allowed);
    if (reason.len > 0)
        json_set_str(status, "reason", buf_str(&reason));
    json_object_set_new(review, "status", status);
    return 0;
}

static int review_subject(struct api_call *call, json_t *review)
{
    const json_t *spec = json_object_get(review, "spec");
    const char **groups;
    struct api_user user = subject_of(spec, &groups);
    int rc = decide(call, review, &user);
    free(groups);
    return rc;
}

static int review_self(struct api_call *call, json_t *review)
{
    return decide(call, review, &call->request->user);
}

static void add_rule(void *arg, const char *text)
{
    json_t *status = arg;
    json_t *rule = json_loads(text, 0, NULL);
    bool path = json_array_size(json_object_get(rule, "nonResourceURLs")) > 0;
    json_array_append_new(json_object_get(status, path ? "nonResourceRules" : "resourceRules"), rule);
}

static int review_rules(struct api_call *call, json_t *review)
{
    const char *namespace = json_str_or_empty(review, "spec", "namespace");
    if (!*namespace)
        return err_set(&call->err, ERR_BAD_REQUEST, "no namespace on request");
    const struct api_user *user = &call->request->user;
    struct rbac_attributes who = {.user = user->name,
                                  .groups = user->groups,
                                  .group_count = user->group_count,
                                  .verb = "",
                                  .group = "",
                                  .resource = "",
                                  .subresource = "",
                                  .name = "",
                                  .namespace = namespace};
    json_t *status = json_pack("{s:[], s:[], s:b}", "resourceRules", "nonResourceRules", "incomplete", 0);
    struct rbac_policy *policy = ledger_policy(call->server->ledger);
    rbac_rules_for(policy, &who, add_rule, status);
    rbac_policy_release(policy);
    json_object_set_new(review, "status", status);
    return 0;
}

static int review_whoami(struct api_call *call, json_t *review)
{
    char now[TIMEFMT_MAX];
    timefmt_seconds(now, call->now_us / 1000000);
    json_object_set_new(review, "metadata", json_pack("{s:s}", "creationTimestamp", now));
    json_object_set_new(review, "status",
                        json_pack("{s:o}", "userInfo", api_user_info(&call->request->user)));
    return 0;
}

static int review_token(struct api_call *call, json_t *review)
{
    const char *token = json_str_or_empty(review, "spec", "token");
    if (!*token)
        return err_set(&call->err, ERR_BAD_REQUEST, "token is required for TokenReview in authentication");
    const json_t *list = json_at(review, "spec", "audiences");
    size_t count = json_array_size(list);
    mem_auto const char **audiences = mem_calloc(count + 1, sizeof(*audiences));
    for (size_t i = 0; i < count; i++)
        audiences[i] = json_string_value(json_array_get(list, i)) ?: "";
    struct api_identity identity;
    struct err err = {0};
    json_t *status = json_object();
    if (api_authn_bearer(call->server, token, count ? audiences : NULL, count, call->now_us / 1000000,
                         &identity, &err)) {
        json_object_set_new(status, "user", json_object());
        json_set_str(status, "error", err.message);
    } else {
        struct api_user user = api_identity_user(&identity);
        json_object_set_new(status, "authenticated", json_true());
        json_object_set_new(status, "user", api_user_info(&user));
        json_object_set(status, "audiences", identity.audiences);
        api_identity_free(&identity);
    }
    json_object_set_new(review, "status", status);
    return 0;
}

static const struct {
    const char *group, *kind;
    review_fn fn;
} reviews[] = {
    {"authorization.k8s.io", "SubjectAccessReview", review_subject},
    {"authorization.k8s.io", "LocalSubjectAccessReview", review_subject},
    {"authorization.k8s.io", "SelfSubjectAccessReview", review_self},
    {"authorization.k8s.io", "SelfSubjectRulesReview", review_rules},
    {"authentication.k8s.io", "SelfSubjectReview", review_whoami},
    {"authentication.k8s.io", "TokenReview", review_token},
};

/* Anybody may ask, so nobody may ask for much. */
static int check_selectors(struct api_call *call, const json_t *review)
{
    static const char *const selectors[] = {"fieldSelector", "labelSelector"};
    for (size_t i = 0; i < sizeof(selectors) / sizeof(*selectors); i++) {
        char field[80];
        size_t count =
            json_array_size(json_at(review, "spec", "resourceAttributes", selectors[i], "requirements"));
        snprintf(field, sizeof(field), "spec.resourceAttributes.%s.requirements", selectors[i]);
        if (count > REQUIREMENTS_MAX)
            return call_invalid_field(call, "", "FieldValueTooMany", field,
                                      "Too many: %zu: must have at most %d items", count, REQUIREMENTS_MAX);
    }
    return 0;
}

int verbs_review(struct api_call *call)
{
    json_auto_t *review = NULL;
    if (call->request->verb != API_CREATE)
        return err_set(&call->err, ERR_METHOD,
                       "the server does not allow this method on the requested resource");
    int rc = call_decode_object(call, &review);
    if (!rc)
        rc = admission_of_action(call, ADMISSION_CREATE, review, NULL);
    if (!rc)
        rc = call_check_identity(call, review, true);
    if (!rc)
        rc = check_selectors(call, review);
    if (!rc)
        rc = call_check_valid(call, review);
    if (rc)
        return rc;
    for (size_t i = 0; i < sizeof(reviews) / sizeof(*reviews); i++) {
        if (strcmp(reviews[i].kind, call->kind->kind) != 0 ||
            strcmp(reviews[i].group, call->kind->group) != 0)
            continue;
        rc = reviews[i].fn(call, review);
        if (!rc)
            call_reply_object(call, 201, json_incref(review));
        return rc;
    }
    return err_set(&call->err, ERR_METHOD, "the server does not allow this method on the requested resource");
}
