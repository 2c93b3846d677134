/* The rules of the migration plan. See plan.h; docs/internals/chain-format.md numbers them. */
#include "validator/validator_internal.h"

#include "codec/json.h"
#include "validator/plan.h"
#include "validator/upgrade.h"

static int check_content(const struct validator_chain *chain, const struct tx_output *output,
                         const struct state_object *old, struct err *err)
{
    static const uint8_t none[TX_ID_SIZE];
    json_auto_t *plan = json_parse_without_nul(output->content, output->content_len, NULL);
    struct plan_round round;
    plan_round_init(&round, chain->id, json_int_or(0, plan, "round"), old ? old->tx_id : none,
                    chain->registry, chain->registry_count);
    return plan_check(&round, plan, err);
}

int validator_check_plan(struct validator *v, const struct tx *tx, const struct tx_output *output,
                         const struct state_object *old, struct err *err)
{
    if (key_compare(&output->key, &plan_key) != 0)
        return 0;
    uint32_t level;
    int rc = upgrade_level_at(v->view, &level, err);
    if (rc)
        return rc;
    /* To earlier programs it is an object like any other, and all have to agree on a block. */
    if (level < PLAN_LEVEL)
        return v->checks_block ? 0 : err_set(err, ERR_INVALID, "plans require feature level %d", PLAN_LEVEL);
    if (tx->output_count != 1 || output->op != TX_OUTPUT_PUT || output->lock_len || output->claim.node ||
        output->term_count || output->encoding != TX_CONTENT_PLAIN)
        return err_set(err, ERR_INVALID, "a plan must be a plain object and the only one in its transaction");
    if (strcmp(tx->user, REGISTRY_USER) != 0)
        return err_set(err, ERR_FORBIDDEN, "only %s may create plans", REGISTRY_USER);
    return check_content(v->chain, output, old, err);
}
