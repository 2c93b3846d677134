/* Update: replaces the live object, or its status, as a whole. */
#include "request/verbs.h"

#include "admission/admission.h"
#include "context/rv.h"
#include "ledger/versions.h"
#include "request/verbs_lock.h"
#include "request/verbs_partition.h"
#include "request/verbs_unreachable.h"

static int check_valid(struct api_call *call, const json_t *object, const char *subresource)
{
    struct field_errors errors = {0};
    int rc = call_check_left(call);
    if (rc)
        return rc;
    json_auto_t *warnings = errors.warnings = call->kind->custom ? json_array() : NULL;
    if (*subresource)
        validate_subresource(call->kind, subresource, object, call->live, &errors);
    else
        validate_object(call_form(call), object, call->live, &errors);
    for (size_t i = 0; i < json_array_size(warnings); i++)
        call_warn(call, "%s", json_string_value(json_array_get(warnings, i)));
    if (errors.count > 0)
        rc = call_invalid(call, &errors, call->kind, call->request->name);
    field_errors_free(&errors);
    return rc;
}

/* Than what was seen before a switch of chains: then only a write makes it the newest. */
static bool may_be_older(const struct api_call *call)
{
    return !call->request->in_process && ledger_withholds(call->server->ledger, &call->live_state.key, false);
}

static int answer_unchanged(struct api_call *call, const struct call_write *write)
{
    if (!call->request->in_process && partition_check_write(call, write)) {
        json_decref(write->reply);
        return call->err.code;
    }
    call->has_tx = true;
    call->wait_final = commit_wants_final(call->live);
    memcpy(call->tx_id, call->live_state.tx_id, TX_ID_SIZE);
    call->status = 200;
    call->reply = write->reply;
    buf_clear(&call->text);
    if (!call->reply)
        object_write(&call->text, call->live, true, &call->rv_offset);
    commit_answer(call, call->live_state.rv);
    return 0;
}

/* A webhook may change no more than a client. */
static int admit(struct api_call *call, json_t *object, const char *part, bool inner)
{
    struct call_admission about = {
        .operation = ADMISSION_UPDATE, .subresource = part, .old = call->live, .inner = inner};
    int rc = admission_begin(call, about, object);
    if (!rc && call->admission.changes)
        rc = call_check_identity(call, object, false);
    if (!rc && call->admission.changes)
        rc = meta_prepare_update(call, object, part);
    return rc ? rc : admission_run(call, ADMISSION_ALLOCATE, object);
}

int call_update_to(struct api_call *call, json_t *object, const struct call_write *plan)
{
    struct call_write write = *plan;
    const char *part = !strcmp(write.subresource, "scale") ? "" : write.subresource;
    int rc = meta_prepare_update(call, object, part);
    if (!rc) {
        /* As on create, a client owns what it sent, and not what the cluster adds to it. */
        defaults_apply(call->kind, object);
        rc = meta_track(call, object, write.subresource) ?: admit(call, object, part, call->admission.action);
    }
    if (!rc) {
        meta_update_generation(call->kind, part, object, call->live);
        rc = check_valid(call, object, part) ?: unreachable_guard_update(call, object);
    }
    if (!rc)
        rc = admission_run(call, ADMISSION_VALIDATE, object);
    if (rc) {
        json_decref(write.reply);
        return rc;
    }
    if (!*part)
        call_warn_of(call, object);
    write.object = object;
    write.remove = deletion_due(call->kind, object);
    /* Subresources leave a locked object in its stored version. */
    bool rewrites =
        call->request->lock || (call->live_outdated && !(*write.subresource && call_is_locked(call)));
    if (!write.remove && !rewrites && meta_same(object, call->live) && !may_be_older(call))
        return answer_unchanged(call, &write);
    return call_commit(call, &write);
}

int call_check_version(struct api_call *call, const json_t *object, bool *strict)
{
    uint64_t wanted = 0;
    *strict = false;
    const char *text = json_str_or_empty(object, "metadata", "resourceVersion");
    if (!*text)
        return 0;
    if (!rv_parse(text, &wanted))
        return call_invalid_field(call, call->request->name, "FieldValueInvalid", "metadata.resourceVersion",
                                  "Invalid value: \"%.64s\": must be an unsigned integer", text);
    if (!wanted)
        return 0;
    *strict = true;
    return wanted == call->live_state.rv ? 0 : call_conflict(call, call->request->name, NULL);
}

/* Unlike other findings, this one names the resource, not the kind. */
static int refuse_blind(struct api_call *call)
{
    struct field_errors errors = {0};
    field_errors_add(&errors, "FieldValueInvalid", "metadata.resourceVersion",
                     "Invalid value: 0: must be specified for an update");
    int rc = call_invalid_other(call, &errors, call->kind->group, call->kind->plural, call->request->name);
    field_errors_free(&errors);
    return rc;
}

/* The node's own components change what they have read, and bring nothing back. */
static bool may_be_missing(const struct api_call *call)
{
    return call_form(call)->update_creates && !*call->request->subresource && !call->request->in_process;
}

/* A version that the client names is no precondition here; only a uid is. */
static int create_missing(struct api_call *call, json_t *object)
{
    struct call_write write = {.verb = "create", .subresource = "", .object = object, .status = 201};
    err_clear(&call->err);
    json_object_del(json_object_get(object, "metadata"), "resourceVersion");
    return call_may_create(call) ?: call_create_from(call, object, &write);
}

int verbs_update(struct api_call *call)
{
    json_auto_t *object = NULL;
    int rc = call_decode_object(call, &object);
    if (!rc)
        rc = call_check_identity(call, object, false);
    if (!rc)
        rc = call_live(call);
    const char *uid = json_str_or_empty(object, "metadata", "uid");
    if (rc == ERR_NOT_FOUND && may_be_missing(call))
        return *uid ? call_other_uid(call, uid, "") : create_missing(call, object);
    struct call_write write = {.verb = "update", .subresource = call->request->subresource, .status = 200};
    if (!rc)
        rc = call_check_version(call, object, &write.strict);
    if (!rc && call->kind->conditional && !write.strict)
        rc = refuse_blind(call);
    return rc ? rc : call_update_to(call, object, &write);
}
