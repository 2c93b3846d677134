/* See lock_terms.h. */
#include "context/lock_terms.h"

#include "base/mem.h"
#include "context/feature_level.h"
#include "validator/rotation.h"

static struct lock_origin origin_of_new_lock(struct api_call *call)
{
    struct ledger *ledger = call->server->ledger;
    const struct state_store_ops *ops = ledger_store_ops(ledger);
    mem_auto struct registry_validator *servers = NULL;
    if (!call_require_level(call, PROGRAM_LEVEL_VOIDING))
        return (struct lock_origin){0};
    return lock_origin_of_new(registry_load(&servers, ops, call_snapshot(call)),
                              rotation_compromised(ops, call_snapshot(call), ledger_chain_id(ledger)));
}

bool lock_terms_add(struct api_call *call, const struct state_object *replaced, struct kind_terms *terms,
                    struct lock_origin_text *origin)
{
    bool is_new = !lock_has_keys(replaced->lock, replaced->lock_len);
    *origin = lock_origin_text(is_new ? origin_of_new_lock(call) : lock_origin_of(replaced));
    if (terms->count + (*origin->text != '\0') >= TX_INDEX_TERMS_MAX)
        return false;
    kind_terms_add(terms, LOCK_TERM, LOCK_TERM_VALUE);
    kind_terms_add(terms, LOCK_ORIGIN_TERM, origin->text); /* not if it is empty */
    return true;
}
