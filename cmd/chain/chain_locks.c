/* See chain_locks.h. */
#include "chain_locks.h"

#include "chain.h"
#include "locks/target.h"
#include "output.h"

#include "codec/json.h"
#include "lock/lock.h"

json_t *chain_locks_json(const struct tx *tx)
{
    json_t *items = json_array();
    for (size_t i = 0; i < tx->output_count; i++) {
        struct lock_authorization authorization;
        if (!lock_authorization_of(&authorization, tx, i))
            continue;
        json_t *item = chain_json_key(&tx->outputs[i].key);
        json_object_update_new(item, json_pack("{so ss so so}", "transaction", output_hex(tx->id, TX_ID_SIZE),
                                               "action", lock_action_name(authorization.action), "user",
                                               output_string(tx->user), "signers",
                                               lock_signers_json(&authorization)));
        json_array_append_new(items, item);
    }
    return items;
}

void chain_locks_print(const char *label, const json_t *items)
{
    const json_t *item, *signer;
    size_t i, k;
    json_array_foreach(items, i, item)
    {
        const struct resource_key key = target_key(item);
        buf_auto struct buf line = BUF_INIT;
        chain_print_key(&line, &key);
        buf_puts(&line, " by ");
        chain_print_name(&line, json_str_or_empty(item, "user"));
        json_array_foreach(json_at(item, "signers"), k, signer)
            buf_printf(&line, "%s%s", k ? ", " : ", signed by ", json_string_value(signer));
        printf("%s%.*s %s %s\n", label, CHAIN_SHORT_ID, json_str_or_empty(item, "transaction"),
               json_str_or_empty(item, "action"), line.data);
    }
}
