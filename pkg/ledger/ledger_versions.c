/*
 * resourceVersions that must not run back. A branch that is abandoned may have shown an object in a later
 * version than the one that it has on the new branch, and a later position of the chain. Both would be older
 * now than what clients have seen. So before a switch is told, somebody (ledger_keep_versions) writes such
 * objects again as they are: what stands there for good is then the newest version, too.
 *
 * Until that is done, reads are answered as if there had been no switch: ledger_told.
 */
#include "ledger/ledger_internal.h"

#include "base/log.h"
#include "base/mem.h"

#include <string.h>

static void look_again(struct ledger *ledger, void *arg)
{
    (void)ledger, (void)arg; /* a round ends with a look at the hold */
}

void ledger_keep_versions(struct ledger *ledger, bool keeps)
{
    atomic_store(&ledger->keeps_versions, keeps);
    ledger_shown_renew(ledger);
    if (atomic_exchange(&ledger->versions_later, false) || (keeps && ledger_shown_rv(ledger)))
        ledger_call(ledger, look_again, NULL);
}

/* ---- what is to be written again ---- */

/* Written again where only the head is too old: it is in every cluster, and nobody works with it. */
static const struct resource_key bystander = {"", "namespaces", "", "kube-public"};

bool ledger_tx_wants_final(const struct tx *tx)
{
    size_t len = strlen(LEDGER_INTENT_FINAL);
    return tx->intent && tx->intent_len >= len && !memcmp(tx->intent, LEDGER_INTENT_FINAL, len);
}

static bool keeps_its_version(struct ledger *ledger, const struct state_object *object)
{
    struct tx *tx;
    if (blockstore_tx(ledger->store, object->tx_id, &tx, NULL))
        return false;
    bool keeps = ledger_tx_wants_final(tx);
    tx_free(tx);
    return keeps;
}

static void add_backward(void *arg, const void *key, size_t key_len, uint64_t seen_rv,
                         const struct state_object *same)
{
    struct ledger *ledger = arg;
    struct hold *hold = &ledger->hold;
    if (seen_rv > ledger_reachable_rv(ledger) || (same && keeps_its_version(ledger, same))) {
        hold->unordered = true;
        return;
    }
    hold->backward = mem_reallocarray(hold->backward, hold->backward_count + 1, sizeof(*hold->backward));
    hold->backward[hold->backward_count++] = (struct backward){key, key_len, seen_rv};
}

bool ledger_find_backward(struct ledger *ledger)
{
    struct err err = {0};
    struct hold *hold = &ledger->hold;
    const struct state_store_ops *ops = blockstore_ops();
    hold->searched = true;
    if (!atomic_load(&ledger->keeps_versions))
        return false;
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger->store);
    struct fold_bounds bounds = {.told_rv = ledger->told_rv, .fork_rv = hold->fork_rv};
    if (fold_each_backward(hold->fold, ops, snapshot, &bounds, add_backward, ledger, &err) < 0)
        log_error("ledger", "cannot tell which versions run back: %s", err.message);
    ops->snapshot_end(snapshot);
    return hold->backward_count > 0 || ledger_head_is_backward(ledger);
}

static uint64_t version_now(const struct state_store_ops *ops, struct state_snapshot *snapshot,
                            const struct backward *backward)
{
    struct resource_key key;
    struct state_object object;
    bool there =
        key_decode(&key, backward->key, backward->key_len) && !ops->get(snapshot, &key, &object, NULL);
    return there ? object.rv : UINT64_MAX;
}

bool ledger_any_backward(struct ledger *ledger)
{
    struct hold *hold = &ledger->hold;
    if (hold->backward_at == hold->backward_count)
        return ledger_head_is_backward(ledger);
    const struct state_store_ops *ops = blockstore_ops();
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger->store);
    while (hold->backward_at < hold->backward_count &&
           version_now(ops, snapshot, &hold->backward[hold->backward_at]) >
               hold->backward[hold->backward_at].seen_rv) {
        hold->backward_at++;
        hold->moved = true;
    }
    ops->snapshot_end(snapshot);
    return hold->backward_at < hold->backward_count || ledger_head_is_backward(ledger);
}

struct copying {
    struct ledger_backward *list;
    size_t count;
};

static void copy_backward(struct ledger *ledger, void *arg)
{
    struct copying *c = arg;
    const struct hold *hold = &ledger->hold;
    const struct state_store_ops *ops = blockstore_ops();
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger->store);
    c->list = mem_calloc(hold->backward_count - hold->backward_at + 1, sizeof(*c->list));
    for (size_t i = hold->backward_at; i < hold->backward_count && c->count < LEDGER_BACKWARD_MAX; i++) {
        const struct backward *backward = &hold->backward[i];
        if (version_now(ops, snapshot, backward) <= backward->seen_rv)
            buf_append(&c->list[c->count++].key, backward->key, backward->key_len);
    }
    ops->snapshot_end(snapshot);
    if (!c->count && (hold->searched || !hold->fold) && ledger_head_is_backward(ledger))
        key_encode(&c->list[c->count++].key, &bystander);
}

size_t ledger_backward(struct ledger *ledger, struct ledger_backward **out)
{
    struct copying copying = {0};
    ledger_call(ledger, copy_backward, &copying);
    *out = copying.list;
    return copying.count;
}

/* ---- what was told ---- */

bool ledger_told(struct ledger *ledger, const void *prefix, size_t prefix_len, struct ledger_told *told,
                 ledger_told_fn fn, void *arg)
{
    if (ledger_branch(ledger) % 2 == 0)
        return false;
    buf_auto struct buf copy = BUF_INIT;
    pthread_mutex_lock(&ledger->told_lock);
    bool held = ledger->hold.fold != NULL;
    *told = (struct ledger_told){ledger->told_rv, ledger->hold.fork_rv};
    if (held)
        fold_copy_told(ledger->hold.fold, prefix, prefix_len, &copy);
    pthread_mutex_unlock(&ledger->told_lock);
    fold_read_told(&copy, fn, arg);
    return held;
}
