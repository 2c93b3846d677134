/*
 * ResourceQuota admission: a write is charged to the quotas in the same transaction.
 *
 * The transaction consumes the version of the quota that it was checked against. So of two writes that both
 * see the last free unit, on whichever nodes, one is stale and is retried; and the quota controller, which
 * names the version that it counted for, never misses an object.
 *
 * Concurrent writes would have to wait for each other's block. So a node remembers the usage that its pending
 * writes will leave in the quotas of a namespace, and checks the next write against that. They form a *line*:
 * each names the previous one as its input, and one block takes them all. When one is invalid, those after it
 * are stale, and the next write begins a new line from the stored state.
 */
#include "context/call.h"

#include "admission/admission.h"
#include "admission/quotas.h"
#include "base/mem.h"
#include "helpers/quota.h"
#include "kind/kind.h"
#include "lock/lock.h"
#include "object/registry.h"
#include "context/lock_terms.h"

#include <string.h>

#define LINES_MAX 64 /* more are kept only while something is on its way */

/* A quota, as the newest write of a line makes it. */
struct held {
    json_t *quota;
    uint8_t tx_id[TX_ID_SIZE];
};

struct line {
    struct line *next;
    uint64_t number;
    char *namespace;
    struct held *held;
    size_t count;
    uint8_t last[TX_ID_SIZE];
    uint64_t rv; /* where the last one is in the chain; 0: on its way */
};

struct api_quotas {
    pthread_mutex_t lock; /* the lines, with all that they have */
    struct line *lines;
    size_t count;
    uint64_t newest;
};

/* ---- lines ---- */

static void drop(struct api_quotas *quotas, struct line **at)
{
    struct line *line = *at;
    *at = line->next;
    quotas->count--;
    for (size_t i = 0; i < line->count; i++)
        json_decref(line->held[i].quota);
    free(line->held);
    free(line->namespace);
    free(line);
}

bool quotas_is_key(const struct resource_key *key)
{
    const struct schema_kind *kind = registry_by_resource(key->group, NULL, key->resource);
    return kind && kind_rules(kind)->is_charged;
}

struct api_quotas *quotas_new(void)
{
    struct api_quotas *quotas = mem_zalloc(sizeof(*quotas));
    pthread_mutex_init(&quotas->lock, NULL);
    return quotas;
}

void quotas_free(struct api_quotas *quotas)
{
    while (quotas->lines)
        drop(quotas, &quotas->lines);
    pthread_mutex_destroy(&quotas->lock);
    free(quotas);
}

/* The line of a namespace that has more than a snapshot; NULL: there is none. */
static struct line *find_ahead(struct api_quotas *quotas, const char *namespace, uint64_t snapshot_rv)
{
    struct line **at = &quotas->lines;
    while (*at && strcmp((*at)->namespace, namespace) != 0)
        at = &(*at)->next;
    if (*at && (*at)->rv && (*at)->rv <= snapshot_rv)
        drop(quotas, at);
    else if (*at)
        return *at;
    return NULL;
}

static struct line *begin(struct api_quotas *quotas, const char *namespace)
{
    for (struct line **at = &quotas->lines; *at && quotas->count >= LINES_MAX;) {
        if ((*at)->rv)
            drop(quotas, at);
        else
            at = &(*at)->next;
    }
    struct line *line = mem_zalloc(sizeof(*line));
    line->number = ++quotas->newest;
    line->namespace = mem_strdup(namespace);
    line->next = quotas->lines;
    quotas->lines = line;
    quotas->count++;
    return line;
}

static struct held *find_held(const struct line *line, const char *name)
{
    for (size_t i = 0; line && i < line->count; i++)
        if (!strcmp(json_str_or_empty(line->held[i].quota, "metadata", "name"), name))
            return &line->held[i];
    return NULL;
}

/* Takes the quota over. */
static void hold(struct line *line, json_t *quota, const uint8_t tx_id[TX_ID_SIZE])
{
    struct held *held = find_held(line, json_str_or_empty(quota, "metadata", "name"));
    if (!held) {
        line->held = mem_reallocarray(line->held, line->count + 1, sizeof(*line->held));
        held = &line->held[line->count++];
        held->quota = NULL;
    }
    json_decref(held->quota);
    held->quota = quota;
    memcpy(held->tx_id, tx_id, TX_ID_SIZE);
}

void quotas_done(struct api_call *call, const struct ledger_result *result)
{
    struct api_quotas *quotas = call->server->quotas;
    pthread_mutex_lock(&quotas->lock);
    struct line **at = &quotas->lines;
    while (*at && (*at)->number != call->quota.line)
        at = &(*at)->next;
    if (*at && result->code)
        drop(quotas, at);
    else if (*at && !memcmp((*at)->last, result->tx_id, TX_ID_SIZE))
        (*at)->rv = result->rv;
    pthread_mutex_unlock(&quotas->lock);
}

/* ---- what a write takes ---- */

static const struct schema_kind *quota_kind(void)
{
    return registry_by_resource("", "v1", "resourcequotas");
}

static struct quota_object written(const struct api_call *call, const json_t *object)
{
    return (struct quota_object){
        .group = call->kind->group, .resource = call->kind->plural, .object = object, .now_us = call->now_us};
}

/* Whatever is made, and what may take more when it changes; never what the API itself needs. */
static bool may_take(const struct api_call *call, const struct quota_object *taker)
{
    const struct kind_rules *rules = kind_rules(call->kind);
    if (!call->kind->namespaced || rules->free_of_quota ||
        !strcmp(call->request->user.name, "system:apiserver"))
        return false;
    return !call->has_live || rules->grows_in_quota || !strcmp(call->request->subresource, "resize") ||
           quota_changes_scope(taker, call->live);
}

int admission_quota(struct api_call *call, json_t *object)
{
    json_auto_t *all = NULL;
    struct quota_object taker = written(call, object);
    int rc = may_take(call, &taker) ? call_find_all(call, quota_kind(), &all) : 0;
    size_t i;
    json_t *quota;
    json_array_foreach(all, i, quota)
    {
        buf_auto struct buf why = BUF_INIT;
        enum quota_verdict verdict = quota_take(quota, &taker, call->live, &why);
        if (verdict == QUOTA_REFUSED)
            return call_forbidden(call, admission_name(object), "%s", buf_str(&why));
        if (verdict == QUOTA_FREE)
            continue;
        if (!call->quota.names)
            call->quota.names = json_array();
        json_array_append(call->quota.names, json_at(quota, "metadata", "name"));
    }
    if (call->quota.names)
        call->quota.object = json_incref(object);
    return rc;
}

/* ---- its transaction ---- */

static void add_output(struct api_call *call, struct tx *tx, const struct state_object *state,
                       const json_t *quota, const uint8_t replaced[TX_ID_SIZE])
{
    buf_auto struct buf text = BUF_INIT;
    struct kind_terms terms;
    struct lock_origin_text origin;
    struct tx_input input = {.kind = TX_INPUT_DIRECT, .key = state->key};
    struct tx_output output = {.op = TX_OUTPUT_PUT,
                               .key = state->key,
                               .uid = state->uid,
                               .encoding = TX_CONTENT_PLAIN,
                               .lock = state->lock,
                               .lock_len = state->lock_len};
    memcpy(input.tx_id, replaced, TX_ID_SIZE);
    object_write(&text, quota, true, &output.rv_offset);
    output.content = (const uint8_t *)text.data;
    output.content_len = text.len;
    kind_terms_collect(&terms, quota_kind(), quota);
    if (lock_has_keys(state->lock, state->lock_len))
        lock_terms_add(call, state, &terms, &origin);
    output.terms = terms.items;
    output.term_count = terms.count;
    tx_add_input(tx, &input);
    tx_add_output(tx, &output);
}

/* *out is the quota as it will be; NULL: nothing is taken of it after all. */
static int take_one(struct api_call *call, struct tx *tx, const struct line *line, const char *name,
                    json_t **out)
{
    struct state_object state;
    const struct held *held = find_held(line, name);
    int rc = call_find(call, quota_kind(), call->request->namespace, name, &state);
    if (rc)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    json_t *quota = held ? json_deep_copy(held->quota) : object_parse(call->server, &state, &call->err);
    if (!quota)
        return call->err.code;
    buf_auto struct buf why = BUF_INIT;
    struct quota_object taker = written(call, call->quota.object);
    enum quota_verdict verdict = quota_take(quota, &taker, call->live, &why);
    if (verdict == QUOTA_TAKEN) {
        add_output(call, tx, &state, quota, held ? held->tx_id : state.tx_id);
        *out = quota;
        return 0;
    }
    json_decref(quota);
    return verdict == QUOTA_FREE
               ? 0
               : call_forbidden(call, admission_name(call->quota.object), "%s", buf_str(&why));
}

/* Who makes something need not have the right to change quotas. A plain create changes nothing, so that it
 * does is said by a subresource, which no object has. */
static void allow(struct tx *tx)
{
    call_vouch(tx, "quota");
    if (!strcmp(tx->verb, "create") && !*tx->subresource)
        tx_set_verb(tx, tx->verb, QUOTA_SUBRESOURCE);
}

/* The lock is held. taken has room for all names. */
static int encode(struct api_call *call, struct tx *tx, json_t **taken, size_t *count)
{
    struct ledger *ledger = call->server->ledger;
    struct api_quotas *quotas = call->server->quotas;
    const char *namespace = call->request->namespace;
    uint64_t snapshot_rv = ledger_store_ops(ledger)->snapshot_rv(call_snapshot(call));
    struct line *line = find_ahead(quotas, namespace, snapshot_rv);
    int rc = 0;
    for (size_t i = 0; !rc && i < json_array_size(call->quota.names); i++) {
        rc = take_one(call, tx, line, json_or_empty_(json_array_get(call->quota.names, i)), &taken[*count]);
        *count += taken[*count] != NULL;
    }
    if (!rc && *count)
        allow(tx);
    if (!rc)
        rc = ledger_encode(ledger, tx, &call->err);
    if (rc || !*count)
        return rc;
    line = line ? line : begin(quotas, namespace);
    line->rv = 0;
    memcpy(line->last, tx->id, TX_ID_SIZE);
    call->quota.line = line->number;
    while (*count)
        hold(line, taken[--*count], tx->id);
    return 0;
}

int quotas_encode(struct api_call *call, struct tx *tx)
{
    struct api_quotas *quotas = call->server->quotas;
    size_t count = 0;
    mem_auto json_t **taken = mem_calloc(json_array_size(call->quota.names) + 1, sizeof(*taken));
    pthread_mutex_lock(&quotas->lock);
    int rc = encode(call, tx, taken, &count);
    pthread_mutex_unlock(&quotas->lock);
    while (count)
        json_decref(taken[--count]);
    /* They stay with this thread, and the call does not. */
    json_decref(call->quota.names);
    json_decref(call->quota.object);
    call->quota.names = call->quota.object = NULL;
    return rc;
}
