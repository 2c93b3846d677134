/* Reading: get, list, watch. A get copies the stored text and parses nothing. */
#include "request/verbs.h"

#include "base/mem.h"
#include "context/custom.h"
#include "context/renewed.h"
#include "context/rv.h"
#include "object/quote.h"
#include "watch/list_past.h"

int api_read_object(struct api_server *server, const struct schema_kind *kind, const char *namespace,
                    const char *name, struct buf *out, struct err *err)
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    struct resource_key key = {kind->group, kind->plural, kind->namespaced ? namespace : "", name};
    struct state_object state;
    int rc = ops->get(snapshot, &key, &state, err);
    if (!rc)
        rc = object_open(server, &state, out, err);
    ops->snapshot_end(snapshot);
    if (rc == ERR_NOT_FOUND) {
        char resource[256];
        kind_group_resource(resource, sizeof(resource), kind);
        mem_auto char *shown = quote_text(name);
        err_set(err, ERR_NOT_FOUND, "%s %s not found", resource, shown);
    }
    return rc;
}

size_t api_object_size(struct api_server *server, const struct schema_kind *kind, const char *namespace,
                       const char *name)
{
    kind = schema_stored(kind);
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    struct resource_key key = {kind->group, kind->plural, kind->namespaced ? namespace : "", name};
    struct state_object state;
    size_t size = ops->get(snapshot, &key, &state, NULL) ? 0 : state.content_len;
    ops->snapshot_end(snapshot);
    return size;
}

/* A read that must not be older than what this node does not have yet. */
static int check_version(struct api_call *call)
{
    const char *version = call->request->resource_version;
    uint64_t wanted = 0;
    if (!version || !*version || (rv_parse(version, &wanted) && !wanted))
        return 0;
    wanted = renewed_gap(call->server, call->kind, wanted).head;
    uint64_t head = ledger_store_ops(call->server->ledger)->snapshot_rv(call_snapshot(call));
    if (wanted != head && ledger_position(call->server->ledger, wanted) == LEDGER_POSITION_ABANDONED)
        return err_set(&call->err, ERR_EXPIRED, "The resourceVersion for the provided read is too old.");
    if (wanted <= head)
        return 0;
    return call_version_ahead(call, wanted, head);
}

static void answer_stored(struct api_call *call, struct buf *text)
{
    if (renewed_kind(call->kind))
        renewed_show_text(call->server, call->kind, text);
    if (custom_is_shown(call) && !custom_show(call->kind->custom, text))
        custom_answer(call, text);
    else
        call_reply_text(call, 200, text);
}

/* Answers with what was seen of the object before a switch of chains, as long as there is nothing newer. */
static bool answer_told(struct api_call *call, int *rc)
{
    uint64_t rv;
    struct list_past past;
    buf_auto struct buf prefix = BUF_INIT;
    const struct api_request *request = call->request;
    struct resource_key key = {call->kind->group, call->kind->plural,
                               call->kind->namespaced ? request->namespace : "", request->name};
    key_encode(&prefix, &key);
    struct list_past_entry *found = NULL;
    *rc = call_told(call, &key, &past, &rv);
    for (size_t i = 0; i < past.count; i++)
        if (past.entries[i].key.len == prefix.len)
            found = &past.entries[i];
    if (found && found->present)
        answer_stored(call, &found->text);
    else if (found)
        *rc = call_not_found(call, call->kind, request->name);
    bool told = found != NULL;
    list_past_free(&past);
    return told;
}

int verbs_get(struct api_call *call)
{
    struct state_object state;
    int rc = renewed_check_read(call);
    if (!rc)
        rc = check_version(call);
    if (!rc && answer_told(call, &rc))
        return rc;
    if (!rc)
        rc = call_find(call, call->kind, call->request->namespace, call->request->name, &state);
    if (rc == ERR_NOT_FOUND)
        return call_not_found(call, call->kind, call->request->name);
    buf_auto struct buf text = BUF_INIT;
    if (!rc)
        rc = object_open(call->server, &state, &text, &call->err);
    if (rc)
        return rc;
    struct buf out = text;
    text = (struct buf)BUF_INIT;
    answer_stored(call, &out);
    return 0;
}

int verbs_list(struct api_call *call)
{
    if (custom_is_shown(call) && call->kind->custom->crd->webhook)
        return custom_list(call);
    struct api_list *list = NULL;
    int rc = renewed_check_read(call);
    if (!rc)
        rc = list_open(call, &list);
    if (rc)
        return rc;
    call_reply_stream(call, list, NULL);
    return 0;
}

int verbs_watch(struct api_call *call)
{
    struct api_watch *watch = NULL;
    int rc = renewed_check_read(call);
    if (!rc)
        rc = dispatcher_watch(call, &watch);
    if (rc)
        return rc;
    call_reply_stream(call, NULL, watch);
    return 0;
}
