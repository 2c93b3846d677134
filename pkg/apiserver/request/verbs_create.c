/* Create: from a decoded object to a transaction without a direct input. */
#include "request/verbs.h"

#include "admission/admission.h"
#include "base/mem.h"
#include "context/object_bytes.h"
#include "context/rv.h"

int call_check_valid(struct api_call *call, const json_t *object)
{
    struct field_errors errors = {0};
    int rc = call_check_left(call);
    if (rc)
        return rc;
    validate_object(call_form(call), object, NULL, &errors);
    if (errors.count > 0)
        rc = call_invalid(call, &errors, call->kind, json_str_or_empty(object, "metadata", "name"));
    field_errors_free(&errors);
    return rc;
}

static int find_taken(struct api_call *call, struct state_object *other, bool *taken)
{
    int rc = call_find(call, call->kind, call->request->namespace, call->name, other);
    *taken = !rc;
    if (rc != ERR_NOT_FOUND)
        return rc;
    err_clear(&call->err);
    return 0;
}

static int refuse_taken(struct api_call *call, const struct state_object *other)
{
    json_auto_t *object = object_parse_shown(call->server, other);
    int rc = call_exists(call, call->name);
    if (json_at(object, "metadata", "deletionTimestamp"))
        err_wrap(&call->err, "object is being deleted");
    return rc;
}

static bool has_version(const json_t *object)
{
    uint64_t rv = 0;
    return rv_parse(json_str_or_empty(object, "metadata", "resourceVersion"), &rv) && rv;
}

/* A client owns what it sent and its defaults, but not what the cluster adds: so this comes before admission.
 * Returns the entries, for the caller to put back when the object is prepared. */
static json_t *own_sent(struct api_call *call, json_t *object, const char *subresource)
{
    defaults_apply(call->kind, object);
    json_t *metadata = json_object_ensure(object, "metadata");
    if (!call->applied)
        json_object_del(metadata, "managedFields");
    meta_track(call, object, subresource);
    return json_incref(json_object_get(metadata, "managedFields"));
}

int call_create_from(struct api_call *call, json_t *object, const struct call_write *write)
{
    json_auto_t *owned = own_sent(call, object, write->subresource);
    int rc = admission_begin(call, (struct call_admission){.operation = ADMISSION_CREATE, .subresource = ""},
                             object);
    if (!rc && call->admission.changes)
        rc = call_check_identity(call, object, call->request->verb == API_CREATE);
    if (rc)
        return rc;
    call->generated = !*json_str_or_empty(object, "metadata", "name");
    defaults_apply(call->kind, object);
    rc = admission_run(call, ADMISSION_ALLOCATE, object);
    if (rc)
        return rc;
    bool versioned = has_version(object);
    meta_prepare_create(call, object);
    rc = admission_run(call, ADMISSION_MADE, object);
    if (rc)
        return rc;
    if (owned)
        json_object_set(json_object_get(object, "metadata"), "managedFields", owned);
    call->name = mem_strdup(json_str_or_empty(object, "metadata", "name"));
    rc = call_check_valid(call, object);
    if (!rc)
        rc = admission_run(call, ADMISSION_VALIDATE, object);
    /* In Kubernetes the store says so, after all others had their say; a dry run does not get there. */
    if (!rc && versioned && !call->dry_run)
        rc = err_set(&call->err, ERR_UNCLASSIFIED,
                     "resourceVersion should not be set on objects to be created");
    struct state_object other;
    bool taken = false;
    if (!rc)
        rc = find_taken(call, &other, &taken);
    if (!rc && taken && call->generated && call->request->tries < VERBS_TRIES_MAX) {
        *call->request->drawn.name_suffix = '\0';
        call_reply_retry(call);
        return 0;
    }
    if (!rc && taken)
        rc = refuse_taken(call, &other);
    if (!rc)
        call_warn_of(call, object);
    return rc ? rc : call_commit(call, write);
}

int call_may_create(struct api_call *call)
{
    const struct rbac_attributes attributes = {.verb = "create",
                                               .group = call_form(call)->group,
                                               .resource = call->kind->plural,
                                               .subresource = "",
                                               .namespace = call->request->namespace,
                                               .name = call->request->name};
    return api_authorize(call->server, &call->request->user, &attributes, &call->err);
}

int verbs_create(struct api_call *call)
{
    json_auto_t *object = NULL;
    int rc = call_decode_object(call, &object);
    if (!rc)
        rc = call_check_identity(call, object, true);
    if (rc)
        return rc;
    struct call_write write = {.verb = "create", .subresource = "", .object = object, .status = 201};
    return call_create_from(call, object, &write);
}
