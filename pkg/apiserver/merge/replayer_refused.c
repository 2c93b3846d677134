/* See replayer_refused.h. It iterates over transactions, the newest first, since policies need the writer. */
#include "merge/replayer_refused.h"

#include "admission/admission.h"
#include "admission/match.h"
#include "base/clock.h"
#include "base/mem.h"
#include "blockstore/blockstore.h"
#include "client/kube.h"
#include "context/external_call.h"
#include "helpers/quota.h"
#include "object/quantity.h"
#include "object/registry.h"

#define TOLD_MAX 1000
#define EVERYWHERE ""

struct review {
    struct api_server *server;
    struct orphan_conflicts *conflicts;
    json_t *ruled; /* the namespaces that have any such rule, or EVERYWHERE */
    json_t *used;  /* by quota and resource: what all objects take, but those that were told of */
    json_t *told;  /* by uid */
};

/* label: of a namespace that has the rule; NULL: each object of the resource is one. */
static void find_ruled(struct review *r, const char *group, const char *resource, const char *label)
{
    const struct state_store_ops *ops = ledger_store_ops(r->server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(r->server->ledger));
    buf_auto struct buf prefix = BUF_INIT;
    struct state_object state;
    key_encode(&prefix, &(struct resource_key){group, resource, NULL, ""});
    struct state_iter *iter = ops->iter_begin(snapshot, prefix.data, prefix.len, NULL, 0);
    while (ops->iter_next(iter, &state))
        if (!label || memmem(state.content, state.content_len, label, strlen(label)))
            json_object_set_new(r->ruled, label ? state.key.name : state.key.namespace, json_true());
    ops->iter_end(iter);
    ops->snapshot_end(snapshot);
}

/* ---- why it would be refused, which the caller frees; NULL: it would not ---- */

static json_t *used_of(struct review *r, struct api_call *call, const json_t *quota, struct quota_object each)
{
    mem_auto char *key = mem_printf("%s %s.%s", kube_uid(quota), each.resource, each.group);
    json_auto_t *all = NULL;
    if (!json_at(r->used, key))
        call_find_all(call, call->kind, &all);
    json_t *used = json_object_ensure(r->used, key);
    for (size_t i = 0; i < json_array_size(all); i++) {
        each.object = json_array_get(all, i);
        quota_add(used, quota, &each);
    }
    return used;
}

/* Only as many objects are told of as are too many. */
static char *beyond(struct review *r, struct api_call *call, const json_t *quota, const json_t *object)
{
    struct quota_object taker = {call->kind->group, call->kind->plural, object, call->now_us};
    json_auto_t *takes = json_object(), *took = json_object();
    const char *name, *exceeded = NULL;
    json_t *amount, *used = NULL;
    quota_add(takes, quota, &taker);
    taker.object = call->live;
    if (call->live)
        quota_add(took, quota, &taker);
    json_object_foreach(json_at(quota, "spec", "hard"), name, amount)
    {
        int64_t hard;
        if (json_int_or(0, takes, name) <= json_int_or(0, took, name) ||
            !quantity_milli(json_or_empty_(amount), &hard))
            continue;
        used = used_of(r, call, quota, taker);
        exceeded = json_int_or(0, used, name) > hard ? name : exceeded;
    }
    if (!exceeded)
        return NULL;
    json_object_foreach(takes, name, amount)
    {
        int64_t left = json_int_or(0, used, name) - json_integer_value(amount);
        json_set_int(used, name, quantity_sum(left > 0 ? left : 0, json_int_or(0, took, name)));
    }
    return mem_printf("exceeded quota: %s, limited: %s=%s", kube_name(quota), exceeded,
                      json_str_or_empty(quota, "spec", "hard", exceeded));
}

static char *by_quotas(struct review *r, struct api_call *call, const json_t *object)
{
    json_auto_t *quotas = NULL;
    char *why = NULL;
    if (call->kind->namespaced)
        call_find_all(call, registry_by_resource("", "v1", "resourcequotas"), &quotas);
    for (size_t i = 0; !why && i < json_array_size(quotas); i++)
        why = beyond(r, call, json_array_get(quotas, i), object);
    return why;
}

/* What a later write has mended is not told. */
static char *by_policies(struct api_call *call, json_t *written, json_t *current)
{
    bool refused = admission_would_refuse(call, written) && admission_would_refuse(call, current);
    return refused ? mem_strdup(call->err.message) : NULL;
}

/* ---- the transactions ---- */

static void judge(struct review *r, struct api_call *call, const struct orphan_part *part)
{
    struct state_object state;
    if (call_find(call, call->kind, call->request->namespace, call->request->name, &state))
        return;
    json_auto_t *current = object_parse(r->server, &state, NULL);
    if (strcmp(kube_uid(current), kube_uid(part->orphan)) != 0 || kube_deleting(current) ||
        json_at(r->told, kube_uid(current)))
        return;
    mem_auto char *why = by_policies(call, part->orphan, current) ?: by_quotas(r, call, current);
    if (!why)
        return;
    mem_auto char *note = mem_printf("it is kept, but would be refused now: %s", why);
    json_object_set_new(r->told, kube_uid(current), json_true());
    orphan_conflict_tell(r->conflicts, part, &(struct replay_decision){0}, current, NULL, note);
}

static void ask_again(struct review *r, const struct orphan_part *part)
{
    const struct tx *tx = part->tx;
    struct api_request request = {
        .user = {.name = tx->user, .uid = "", .groups = tx->groups, .group_count = tx->group_count},
        .verb = part->base ? API_UPDATE : API_CREATE,
        .kind = part->kind,
        .subresource = "",
        .namespace = part->output->key.namespace,
        .name = part->output->key.name,
        .in_process = true};
    struct api_call *call = mem_alloc(sizeof(*call));
    *call = (struct api_call){.server = r->server,
                              .request = &request,
                              .kinds = part->kinds,
                              .kind = part->kind,
                              .now_us = clock_wall_us(),
                              .live = json_incref(part->base),
                              .admission = {.operation = part->base ? ADMISSION_UPDATE : ADMISSION_CREATE,
                                            .subresource = "",
                                            .old = part->base}};
    if (!match_is_exempt(call))
        judge(r, call, part);
    call_free(call);
    api_request_end(&request);
}

/* Further outputs of a write are quotas. */
static void look_at(struct review *r, const struct tx *tx)
{
    struct orphan_part part;
    if (!tx->output_count || *orphan_subresource(tx) ||
        (!json_at(r->ruled, EVERYWHERE) && !json_at(r->ruled, tx->outputs[0].key.namespace)))
        return;
    orphan_part_open(r->server, &part, tx, 0);
    if (part.kind && part.orphan && (part.base || part.verb == REPLAY_CREATE) &&
        part.kind->after_partition != SCHEMA_AFTER_RECORD)
        ask_again(r, &part);
    orphan_part_close(&part);
}

void orphan_refused_tell(struct api_server *server, struct orphan_conflicts *conflicts, uint64_t fork_rv)
{
    json_auto_t *ruled = json_object(), *used = json_object(), *told = json_object();
    struct review r = {server, conflicts, ruled, used, told};
    struct blockstore *store = ledger_store(server->ledger);
    struct blockstore_head head;
    struct block *block;
    find_ruled(&r, ADMISSION_GROUP, "validatingadmissionpolicybindings", NULL);
    find_ruled(&r, "", "resourcequotas", NULL);
    find_ruled(&r, "", "limitranges", NULL);
    find_ruled(&r, "", "namespaces", "pod-security.kubernetes.io/enforce");
    if (!json_object_size(ruled) || blockstore_head(store, &head, NULL))
        return;
    bool more = true;
    for (uint64_t height = head.header.height;
         more && height && !blockstore_block_at(store, height, &block, NULL); height--) {
        more = block_head_rv(&block->header) > fork_rv && json_object_size(told) < TOLD_MAX;
        for (uint32_t i = block->header.tx_count; more && i-- > 0;)
            look_at(&r, block->txs[i]);
        block_free(block);
    }
}
