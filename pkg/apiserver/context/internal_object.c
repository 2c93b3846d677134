/* See internal_object.h. */
#include "context/internal_object.h"

#include "codec/json.h"
#include "validator/registry.h"

#include <string.h>

bool internal_object_is_key(const struct resource_key *key, const char *resource)
{
    return !key_compare(key, &(struct resource_key){REGISTRY_GROUP, resource, "", key->name});
}

json_t *internal_object_get(struct ledger *ledger, const char *resource, const char *name,
                            uint8_t tx_id[TX_ID_SIZE])
{
    const struct state_store_ops *ops = ledger_store_ops(ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(ledger));
    struct state_object object;
    json_t *value = NULL;
    if (!ops->get(snapshot, &(struct resource_key){REGISTRY_GROUP, resource, "", name}, &object, NULL)) {
        value = json_parse_without_nul(object.content, object.content_len, NULL) ?: json_object();
        memcpy(tx_id, object.tx_id, TX_ID_SIZE);
    }
    ops->snapshot_end(snapshot);
    return value;
}

int internal_object_put(struct ledger *ledger, const char *resource, const char *name, const json_t *value,
                        const uint8_t *before, struct err *err)
{
    struct tx *tx =
        registry_object_tx(&(struct resource_key){REGISTRY_GROUP, resource, "", name}, value, before);
    int rc = ledger_encode(ledger, tx, err);
    if (rc < 0) {
        tx_free(tx);
        return rc;
    }
    return ledger_submit_wait(ledger, tx, NULL, err);
}
