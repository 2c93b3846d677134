/*
 * Delete of a collection, in rounds: each round is one transaction that deletes or marks as many objects as
 * fit, and the request is handled again until there is nothing left to do, or its limit is reached.
 */
#include "request/verbs.h"

#include "admission/admission.h"
#include "context/custom.h"
#include "context/external_call.h"
#include "context/renewed.h"
#include "helpers/namespace_deletion.h"
#include "object/custom/crd.h"
#include "object/registry.h"
#include "object/selector/selector.h"

#define ROUND_MAX 128              /* outputs of one transaction; below TX_OUTPUTS_MAX */
#define ROUND_BYTES_MAX (4u << 20) /* of their contents; below TX_BYTES_MAX with one more of any size */

struct round {
    struct selector *labels, *fields;
    json_t *selected; /* the uids that fields selects; NULL: stored objects tell that */
    struct delete_options options;
    struct call_write write;
    struct tx *tx;
    size_t count, bytes;
    bool waits; /* webhooks are asked about all of its objects at once */
};

static int parse_selectors(struct api_call *call, struct round *round)
{
    const struct api_request *request = call->request;
    int rc = selector_parse_labels(&round->labels, request->label_selector ? request->label_selector : "",
                                   &call->err);
    if (!rc)
        rc = selector_parse_fields(&round->fields, request->field_selector ? request->field_selector : "",
                                   call_form(call), &call->err);
    return rc;
}

static bool is_terminating(struct api_call *call, const char *group, const char *resource, const char *name)
{
    struct state_object state;
    if (call_find(call, registry_by_resource(group, "v1", resource), "", name, &state))
        return false;
    json_auto_t *object = object_parse(call->server, &state, NULL);
    return json_at(object, "metadata", "deletionTimestamp") != NULL;
}

/* In each round, and in the snapshot that its objects are from. See helpers/namespace_deletion.h. */
static int check_clearing(struct api_call *call)
{
    const struct crd_version *custom = call->kind->custom;
    if (!call->request->in_process || strcmp(call->manager, CLEARING_MANAGER) != 0)
        return 0;
    bool goes =
        (*call->request->namespace && is_terminating(call, "", "namespaces", call->request->namespace)) ||
        (custom && is_terminating(call, CRD_GROUP, CRD_RESOURCE, custom->crd->name));
    err_clear(&call->err);
    return goes ? 0
                : err_set(&call->err, ERR_CONFLICT,
                          "neither their namespace nor their definition is being deleted");
}

/* Selectable fields of custom objects are those of the request's version. */
static int select_shown(struct api_call *call, struct round *round)
{
    json_auto_t *objects = NULL;
    int rc = call_find_all(call, call->kind, &objects);
    if (!rc)
        rc = custom_convert_all(call, call->kind->custom, objects);
    round->selected = json_object();
    for (size_t i = 0; !rc && i < json_array_size(objects); i++) {
        const json_t *object = json_array_get(objects, i);
        if (selector_matches_fields(round->fields, object))
            json_object_set_new(round->selected, json_str_or_empty(object, "metadata", "uid"), json_true());
    }
    return rc;
}

static bool matches(const struct round *round, const json_t *object)
{
    if (!selector_matches_labels(round->labels, json_at(object, "metadata", "labels")))
        return false;
    if (round->selected)
        return json_object_get(round->selected, json_str_or_empty(object, "metadata", "uid"));
    return selector_matches_fields(round->fields, object);
}

/* Adds what deleting the object comes to, if anything. */
static int add_one(struct api_call *call, struct round *round, const struct state_object *state)
{
    call->live_state = *state;
    json_decref(call->live);
    call->live = object_parse_shown(call->server, state);
    call->has_live = true;
    renewed_live(call);
    if (!matches(round, call->live))
        return 0;
    enum deletion outcome;
    json_auto_t *object = NULL;
    int rc = delete_decide(call, &round->options, &outcome, &object);
    if (rc || outcome == DELETION_NOTHING)
        return rc;
    rc = admission_of_deletion(call, round->options.body);
    if (rc == ERR_WAITS) {
        round->waits = true;
        round->count++;
        round->bytes += state->content_len;
        return 0;
    }
    if (rc || call->dry_run) /* which has one round, and so must not fill it */
        return rc;
    round->write.remove = outcome == DELETION_NOW;
    round->write.object = outcome == DELETION_MARK ? object : NULL;
    if (!round->tx)
        round->tx = commit_begin(call, &round->write);
    rc = commit_add(call, &round->write, round->tx);
    round->count += !rc;
    round->bytes += round->write.object ? call->text.len : 0;
    return rc;
}

static bool has_room(const struct api_request *request, const struct round *round)
{
    return round->count < ROUND_MAX && round->bytes < ROUND_BYTES_MAX &&
           (request->limit <= 0 || request->deleted + (int64_t)round->count < request->limit);
}

static int collect(struct api_call *call, struct round *round)
{
    const struct state_store_ops *ops = ledger_store_ops(call->server->ledger);
    const char *namespace = call->request->namespace;
    struct resource_key prefix = {call->kind->group, call->kind->plural, *namespace ? namespace : NULL, ""};
    buf_auto struct buf bytes = BUF_INIT;
    key_encode(&bytes, &prefix);
    struct state_iter *iter = ops->iter_begin(call_snapshot(call), bytes.data, bytes.len, NULL, 0);
    struct state_object state;
    int rc = 0;
    while (!rc && has_room(call->request, round) && ops->iter_next(iter, &state)) {
        rc = call_check_left(call);
        if (!rc)
            rc = add_one(call, round, &state);
    }
    ops->iter_end(iter);
    return !rc && round->waits ? ERR_WAITS : rc;
}

static int finish(struct api_call *call, struct round *round)
{
    if (!round->count) {
        tx_free(round->tx);
        struct buf text = BUF_INIT;
        api_status_text(&text, 200, NULL, NULL);
        call_reply_text(call, 200, &text);
        return 0;
    }
    call->more = true;
    call->deleting = round->count;
    return commit_end(call, round->tx);
}

int verbs_delete_collection(struct api_call *call)
{
    struct round round = {.write = {.verb = "deletecollection", .subresource = "", .status = 200}};
    int rc = delete_options_read(call, &round.options);
    json_t *body = round.options.body;
    if (!rc && *(call->request->continue_token ?: ""))
        rc = err_set(&call->err, ERR_BAD_REQUEST,
                     "continue is not supported when a collection is deleted: repeat the request without it");
    if (!rc)
        rc = check_clearing(call) ?: parse_selectors(call, &round);
    if (!rc && custom_selects_shown(call))
        rc = select_shown(call, &round);
    if (!rc)
        rc = collect(call, &round);
    json_decref(round.selected);
    selector_free(round.labels);
    selector_free(round.fields);
    if (rc)
        tx_free(round.tx);
    else
        rc = finish(call, &round);
    json_decref(body);
    return rc;
}
