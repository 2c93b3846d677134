/*
 * Admission of CustomResourceDefinitions: their names are accepted when they are written, and a terminating
 * one allows no new objects.
 */
#include "admission/admission.h"

#include "context/custom_kinds.h"
#include "object/custom/crd.h"
#include "object/custom/crd_status.h"
#include "object/encoding/arrange.h"

/* Whether an earlier definition has left objects behind, and none of them has this one's scope. */
static bool meets_other_scope(struct api_call *call, const json_t *spec, bool namespaced)
{
    const struct state_store_ops *ops = ledger_store_ops(call->server->ledger);
    buf_auto struct buf prefix = BUF_INIT;
    struct resource_key all = {json_str_or_empty(spec, "group"), json_str_or_empty(spec, "names", "plural"),
                               NULL, ""};
    struct state_object state;
    bool any = false, fits = false;
    key_encode(&prefix, &all);
    struct state_iter *iter = ops->iter_begin(call_snapshot(call), prefix.data, prefix.len, NULL, 0);
    for (; !fits && ops->iter_next(iter, &state); any = true)
        fits = (*state.key.namespace != '\0') == namespaced;
    ops->iter_end(iter);
    return any && !fits;
}

int admission_definition_scope(struct api_call *call, json_t *definition)
{
    const char *scope = json_str_or_empty(definition, "spec", "scope"), *name = admission_name(definition);
    struct state_object taken;
    if (!call_find(call, call->kind, "", name, &taken) ||
        !meets_other_scope(call, json_at(definition, "spec"), !strcmp(scope, "Namespaced")))
        return 0;
    return call_invalid_field(call, name, "FieldValueInvalid", "spec.scope",
                              "Invalid value: \"%s\": objects of the other scope are still stored; to remove "
                              "them, create the definition with that scope and then delete it",
                              scope);
}

int admission_definition(struct api_call *call, json_t *definition)
{
    custom_kinds_await(call->server, NULL, NULL); /* with the names of one that was written just before */
    kind_set_auto const struct kind_set *kinds = kinds_now(call->server->kinds);
    crd_status_update(definition, kinds, call->now_us);
    arrange_members(schema_field_by_name(call->kind->message, "status")->message,
                    json_object_get(definition, "status"));
    return 0;
}

int admission_custom(struct api_call *call, json_t *object)
{
    const struct crd_version *custom = call->kind->custom;
    if (custom && call->kind->hidden)
        return err_set(&call->err, ERR_UNAVAILABLE, "%s is not served in version %s", custom->crd->name,
                       call->kind->version);
    if (custom && atomic_load(&custom->crd->terminating))
        return call_forbidden(call, admission_name(object),
                              "create not allowed while custom resource definition is terminating");
    return 0;
}
