/* See replayer_claims.h. */
#include "merge/replayer_claims.h"

#include "merge/replayer_draft.h"
#include "merge/replayer_internal.h"

#define CLAIMS_MAX 16

static json_t *claim_of(const struct tx_output *output)
{
    const struct tx_claim *claim = &output->claim;
    if (output->op == TX_OUTPUT_DELETE || !claim->node)
        return json_object();
    return json_pack("{ss, sI, sI}", "node", claim->node, "cpu", (json_int_t)claim->cpu_milli, "memory",
                     (json_int_t)claim->memory_bytes);
}

/* One item for each change of the claim. Beyond the limit, a later one replaces the last. */
static json_t *list_claims(struct api_server *server, const struct merge_plan *plan,
                           const struct merge_life *life)
{
    json_t *claims = json_array();
    json_auto_t *last = json_object();
    uint32_t object = plan->steps[life->creation].outputs[0].object;
    for (uint32_t i = life->creation;
         i != MERGE_NONE && plan->steps[i].outputs[0].object == object && i != life->removal;
         i = plan->steps[i].next) {
        struct tx *tx;
        if (orphan_tx_read(server, plan->steps[i].id, &tx))
            continue;
        json_auto_t *claim = claim_of(&tx->outputs[0]);
        tx_free(tx);
        if (json_equal(claim, last))
            continue;
        json_decref(last);
        last = json_copy(claim);
        json_set_int(claim, "acceptedAt", plan->steps[i].accepted_us);
        json_array_remove(claims, CLAIMS_MAX - 1);
        json_array_append(claims, claim);
    }
    if (json_object_size(last))
        json_array_append_new(
            claims, json_pack("{sI}", "acceptedAt", (json_int_t)plan->steps[life->removal].accepted_us));
    return claims;
}

void orphan_record_claims(struct api_server *server, const struct merge_plan *plan,
                          const struct merge_life *life, struct tx *removal)
{
    if (life->creation == MERGE_NONE || !orphan_is_pod(&removal->outputs[0].key))
        return;
    json_auto_t *intent = orphan_intent(removal), *claims = list_claims(server, plan, life);
    buf_auto struct buf text = BUF_INIT;
    if (!intent || json_at(intent, "claims") || !json_array_size(claims))
        return;
    json_object_set(intent, "claims", claims);
    json_dump_buf(&text, intent);
    tx_set_intent(removal, text.data, text.len);
}
