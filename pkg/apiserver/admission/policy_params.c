/*
 * Looks up the parameters of admission policies, and checks who may refer to them: a message can quote them,
 * so the author of a policy or a binding must be allowed to read them.
 */
#include "admission/policy_params.h"

#include "admission/match.h"
#include "base/mem.h"
#include "cel/policy.h"
#include "client/kube.h"
#include "context/custom.h"
#include "kind/form.h"

/* *out stays NULL when it is not there. */
static int read_one(struct api_call *call, const struct schema_kind *kind, const char *namespace,
                    const char *name, json_t **out)
{
    struct state_object state;
    int rc = call_find(call, kind, namespace, name, &state);
    if (rc)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    *out = object_parse(call->server, &state, &call->err);
    return *out ? 0 : call->err.code;
}

/* In the version that the policy names. */
static int add_param(struct api_call *call, json_t *params, const struct schema_kind *kind, json_t *stored)
{
    int rc = kind->custom ? custom_convert(call, kind->custom, stored) : 0;
    if (!rc)
        json_array_append_new(params, form_show(kind, stored));
    return rc;
}

static int add_named(struct api_call *call, json_t *params, const struct schema_kind *kind,
                     const char *namespace, const char *name)
{
    json_auto_t *stored = NULL;
    int rc = read_one(call, schema_stored(kind), namespace, name, &stored);
    return stored ? add_param(call, params, kind, stored) : rc;
}

static int add_selected(struct api_call *call, json_t *params, const struct schema_kind *kind,
                        const char *namespace, const json_t *labels)
{
    struct selector *selector;
    json_auto_t *all = NULL;
    if (selector_from_object(&selector, labels, &call->err))
        return ERR_INVALID;
    int rc = call_find_all_in(call, schema_stored(kind), namespace, &all);
    for (size_t i = 0; !rc && i < json_array_size(all); i++)
        if (selector_matches_labels(selector, json_at(json_array_get(all, i), "metadata", "labels")))
            rc = add_param(call, params, kind, json_array_get(all, i));
    selector_free(selector);
    return rc;
}

int policy_params_find(struct api_call *call, const struct schema_kind *kind, const json_t *ref, json_t **out)
{
    *out = json_array();
    if (!kind || !ref)
        return json_array_append_new(*out, json_null());
    const char *namespace = json_str_or_empty(ref, "namespace"), *name = json_str_or_empty(ref, "name");
    if (!kind->namespaced && *namespace)
        return err_set(&call->err, ERR_INVALID,
                       "paramRef.namespace must not be provided for a cluster-scoped `paramKind`");
    if (kind->namespaced && !*namespace) {
        if (!call->kind->namespaced)
            return err_set(
                &call->err, ERR_INVALID,
                "cannot use namespaced paramRef in policy binding that matches cluster-scoped resources");
        namespace =
            *call->request->namespace ? call->request->namespace : kube_namespace(call->admission.old);
    }
    int rc = *name ? add_named(call, *out, kind, namespace, name)
                   : add_selected(call, *out, kind, namespace, json_at(ref, "selector"));
    if (!rc && !json_array_size(*out) &&
        strcmp(json_str_or_empty(ref, "parameterNotFoundAction"), "Allow") != 0)
        return err_set(&call->err, ERR_INVALID,
                       "no params found for policy binding with `Deny` parameterNotFoundAction");
    return rc;
}

/* ---- who may name them ---- */

/* What is not known yet, the policy or its kind, may become anything. */
static bool may_read(struct api_call *call, const json_t *policy, const char *namespace, const char *name)
{
    const struct schema_kind *kind = cel_policy_param_kind(json_at(policy, "spec"), call->kinds);
    const char *version = json_str(policy, "spec", "paramKind", "apiVersion");
    mem_auto char *group =
        version ? mem_strndup(version, strchr(version, '/') ? strcspn(version, "/") : 0) : mem_strdup("*");
    const struct rbac_attributes asked = {.verb = *name ? "get" : "list",
                                          .group = group,
                                          .resource = kind ? kind->plural : "*",
                                          .subresource = "",
                                          .namespace = namespace,
                                          .name = name};
    struct err refusal;
    return !api_authorize(call->server, &call->request->user, &asked, &refusal);
}

static bool keeps(const struct api_call *call, const json_t *object, const char *member)
{
    return json_equal(json_at(object, "spec", member), json_at(call->admission.old, "spec", member));
}

int admission_policy_param_kind(struct api_call *call, json_t *policy)
{
    const json_t *kind = json_at(policy, "spec", "paramKind");
    if (!kind || keeps(call, policy, "paramKind") || may_read(call, policy, "", "*"))
        return 0;
    return call_invalid_field(call, kube_name(policy), "FieldValueForbidden", "spec.paramKind",
                              "Forbidden: user %s must have \"get\" permission on all objects of the "
                              "referenced paramKind (kind=%s, apiVersion=%s)",
                              call->request->user.name, json_str_or_empty(kind, "kind"),
                              json_str_or_empty(kind, "apiVersion"));
}

int admission_policy_param_ref(struct api_call *call, json_t *binding)
{
    const json_t *ref = json_at(binding, "spec", "paramRef");
    const char *name = json_str_or_empty(ref, "name");
    if (!ref || (keeps(call, binding, "paramRef") && keeps(call, binding, "policyName")))
        return 0;
    json_auto_t *policy = NULL;
    /* The kind of a binding is that of its policy, and "Binding". */
    mem_auto char *kind = mem_strndup(call->kind->kind, strlen(call->kind->kind) - strlen("Binding"));
    int rc = read_one(call, kind_set_by_api_version(call->kinds, ADMISSION_GROUP "/v1", kind), "",
                      json_str_or_empty(binding, "spec", "policyName"), &policy);
    if (rc || may_read(call, policy, json_str_or_empty(ref, "namespace"), name))
        return rc;
    return call_invalid_field(
        call, kube_name(binding), "FieldValueForbidden", "spec.paramRef",
        "Forbidden: user %s does not have \"%s\" permission %s", call->request->user.name,
        *name ? "get" : "list",
        policy ? "on the object referenced by paramRef"
               : "for all groups, versions and resources, which is required while the policy does not exist");
}
