/* See attributes.h. */
#include "admission/attributes.h"

#include "base/mem.h"
#include "client/kube.h"
#include "context/custom.h"
#include "kind/form.h"
#include "object/encoding/decode.h"
#include "object/registry.h"

const char *attributes_operation(const struct api_call *call)
{
    static const char *const names[] = {[ADMISSION_CREATE] = "CREATE",
                                        [ADMISSION_UPDATE] = "UPDATE",
                                        [ADMISSION_DELETE] = "DELETE",
                                        [ADMISSION_CONNECT] = "CONNECT"};
    return names[call->admission.operation];
}

const char *attributes_name(const struct api_call *call, const json_t *object)
{
    return *call->request->name ? call->request->name : kube_name(object ? object : call->admission.old);
}

/* Controllers delete collections over all namespaces, too. */
static const char *namespace_of(const struct api_call *call)
{
    return *call->request->namespace ? call->request->namespace : kube_namespace(call->admission.old);
}

static int read_namespace(struct api_call *call, const char *name, json_t **out)
{
    const struct schema_kind *namespaces = registry_by_resource("", "v1", "namespaces");
    struct state_object state;
    int rc = call_find(call, namespaces, "", name, &state);
    *out = rc ? NULL : object_parse(call->server, &state, &call->err);
    if (rc != ERR_NOT_FOUND)
        return *out ? 0 : call->err.code;
    if (!call->admission.old)
        return call_not_found(call, namespaces, name);
    /* What a namespace has left behind must be able to go. */
    *out =
        json_pack("{s{ss s{ss}}}", "metadata", "name", name, "labels", "kubernetes.io/metadata.name", name);
    return 0;
}

int attributes_namespace(struct api_call *call, const json_t **out)
{
    int rc = 0;
    if (call->kind->namespaced && strcmp(kube_name(call->parent_object), namespace_of(call)) != 0) {
        json_decref(call->parent_object);
        rc = read_namespace(call, namespace_of(call), &call->parent_object);
    }
    *out = call->parent_object;
    return rc;
}

/* ---- the description ---- */

/* Of what is sent to a resource or its subresource. */
static json_t *kind_of(const struct api_call *call, const struct schema_kind *form)
{
    const struct schema_subresource *sub = schema_subresource_find(form, call->admission.subresource);
    bool foreign = sub && sub->group;
    return json_pack("{s:s, s:s, s:s}", "group", foreign ? sub->group : form->group, "version",
                     foreign ? sub->version : form->version, "kind", sub ? sub->kind : form->kind);
}

static json_t *resource_of(const struct schema_kind *form)
{
    return json_pack("{s:s, s:s, s:s}", "group", form->group, "version", form->version, "resource",
                     form->plural);
}

static void set_text(json_t *object, const char *name, const char *text)
{
    if (text && *text)
        json_set_str(object, name, text);
}

static json_t *options_of(const struct api_call *call)
{
    static const char *const kinds[] = {[ADMISSION_CREATE] = "CreateOptions",
                                        [ADMISSION_UPDATE] = "UpdateOptions",
                                        [ADMISSION_DELETE] = "DeleteOptions"};
    const struct api_request *request = call->request;
    if (call->admission.operation == ADMISSION_CONNECT)
        return json_null();
    json_t *options = json_object();
    if (call->admission.operation == ADMISSION_DELETE) {
        set_text(options, "propagationPolicy", request->propagation_policy);
        if (request->grace_period_s >= 0)
            json_set_int(options, "gracePeriodSeconds", request->grace_period_s);
        json_object_update(options, call->admission.options);
    } else {
        set_text(options, "fieldManager", request->field_manager);
        if (request->field_validation != API_FIELDS_WARN)
            set_text(options, "fieldValidation",
                     request->field_validation == API_FIELDS_STRICT ? "Strict" : "Ignore");
    }
    if (call->dry_run)
        json_object_set_new(options, "dryRun", json_pack("[s]", "All"));
    json_set_str(options, "kind", kinds[call->admission.operation]);
    json_set_str(options, "apiVersion", "meta.k8s.io/v1");
    return options;
}

static bool is_of_other_version(const struct schema_kind *kind, const json_t *object)
{
    return kind->custom && crd_version_of(kind->custom->crd, object) != kind->custom;
}

/* Sets a member to an object as clients of that form know it: a new version names the one that it replaces.
 */
static int show(struct api_call *call, json_t *request, const char *member, const struct schema_kind *form,
                json_t *object)
{
    if (!object || call->admission.action)
        return json_object_set(request, member, object ? object : json_null());
    json_auto_t *copy = form->custom ? json_deep_copy(object) : json_copy(object);
    json_t *metadata = json_copy(json_object_get(object, "metadata"));
    json_object_set(metadata, "resourceVersion", json_at(call->admission.old, "metadata", "resourceVersion"));
    json_object_set_new(copy, "metadata", metadata);
    int rc = is_of_other_version(form, copy) ? custom_convert(call, form->custom, copy) : 0;
    return rc ? rc : json_object_set_new(request, member, form_show(form, copy));
}

int attributes_describe(struct api_call *call, json_t *object, const struct schema_kind *form, json_t **out)
{
    const char *name = attributes_name(call, object);
    json_auto_t *request =
        json_pack("{s:o, s:o, s:o, s:o, s:s, s:o, s:b, s:o}", "kind", kind_of(call, form), "resource",
                  resource_of(form), "requestKind", kind_of(call, call_form(call)), "requestResource",
                  resource_of(call_form(call)), "operation", attributes_operation(call), "userInfo",
                  api_user_info(&call->request->user), "dryRun", call->dry_run, "options", options_of(call));
    set_text(request, "subResource", call->admission.subresource);
    set_text(request, "requestSubResource", call->admission.subresource);
    set_text(request, "name", name);
    set_text(request, "namespace", call->kind->opens_namespace ? name : namespace_of(call));
    int rc = show(call, request, "object", form, object);
    if (!rc)
        rc = show(call, request, "oldObject", form, call->admission.old);
    *out = rc ? NULL : json_incref(request);
    return rc;
}

static bool authorize(void *arg, const struct cel_access *access, struct buf *reason)
{
    struct api_call *call = arg;
    mem_auto char *account =
        mem_printf("system:serviceaccount:%s:%s", access->account_namespace, access->account);
    mem_auto char *neighbours = mem_printf("system:serviceaccounts:%s", access->account_namespace);
    const char *const groups[] = {"system:serviceaccounts", neighbours};
    struct api_user user = *access->account
                               ? (struct api_user){.name = account, .groups = groups, .group_count = 2}
                               : call->request->user;
    struct rbac_attributes asked = {.user = user.name,
                                    .groups = user.groups,
                                    .group_count = user.group_count,
                                    .verb = access->verb,
                                    .group = access->group,
                                    .resource = access->resource,
                                    .subresource = access->subresource,
                                    .namespace = access->namespace,
                                    .name = access->name,
                                    .path = *access->path ? access->path : NULL};
    struct rbac_policy *policy = ledger_policy(call->server->ledger);
    bool allowed = rbac_allows(policy, &asked, reason);
    rbac_policy_release(policy);
    return allowed;
}

struct cel_request attributes_for_cel(struct api_call *call, const json_t *description)
{
    return (struct cel_request){.object = json_object_get(description, "object"),
                                .old_object = json_object_get(description, "oldObject"),
                                .request = description,
                                .authorize = authorize,
                                .arg = call};
}

/* ---- what comes back ---- */

const struct schema_message *attributes_message(const struct api_call *call, const struct schema_kind *form)
{
    if (!call->admission.action)
        return form->message;
    json_auto_t *kind = kind_of(call, form);
    return kind_set_message_by_kind(call->kinds, json_str(kind, "group"), json_str(kind, "version"),
                                    json_str(kind, "kind"));
}

/* It is held to what a client could have sent. No validation looks for U+0000 in an action. */
static int decode(struct api_call *call, const struct schema_kind *form, const json_t *changed, json_t **out)
{
    buf_auto struct buf text = BUF_INIT;
    object_write_value(&text, changed);
    if (text.len > API_BODY_MAX)
        return err_set(&call->err, ERR_BAD_REQUEST, "it is longer than %d bytes", API_BODY_MAX);
    json_auto_t *value =
        (call->admission.action ? json_parse_without_nul : json_parse)(text.data, text.len, &call->err);
    return value ? decode_json(attributes_message(call, form), value, out, NULL, &call->err)
                 : ERR_BAD_REQUEST;
}

static bool same_type(const json_t *a, const json_t *b)
{
    return json_equal(json_at(a, "kind"), json_at(b, "kind")) &&
           json_equal(json_at(a, "apiVersion"), json_at(b, "apiVersion"));
}

int attributes_replace(struct api_call *call, json_t *object, const struct schema_kind *form,
                       const json_t *shown, const json_t *changed)
{
    json_auto_t *decoded = NULL;
    if (!same_type(shown, changed))
        return err_set(&call->err, ERR_BAD_REQUEST, "it changes kind or apiVersion");
    if (decode(call, form, changed, &decoded))
        return ERR_BAD_REQUEST;
    if (!call->admission.action) {
        int rc =
            is_of_other_version(call->kind, decoded) ? custom_convert(call, call->kind->custom, decoded) : 0;
        if (rc)
            return rc;
        form_store(form, &decoded);
        defaults_apply(call->kind, decoded);
        /* What admission adds belongs to nobody. */
        json_t *metadata = json_object_ensure(decoded, "metadata");
        json_object_del(metadata, "managedFields");
        json_object_set(metadata, "managedFields", json_at(object, "metadata", "managedFields"));
        if (call->admission.old)
            json_object_del(metadata, "resourceVersion");
    }
    call->admission.changes += !json_equal(object, decoded);
    json_object_clear(object);
    json_object_update(object, decoded);
    return 0;
}
