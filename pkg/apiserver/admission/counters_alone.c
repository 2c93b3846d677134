/*
 * Uniqueness constraints: values that no two objects of a kind may share (kind_rules.has_alone and
 * .exclusive), as claims of 1 with the limit 1; see counters.h.
 */
#include "admission/counters.h"

#include "admission/allocate.h"
#include "base/mem.h"
#include "client/kube.h"
#include "context/call.h"
#include "context/object_bytes.h"
#include "helpers/csi.h"
#include "state/counter.h"

#include <stdio.h>
#include <string.h>

/* The contents count, since an object's terms may lack the room for all.
 */
static int check_free(struct api_call *call, const json_t *object, json_t *things)
{
    const struct state_store_ops *ops = ledger_store_ops(call->server->ledger);
    struct state_iter *iter = ops->iter_index(call_snapshot(call), COUNTER_TERM, call->kind->plural);
    struct state_object state;
    int rc = 0;
    while (!rc && ops->iter_next(iter, &state)) {
        json_auto_t *other = object_parse(call->server, &state, NULL);
        json_auto_t *taken = kind_rules(call->kind)->has_alone(other);
        const char *name;
        json_t *value;
        json_object_foreach(things, name, value)
        {
            if (json_object_get(taken, name) && strcmp(state.uid, kube_uid(object)) != 0)
                rc = err_set(&call->err, ERR_CONFLICT,
                             "Operation cannot be fulfilled on %s \"%s\": another object already has %s",
                             call->kind->plural, kube_name(object), name);
        }
    }
    ops->iter_end(iter);
    return rc;
}

int counters_claim_alone(struct api_call *call, const json_t *object, struct kind_terms *terms,
                         struct counter_texts *texts)
{
    json_auto_t *things = kind_rules(call->kind)->has_alone(object);
    json_auto_t *before = kind_rules(call->kind)->has_alone(call->live);
    bool fresh = !json_equal(things, before);
    if (!json_object_size(things))
        return 0;
    const char *name;
    json_t *value;
    kind_terms_add(terms, COUNTER_TERM, call->kind->plural);
    json_object_foreach(things, name, value)
    {
        struct counter_claim claim = {.amount = 1, .limit = fresh ? 1 : COUNTER_NO_LIMIT};
        mem_auto char *digest = csi_digest("", name); /* names may be longer than terms */
        snprintf(claim.counter, sizeof(claim.counter), "%s", call->kind->plural);
        snprintf(claim.name, sizeof(claim.name), "%.32s", digest);
        if (terms->count < TX_INDEX_TERMS_MAX && counter_claim_write(texts->values[terms->count], &claim))
            kind_terms_add(terms, COUNTER_AMOUNT_TERM, texts->values[terms->count]);
    }
    return fresh ? check_free(call, object, things) : 0;
}

static bool is_reserved(const struct api_call *call, const struct tx_index_term *term)
{
    for (const struct api_reserved *r = call->reserved; r; r = r->next)
        if (!strcmp(r->term, term->name) && !strcmp(r->value, term->value))
            return true;
    return false;
}

/* Each value is a counter of its own, so that the chain need not look at all objects of the kind. */
void counters_claim_exclusive(struct api_call *call, bool replayed, struct kind_terms *terms,
                              struct counter_texts *texts)
{
    const char *const *exclusive = kind_rules(call->kind)->exclusive;
    for (size_t i = 0, count = terms->count; exclusive && i < count && terms->count + 2 <= TX_INDEX_TERMS_MAX;
         i++) {
        const struct tx_index_term *term = &terms->items[i];
        struct counter_claim claim = {.amount = 1,
                                      .limit = !replayed && is_reserved(call, term) ? 1 : COUNTER_NO_LIMIT};
        char *counter = texts->values[terms->count], *amount = texts->values[terms->count + 1];
        snprintf(claim.counter, sizeof(claim.counter), "%s:%s", term->name, term->value);
        snprintf(claim.name, sizeof(claim.name), "%s", term->name);
        if (!schema_has_text(exclusive, term->name) || !counter_claim_write(amount, &claim))
            continue;
        memcpy(counter, claim.counter, sizeof(claim.counter));
        kind_terms_add(terms, COUNTER_TERM, counter);
        kind_terms_add(terms, COUNTER_AMOUNT_TERM, amount);
    }
}
