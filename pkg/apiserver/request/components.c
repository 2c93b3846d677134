/*
 * ComponentStatuses, which are never stored. The components are threads of the responding node: they are
 * healthy as long as its chain is.
 */
#include "request/verbs.h"

#include "ledger/readiness.h"
#include "object/selector/selector.h"

static json_t *component(const char *name, bool healthy)
{
    return json_pack("{ss ss s{ss} s[{ss ss ss}]}", "kind", "ComponentStatus", "apiVersion", "v1", "metadata",
                     "name", name, "conditions", "type", "Healthy", "status", healthy ? "True" : "False",
                     healthy ? "message" : "error",
                     healthy ? "ok" : "this node cannot keep up with the chain");
}

static int select_components(struct api_call *call, json_t *items)
{
    static const char *const names[] = {"chain", "controller-manager", "scheduler"};
    const struct api_request *request = call->request;
    struct selector *labels = NULL, *fields = NULL;
    int rc = selector_parse_labels(&labels, request->label_selector ?: "", &call->err)
                 ?: selector_parse_fields(&fields, request->field_selector ?: "", call->kind, &call->err);
    for (size_t i = 0; !rc && i < sizeof(names) / sizeof(*names); i++) {
        json_auto_t *item = component(names[i], ledger_readiness(call->server->ledger) == LEDGER_READY);
        if ((!*request->name || !strcmp(request->name, names[i])) && selector_matches_labels(labels, NULL) &&
            selector_matches_fields(fields, item))
            json_array_append(items, item);
    }
    selector_free(labels);
    selector_free(fields);
    return rc;
}

int verbs_components(struct api_call *call)
{
    json_auto_t *items = json_array();
    int rc = select_components(call, items);
    if (rc)
        return rc;
    if (!*call->request->name)
        call_reply_object(call, 200,
                          json_pack("{ss ss s{} sO}", "kind", call->kind->list_kind, "apiVersion", "v1",
                                    "metadata", "items", items));
    else if (json_array_size(items))
        call_reply_object(call, 200, json_incref(json_array_get(items, 0)));
    else
        return call_not_found(call, call->kind, call->request->name);
    return 0;
}
