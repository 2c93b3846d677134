/*
 * Objects that a switch of chains left in an older version than clients have seen of them are written again
 * as they are (ledger_backward). Every node that has shown such a version does that; whoever comes second
 * finds nothing left to be done.
 */
#include "merge/orphans_internal.h"

#include "base/clock.h"
#include "base/mem.h"

struct round {
    pthread_mutex_t lock;
    pthread_cond_t done;
    size_t open; /* in the ledger's hands */
};

static void on_done(void *arg, const struct ledger_result *result)
{
    struct round *round = arg;
    (void)result;
    pthread_mutex_lock(&round->lock);
    if (--round->open == 0)
        pthread_cond_signal(&round->done);
    pthread_mutex_unlock(&round->lock);
}

static struct tx *make_tx(struct api_call *call, const struct resource_key *key)
{
    call->kind = kind_set_by_resource(call->kinds, key->group, NULL, key->resource);
    if (!call->kind || call_find(call, call->kind, key->namespace, key->name, &call->live_state))
        return NULL;
    call->live = object_parse(call->server, &call->live_state, &call->err);
    call->has_live = call->live != NULL;
    const struct call_write write = {.verb = "update", .subresource = "", .object = call->live};
    if (!call->live)
        return NULL;
    struct tx *tx = commit_begin(call, &write);
    if (!commit_add(call, &write, tx) && !ledger_encode(call->server->ledger, tx, &call->err))
        return tx;
    tx_free(tx);
    return NULL;
}

static void write_again(struct api_server *server, const struct buf *bytes, struct round *round)
{
    static const char *const groups[] = {"system:masters"};
    struct api_request request = {
        .user = {.name = "system:apiserver", .uid = "", .groups = groups, .group_count = 1},
        .verb = API_UPDATE,
        .subresource = "",
        .namespace = "",
        .name = ""};
    kind_set_auto const struct kind_set *kinds = kinds_now(server->kinds);
    struct api_call call = {.server = server, .request = &request, .kinds = kinds, .now_us = clock_wall_us()};
    struct resource_key key;
    struct tx *tx = key_decode(&key, bytes->data, bytes->len) ? make_tx(&call, &key) : NULL;
    call_snapshot_end(&call);
    json_decref(call.live);
    buf_free(&call.text);
    if (!tx)
        return;
    pthread_mutex_lock(&round->lock);
    round->open++;
    pthread_mutex_unlock(&round->lock);
    ledger_submit(server->ledger, tx, on_done, round);
}

bool orphans_write_again(struct api_server *server)
{
    struct ledger_backward *list;
    struct round round = {PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER, 1};
    size_t count = ledger_backward(server->ledger, &list);
    for (size_t i = 0; i < count; i++) {
        write_again(server, &list[i].key, &round);
        buf_free(&list[i].key);
    }
    free(list);
    pthread_mutex_lock(&round.lock);
    round.open--;
    while (round.open > 0)
        pthread_cond_wait(&round.done, &round.lock);
    pthread_mutex_unlock(&round.lock);
    pthread_mutex_destroy(&round.lock);
    pthread_cond_destroy(&round.done);
    return count > 0;
}
