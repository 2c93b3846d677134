/* See counters.h. */
#include "admission/counters.h"

#include "context/call.h"
#include "context/object_bytes.h"
#include "context/profile.h"
#include "kind/claim.h"
#include "object/quantity.h"
#include "object/registry.h"
#include "state/counter.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* How a counter stands for one who wants to take of it. */
struct account {
    const struct kind_take *take;
    struct resource_key taker;
    struct counter_claim claim;
    const char *uid;            /* the counter, in the call's snapshot */
    int64_t offered;            /* negative: it is not counted */
    int64_t claimed, unclaimed; /* what others take */
};

static void takes_of(struct kind_takes *out, const struct api_call *call, const json_t *object)
{
    const struct kind_rules *rules = kind_rules(call->kind);
    out->count = 0;
    if (object && rules->takes && !api_profile()->standalone)
        rules->takes(out, object);
}

static int64_t amount_of(const struct api_call *call, const json_t *object, const struct kind_take *like)
{
    struct kind_takes takes;
    takes_of(&takes, call, object);
    const struct kind_take *take = kind_takes_find(&takes, like);
    return take ? take->amount : 0;
}

/* What is not there, or can't be read, counts nothing. */
static int account_open(struct api_call *call, struct account *a, const json_t *object,
                        const struct kind_take *take)
{
    const struct schema_kind *kind = registry_by_resource("", "v1", take->resource);
    const char *namespace = json_str_or_empty(object, "metadata", "namespace");
    struct state_object state;
    *a = (struct account){
        .take = take,
        .taker = {call->kind->group, call->kind->plural, namespace,
                  json_str_or_empty(object, "metadata", "name")},
        .claim = {.amount = take->amount, .limit = COUNTER_NO_LIMIT},
        .offered = -1,
    };
    int rc = call_find(call, kind, kind->namespaced ? namespace : "", take->object, &state);
    if (rc)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    json_auto_t *owner = object_parse(call->server, &state, NULL);
    a->offered = kind_rules(kind)->offers(owner, take->name);
    a->uid = state.uid;
    snprintf(a->claim.counter, sizeof(a->claim.counter), "%s", state.uid);
    snprintf(a->claim.name, sizeof(a->claim.name), "%s", take->name);
    return 0;
}

static void account_add(struct api_call *call, struct account *a, const struct state_object *other)
{
    int64_t claimed = 0;
    counter_add_object(&claimed, &a->claim, other);
    a->claimed = quantity_sum(a->claimed, claimed);
    if (claimed || !memmem(other->content, other->content_len, a->take->mention, strlen(a->take->mention)))
        return;
    json_auto_t *object = object_parse(call->server, other, NULL);
    a->unclaimed = quantity_sum(a->unclaimed, amount_of(call, object, a->take));
}

/* Counts what the others take, and tells whether enough is left. */
static bool account_suffices(struct api_call *call, struct account *a)
{
    const struct state_store_ops *ops = ledger_store_ops(call->server->ledger);
    struct state_snapshot *snapshot = call_snapshot(call);
    struct state_object other;
    buf_auto struct buf prefix = BUF_INIT;
    key_encode(&prefix, &(struct resource_key){a->taker.group, a->taker.resource, a->taker.namespace, ""});
    struct state_iter *iter = a->take->term ? ops->iter_index(snapshot, a->take->term, a->take->object)
                                            : ops->iter_begin(snapshot, prefix.data, prefix.len, NULL, 0);
    while (ops->iter_next(iter, &other))
        if (key_compare(&other.key, &a->taker) != 0)
            account_add(call, a, &other);
    ops->iter_end(iter);
    return quantity_sum(a->claimed, a->unclaimed) <= a->offered - a->take->amount;
}

static int refuse(struct api_call *call, const struct account *a)
{
    return err_set(&call->err, ERR_CONFLICT,
                   "Operation cannot be fulfilled on %s \"%s\": %s of %s \"%s\": requested: %" PRId64
                   ", used: %" PRId64 ", capacity: %" PRId64,
                   a->taker.resource, a->taker.name, a->take->name, a->take->resource, a->take->object,
                   a->take->amount, quantity_sum(a->claimed, a->unclaimed), a->offered);
}

static void terms_add(struct kind_terms *terms, struct counter_texts *texts, const struct account *a)
{
    bool named = false;
    for (size_t i = 0; i < terms->count; i++)
        named |= !strcmp(terms->items[i].name, COUNTER_TERM) && !strcmp(terms->items[i].value, a->uid);
    if (terms->count + !named >= TX_INDEX_TERMS_MAX ||
        !counter_claim_write(texts->values[terms->count], &a->claim))
        return;
    kind_terms_add(terms, COUNTER_AMOUNT_TERM, texts->values[terms->count]);
    if (!named)
        kind_terms_add(terms, COUNTER_TERM, a->uid);
}

int counters_claim(struct api_call *call, const json_t *object, bool replayed, struct kind_terms *terms,
                   struct counter_texts *texts)
{
    struct kind_takes takes;
    takes_of(&takes, call, object);
    for (size_t i = 0; i < takes.count; i++) {
        struct account a;
        int rc = account_open(call, &a, object, &takes.items[i]);
        if (rc)
            return rc;
        if (a.offered < 0)
            continue;
        if (!replayed && a.take->amount > amount_of(call, call->live, a.take)) {
            if (!account_suffices(call, &a))
                return refuse(call, &a);
            a.claim.limit = a.offered - a.unclaimed;
        }
        terms_add(terms, texts, &a);
    }
    return kind_rules(call->kind)->has_alone ? counters_claim_alone(call, object, terms, texts) : 0;
}

const char *counters_lacking(struct api_call *call, const json_t *object, const char *resource)
{
    struct kind_takes takes;
    takes_of(&takes, call, object);
    for (size_t i = 0; i < takes.count; i++) {
        struct account a;
        if (!strcmp(takes.items[i].resource, resource) &&
            account_open(call, &a, object, &takes.items[i]) == 0 && a.offered >= 0 &&
            !account_suffices(call, &a))
            return takes.items[i].name;
    }
    return NULL;
}
