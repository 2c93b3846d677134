/* Access to the chain. Anchors, receipts and validator sets are no API objects, so no user can edit them. */
#include "links/links_internal.h"

#include "base/timefmt.h"
#include "blockstore/blockstore.h"
#include "context/object_bytes.h"
#include "ledger/quorum.h"
#include "validator/registry.h"

#include <semaphore.h>

#define FINAL_TIMEOUT_US (10 * LINKS_SECOND_US)

struct blockstore *links_store(const struct links *links)
{
    return ledger_store(api_ledger(links->server));
}

uint64_t links_final_height(const struct links *links)
{
    struct ledger_state state;
    ledger_state(api_ledger(links->server), &state);
    return state.final_height;
}

json_t *links_block(struct links *links, uint64_t height, struct err *err)
{
    struct block_header header;
    char time[TIMEFMT_MAX];
    if (blockstore_header_at(links_store(links), height, &header, err))
        return NULL;
    timefmt_seconds(time, header.time_us / LINKS_SECOND_US);
    return json_pack("{sI ss ss}", "height", (json_int_t)height, "hash", link_hex(header.hash).text, "time",
                     time);
}

json_t *links_object(struct links *links, const struct client_resource *resource, const char *namespace,
                     const char *name)
{
    const struct state_store_ops *ops = blockstore_ops();
    const struct resource_key key = {resource->group, resource->resource, namespace, name};
    struct state_snapshot *snapshot = ops->snapshot_begin(links_store(links));
    struct state_object state;
    json_t *object =
        ops->get(snapshot, &key, &state, NULL) ? NULL : object_parse(links->server, &state, NULL);
    ops->snapshot_end(snapshot);
    return object;
}

struct link_record link_record_read(struct blockstore *store, const char *resource, const char *name)
{
    const struct state_store_ops *ops = blockstore_ops();
    struct link_record record = {.key = {LINKS_GROUP, resource, "", name}};
    struct state_snapshot *snapshot = ops->snapshot_begin(store);
    struct state_object state;
    if (!ops->get(snapshot, &record.key, &state, NULL)) {
        record.value = json_parse(state.content, state.content_len, NULL);
        memcpy(record.tx_id, state.tx_id, TX_ID_SIZE);
    }
    ops->snapshot_end(snapshot);
    return record;
}

void link_record_free(struct link_record *record)
{
    json_decref(record->value);
}

json_t *link_records_list(struct blockstore *store, const char *resource, const char *prefix)
{
    const struct state_store_ops *ops = blockstore_ops();
    buf_auto struct buf bytes = BUF_INIT;
    key_encode(&bytes, &(struct resource_key){LINKS_GROUP, resource, "", prefix});
    struct state_snapshot *snapshot = ops->snapshot_begin(store);
    struct state_iter *iter = ops->iter_begin(snapshot, bytes.data, bytes.len, NULL, 0);
    json_t *records = json_object();
    for (struct state_object state; ops->iter_next(iter, &state);)
        json_object_set_new(records, state.key.name, json_parse(state.content, state.content_len, NULL));
    ops->iter_end(iter);
    ops->snapshot_end(snapshot);
    return records;
}

struct finality_wait {
    sem_t done;
    int code;
};

static void on_final(void *arg, int code, const char *message)
{
    struct finality_wait *wait = arg;
    (void)message;
    wait->code = code;
    sem_post(&wait->done);
}

static int await_final(struct ledger *ledger, const uint8_t *tx_id, struct err *err)
{
    struct finality_wait wait = {.code = 0};
    sem_init(&wait.done, 0, 0);
    ledger_on_final(ledger, tx_id, FINAL_TIMEOUT_US, on_final, &wait);
    while (sem_wait(&wait.done))
        ;
    sem_destroy(&wait.done);
    return wait.code ? err_set(err, ERR_UNAVAILABLE, "the cluster's changes do not become final") : 0;
}

int link_record_write(struct links *links, const struct link_record *record, const json_t *value,
                      struct err *err)
{
    struct ledger *ledger = api_ledger(links->server);
    struct ledger_result result;
    if (!ledger_reach(ledger).quorum || links->stopping)
        return err_set(err, ERR_UNAVAILABLE, "the node has no quorum");
    struct tx *tx = registry_object_tx(&record->key, value, record->value ? record->tx_id : NULL);
    if (ledger_encode(ledger, tx, err)) {
        tx_free(tx);
        return err->code;
    }
    return ledger_submit_wait(ledger, tx, &result, err) ?: await_final(ledger, result.tx_id, err);
}
