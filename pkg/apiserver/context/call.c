/* The request context (call.h): reads, errors and responses. */
#include "context/call.h"

#include "base/clock.h"
#include "base/mem.h"
#include "cel/time_slice.h"
#include "client/kube.h"
#include "context/custom.h"
#include "context/external_call.h"
#include "context/guards.h"
#include "context/renewed.h"
#include "object/condition.h"
#include "object/quote.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

struct state_snapshot *call_snapshot(struct api_call *call)
{
    if (!call->snapshot) {
        struct ledger *ledger = call->server->ledger;
        ledger_await_switch(ledger);
        call->snapshot = ledger_store_ops(ledger)->snapshot_begin(ledger_store(ledger));
        call->unguarded = false;
    }
    return call->snapshot;
}

void call_snapshot_end(struct api_call *call)
{
    if (call->snapshot)
        ledger_store_ops(call->server->ledger)->snapshot_end(call->snapshot);
    call->snapshot = NULL;
    call->parent = NULL;
}

int call_find(struct api_call *call, const struct schema_kind *kind, const char *namespace, const char *name,
              struct state_object *out)
{
    struct resource_key key = {kind->group, kind->plural, kind->namespaced ? namespace : "", name};
    int rc = ledger_store_ops(call->server->ledger)->get(call_snapshot(call), &key, out, &call->err);
    guards_note(call, &key);
    return rc;
}

int call_find_all(struct api_call *call, const struct schema_kind *kind, json_t **out)
{
    return call_find_all_in(call, kind, call->request->namespace, out);
}

int call_find_all_in(struct api_call *call, const struct schema_kind *kind, const char *namespace,
                     json_t **out)
{
    const struct state_store_ops *ops = ledger_store_ops(call->server->ledger);
    struct resource_key prefix = {kind->group, kind->plural, kind->namespaced ? namespace : NULL, ""};
    buf_auto struct buf bytes = BUF_INIT;
    key_encode(&bytes, &prefix);
    struct state_iter *iter = ops->iter_begin(call_snapshot(call), bytes.data, bytes.len, NULL, 0);
    struct state_object state;
    int rc = 0;
    guards_note(call, &prefix);
    while (!rc && ops->iter_next(iter, &state)) {
        json_t *object = object_parse(call->server, &state, &call->err);
        if (!object) {
            rc = call->err.code;
            continue;
        }
        if (!*out)
            *out = json_array();
        json_array_append_new(*out, object);
    }
    ops->iter_end(iter);
    return rc;
}

int call_find_parent(struct api_call *call)
{
    struct resource_key key = {"", "namespaces", "", call->request->namespace};
    if (call->parent)
        return 0;
    int rc = ledger_store_ops(call->server->ledger)
                 ->get(call_snapshot(call), &key, &call->parent_state, &call->err);
    guards_note(call, &key);
    call->parent = rc ? NULL : &call->parent_state;
    return rc;
}

int call_live(struct api_call *call)
{
    const struct api_request *request = call->request;
    int rc = call_find(call, call->kind, request->namespace, request->name, &call->live_state);
    if (rc == ERR_NOT_FOUND)
        return call_not_found(call, call->kind, request->name);
    if (rc)
        return rc;
    call->live = object_parse(call->server, &call->live_state, &call->err);
    call->has_live = call->live != NULL;
    if (!call->live)
        return call->err.code;
    renewed_live(call);
    return call->kind->custom ? custom_convert_live(call) : 0;
}

int call_check_left(struct api_call *call)
{
    const atomic_bool *left = call->request->left;
    if (cel_time_slice_spent()) /* the edge wants no answer to this try, and makes another on a thread that
                               has time */
        return err_set(&call->err, ERR_UNAVAILABLE, "its CEL rules are too expensive for this thread");
    if (call->request->until_us && clock_mono_us() >= call->request->until_us)
        return err_set(&call->err, ERR_TIMEOUT,
                       "Timeout: request did not complete within the allotted timeout");
    if (!left || !atomic_load(left))
        return call->guards.displaced.len ? call_merging(call) : 0;
    return err_set(&call->err, ERR_UNAVAILABLE,
                   "the request was cancelled: its client has disconnected, or the server is shutting down");
}

int call_live_to_delete(struct api_call *call)
{
    int rc = call_live(call);
    if (rc != ERR_CORRUPT)
        return rc;
    call->err = (struct err){0};
    call->live = object_parse_shown(call->server, &call->live_state);
    call->has_live = true;
    return 0;
}

void kind_group_resource(char *out, size_t size, const struct schema_kind *kind)
{
    snprintf(out, size, *kind->group ? "%s.%s" : "%s", kind->plural, kind->group);
}

int call_not_found(struct api_call *call, const struct schema_kind *kind, const char *name)
{
    char resource[256];
    if (kind == call->kind)
        kind = call_form(call);
    kind_group_resource(resource, sizeof(resource), kind);
    call_about(call, kind->group, kind->plural, name);
    mem_auto char *shown = quote_text(name);
    return err_set(&call->err, ERR_NOT_FOUND, "%s %s not found", resource, shown);
}

int call_exists(struct api_call *call, const char *name)
{
    char resource[256];
    kind_group_resource(resource, sizeof(resource), call_form(call));
    mem_auto char *shown = quote_text(name);
    return err_set(&call->err, ERR_EXISTS, "%s %s already exists", resource, shown);
}

int call_conflict(struct api_call *call, const char *name, const char *why)
{
    char resource[256];
    kind_group_resource(resource, sizeof(resource), call_form(call));
    mem_auto char *shown = quote_text(name);
    return err_set(
        &call->err, ERR_CONFLICT, "Operation cannot be fulfilled on %s %s: %s", resource, shown,
        why ? why
            : "the object has been modified; please apply your changes to the latest version and try "
              "again");
}

int call_forbidden(struct api_call *call, const char *name, const char *format, ...)
{
    char resource[256];
    kind_group_resource(resource, sizeof(resource), call_form(call));
    char why[ERR_MESSAGE_MAX];
    va_list args;
    va_start(args, format);
    vsnprintf(why, sizeof(why), format, args);
    va_end(args);
    if (!name || !*name)
        return err_set(&call->err, ERR_FORBIDDEN, "%s is forbidden: %s", resource, why);
    call_about(call, call_form(call)->group, call_form(call)->plural, name);
    mem_auto char *shown = quote_text(name);
    return err_set(&call->err, ERR_FORBIDDEN, "%s %s is forbidden: %s", resource, shown, why);
}

void call_add_cause(struct api_call *call, const char *reason, const char *message, const char *field)
{
    if (!call->causes)
        call->causes = json_array();
    json_t *cause = json_object();
    if (*reason)
        json_set_str(cause, "reason", reason);
    json_set_str(cause, "message", message);
    if (field && *field)
        json_set_str(cause, "field", field);
    json_array_append_new(call->causes, cause);
}

void call_about(struct api_call *call, const char *group, const char *kind, const char *name)
{
    call->subject.group = group;
    call->subject.kind = kind;
    free(call->subject.name);
    call->subject.name = mem_strdup(name);
}

int call_invalid_other(struct api_call *call, const struct field_errors *errors, const char *group,
                       const char *kind, const char *name)
{
    for (size_t i = 0; i < errors->count; i++)
        call_add_cause(call, errors->items[i].reason, errors->items[i].message, errors->items[i].field);
    call_about(call, group, kind, name);
    free(call->message);
    call->message = field_errors_message(errors, group, kind, name);
    return err_set(&call->err, ERR_INVALID, "%s", call->message);
}

int call_invalid(struct api_call *call, const struct field_errors *errors, const struct schema_kind *kind,
                 const char *name)
{
    return call_invalid_other(call, errors, kind->group, kind->kind, name);
}

int call_invalid_field(struct api_call *call, const char *name, const char *reason, const char *field,
                       const char *format, ...)
{
    char text[ERR_MESSAGE_MAX];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    struct field_errors errors = {0};
    field_errors_add(&errors, reason, field, "%s", text);
    int rc = call_invalid(call, &errors, call->kind, name);
    field_errors_free(&errors);
    return rc;
}

int call_refuse(struct api_call *call, json_t *status)
{
    json_decref(call->refusal);
    call->refusal = json_incref(status);
    return err_set(&call->err, ERR_FORBIDDEN, "%s", json_str_or_empty(status, "message"));
}

int call_version_ahead(struct api_call *call, uint64_t wanted, uint64_t head)
{
    call->version_ahead = wanted;
    call->retry_after_s = 1;
    call_add_cause(call, "ResourceVersionTooLarge", "Too large resource version", "");
    return err_set(&call->err, ERR_TIMEOUT, "Timeout: Too large resource version: %llu, current: %llu",
                   (unsigned long long)wanted, (unsigned long long)head);
}

int call_merging(struct api_call *call)
{
    call->retry_after_s = 1;
    return err_set(&call->err, ERR_TOO_MANY, CALL_MERGING_TEXT);
}

json_t *call_success(int code)
{
    return json_pack("{s:s, s:s, s:{}, s:s, s:i}", "kind", "Status", "apiVersion", "v1", "metadata", "status",
                     "Success", "code", code);
}

json_t *call_pod_condition(const struct api_call *call, json_t *pod, const char *type)
{
    json_t *condition = condition_update(json_object_ensure(pod, "status"),
                                         &(struct condition){type, true, NULL, NULL}, call->now_us);
    json_object_set_new(condition, "lastProbeTime", json_null());
    condition_date(condition, NULL, call->now_us);
    return condition;
}

void call_warn(struct api_call *call, const char *format, ...)
{
    char *text = NULL;
    va_list args;
    va_start(args, format);
    int len = vasprintf(&text, format, args);
    va_end(args);
    if (len < 0)
        return;
    if (!call->warnings)
        call->warnings = json_array();
    json_note(call->warnings, text, (size_t)len);
    free(text);
}

void call_annotate(struct api_call *call, const char *key, const char *value)
{
    if (call->request->annotations)
        json_set_str(call->request->annotations, key, value);
}

void call_warn_of(struct api_call *call, const json_t *object)
{
    json_t *all = call->warnings ? call->warnings : json_array();
    warnings_collect(call->kind, object, call->live, all);
    call->warnings = json_array_size(all) > 0 ? all : NULL; /* most objects give no cause */
    if (!call->warnings)
        json_decref(all);
}

void call_clear(struct api_call *call)
{
    call_snapshot_end(call);
    if (call->reserved)
        call->release(call->server, call->reserved);
    json_decref(call->warnings);
    json_decref(call->causes);
    json_decref(call->refusal);
    json_decref(call->parent_object);
    json_decref(call->patch_faults);
    json_decref(call->limit_ranges);
    json_decref(call->quota.names);
    json_decref(call->quota.object);
    json_decref(call->live);
    json_decref(call->reply);
    free(call->subject.name);
    free(call->message);
    free(call->continue_token);
    buf_free(&call->text);
    buf_free(&call->guards.displaced);
    free(call->name);
}

void call_free(struct api_call *call)
{
    call_clear(call);
    free(call);
}

/* Ends the call: whatever it held is given back before the answer leaves, since done may begin the next. */
static void call_answer(struct api_call *call, struct api_response *response)
{
    api_done_fn done = call->done;
    void *arg = call->arg;
    response->warnings = call->warnings;
    response->has_tx = call->has_tx;
    response->wait_final = call->wait_final;
    response->height = call->height;
    response->rv = call->rv;
    response->rv_offset = call->rv ? call->rv_offset : 0;
    response->as_written = call->as_written;
    response->retry_after_s = call->retry_after_s;
    memcpy(response->tx_id, call->tx_id, TX_ID_SIZE);
    call->warnings = NULL;
    if (!response->retry)
        api_request_end(call->request);
    call_free(call);
    done(arg, response);
}

void call_reply_text(struct api_call *call, int status, struct buf *text)
{
    struct api_response *response = mem_zalloc(sizeof(*response));
    response->status = status;
    response->body = *text;
    *text = (struct buf)BUF_INIT;
    call_answer(call, response);
}

void call_reply_stream(struct api_call *call, struct api_list *list, struct api_watch *watch)
{
    struct api_response *response = mem_zalloc(sizeof(*response));
    response->status = 200;
    response->list = list;
    response->watch = watch;
    call_answer(call, response);
}

void call_reply_object(struct api_call *call, int status, json_t *object)
{
    struct buf text = BUF_INIT;
    object_write(&text, object, false, NULL);
    json_decref(object);
    call_reply_text(call, status, &text);
}

void call_reply_error(struct api_call *call)
{
    if (call->refusal) {
        call_reply_object(call, (int)json_int_or(0, call->refusal, "code"), json_incref(call->refusal));
        return;
    }
    struct buf text = BUF_INIT;
    struct api_failure failure = {.err = &call->err,
                                  .group = call_form(call)->group,
                                  .kind = call_form(call)->plural,
                                  .name = call->name ? call->name : call->request->name,
                                  .causes = call->causes,
                                  .continue_token = call->continue_token,
                                  .retry_after_s = call->retry_after_s};
    if (call->subject.kind) {
        failure.group = call->subject.group;
        failure.kind = call->subject.kind;
        failure.name = call->subject.name;
    }
    if (call->err.code == ERR_INVALID)
        failure.message = call->message;
    int status = api_status_of(&text, &failure);
    call_reply_text(call, status, &text);
}

void call_reply_retry(struct api_call *call)
{
    call->request->tries += !call->more && !call->guards.displaced.len;
    if (call->more)
        api_request_advanced(call->request);
    struct api_response *response = mem_zalloc(sizeof(*response));
    response->retry = true;
    call_answer(call, response);
}

void call_vouch(struct tx *tx, const char *what)
{
    size_t count = tx->group_count;
    if (count >= TX_GROUPS_MAX)
        return;
    mem_auto char *voucher = mem_printf("system:katena:%s", what);
    mem_auto const char **groups = mem_calloc(count + 1, sizeof(*groups));
    for (size_t i = 0; i < count; i++)
        groups[i] = tx->groups[i];
    groups[count] = voucher;
    tx_set_user(tx, tx->user, groups, count + 1);
}
