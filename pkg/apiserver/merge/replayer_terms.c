/*
 * Resolves duplicate addresses and ports of Services. The two sides of a partition may allocate the same one
 * to two Services. That is detected here, and the later object gets another one.
 */
#include "merge/replayer_internal.h"

#include "admission/admission.h"
#include "base/mem.h"
#include "merge/replayer_draft.h"

static bool is_exclusive(const struct schema_kind *kind, const struct tx_index_term *term)
{
    return schema_has_text(kind_rules(kind)->exclusive, term->name);
}

enum holder { HOLDER_STAYS = 1, HOLDER_LEAVES = 2 };

/* Other objects that have the term. Where the open draft changes one, what it has there counts. */
static unsigned holders_of(struct api_server *server, const struct tx_index_term *term, const char *uid)
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    struct state_iter *iter = ops->iter_index(snapshot, term->name, term->value);
    struct state_object state;
    unsigned holders = orphan_term_is_drafted(term, uid) ? HOLDER_STAYS : 0;
    while (ops->iter_next(iter, &state))
        if (strcmp(state.uid, uid) != 0)
            holders |= orphan_is_drafted(&state.key) ? HOLDER_LEAVES : HOLDER_STAYS;
    ops->iter_end(iter);
    ops->snapshot_end(snapshot);
    return holders;
}

static unsigned holders(struct api_server *server, const struct schema_kind *kind, const json_t *object)
{
    struct kind_terms terms;
    unsigned found = 0;
    if (!kind_rules(kind)->exclusive)
        return 0;
    kind_terms_collect(&terms, kind, object);
    for (size_t i = 0; i < terms.count; i++)
        if (is_exclusive(kind, &terms.items[i]))
            found |= holders_of(server, &terms.items[i], json_str_or_empty(object, "metadata", "uid"));
    return found;
}

bool orphan_terms_taken(struct api_server *server, const struct schema_kind *kind, const json_t *object)
{
    return holders(server, kind, object) & HOLDER_STAYS;
}

bool orphan_terms_leaving(struct api_server *server, const struct schema_kind *kind, const json_t *object)
{
    return holders(server, kind, object) & HOLDER_LEAVES;
}

static void add_loss(struct replay_decision *decision, char *path, const json_t *winner, const json_t *loser)
{
    decision->losses =
        mem_reallocarray(decision->losses, decision->loss_count + 1, sizeof(*decision->losses));
    decision->losses[decision->loss_count++] =
        (struct replay_loss){path, json_deep_copy(winner), json_deep_copy(loser)};
}

void orphan_terms_differences(const json_t *before, const json_t *after, struct replay_decision *decision)
{
    const json_t *ip = json_at(before, "spec", "clusterIP");
    const json_t *new_ip = json_at(after, "spec", "clusterIP");
    if (ip && new_ip && !json_equal(ip, new_ip))
        add_loss(decision, mem_strdup(".spec.clusterIP"), new_ip, ip);
    const json_t *check = json_at(before, "spec", "healthCheckNodePort");
    const json_t *new_check = json_at(after, "spec", "healthCheckNodePort");
    if (check && new_check && !json_equal(check, new_check))
        add_loss(decision, mem_strdup(".spec.healthCheckNodePort"), new_check, check);
    const json_t *ports = json_at(before, "spec", "ports");
    for (size_t i = 0; i < json_array_size(ports); i++) {
        const json_t *port = json_array_get(ports, i);
        const json_t *number = json_object_get(port, "nodePort");
        const json_t *now = json_object_get(json_array_get(json_at(after, "spec", "ports"), i), "nodePort");
        if (number && now && !json_equal(number, now))
            add_loss(decision,
                     mem_printf(".spec.ports[port=%lld,protocol=\"%s\"].nodePort",
                                (long long)json_int_or(0, port, "port"), json_str_or_empty(port, "protocol")),
                     now, number);
    }
}

int orphan_terms_renew(struct api_call *call, json_t *object, struct replay_decision *decision)
{
    struct kind_terms terms;
    if (!kind_rules(call->kind)->exclusive)
        return 0;
    json_auto_t *before = json_deep_copy(object);
    kind_terms_collect(&terms, call->kind, before);
    for (size_t i = 0; i < terms.count; i++)
        if (is_exclusive(call->kind, &terms.items[i]) &&
            holders_of(call->server, &terms.items[i], json_str_or_empty(object, "metadata", "uid")))
            kind_rules(call->kind)->release(object, &terms.items[i]);
    call->admission =
        (struct call_admission){.operation = ADMISSION_UPDATE, .subresource = "", .inner = true};
    int rc = admission_run(call, ADMISSION_ALLOCATE, object);
    if (!rc)
        orphan_terms_differences(before, object, decision);
    return rc;
}
