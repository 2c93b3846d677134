/* The rounds of rebalancing, and the migration plan as an object. See plan.h. */
#include "validator/plan.h"

#include "base/mem.h"
#include "chain/wire.h"
#include "codec/json.h"

#include <assert.h>
#include <sodium.h>

const struct resource_key plan_key = {REGISTRY_GROUP, "plans", "", "current"};

void plan_round_init(struct plan_round *round, const uint8_t chain_id[TX_ID_SIZE], int64_t number,
                     const uint8_t after[TX_ID_SIZE], const struct registry_validator *registry, size_t count)
{
    assert(count <= PLAN_NODES_MAX);
    buf_auto struct buf bytes = BUF_INIT;
    *round = (struct plan_round){.number = number};
    memcpy(round->after, after, TX_ID_SIZE);
    buf_append(&bytes, chain_id, TX_ID_SIZE);
    wire_put_u64(&bytes, (uint64_t)number);
    buf_append(&bytes, after, TX_ID_SIZE);
    for (size_t i = 0; i < count; i++) {
        if (registry[i].phase != REGISTRY_ACTING)
            continue;
        round->nodes[round->count++] = &registry[i];
        buf_append(&bytes, registry[i].key, TX_KEY_SIZE);
    }
    hash_content(round->digest, bytes.data, bytes.len);
}

uint32_t plan_place(const struct plan_round *round, const char *name)
{
    uint32_t place = 0;
    while (place < round->count && strcmp(round->nodes[place]->name, name) != 0)
        place++;
    return place;
}

json_t *plan_make(const struct plan_round *round, const struct plan_report *reports, size_t count)
{
    if (count <= round->count / 2)
        return NULL;
    mem_auto struct plan_move *moves = mem_calloc(count, sizeof(*moves));
    size_t made = plan_moves(moves, reports, count);
    if (!made)
        return NULL;
    json_t *plan = json_pack("{sI s[] s[]}", "round", (json_int_t)round->number, "moves", "reports");
    for (size_t i = 0; i < made; i++)
        json_array_append_new(json_at(plan, "moves"), json_pack("{ss ss ss}", "pod", moves[i].pod->uid,
                                                                "from", round->nodes[moves[i].from]->name,
                                                                "to", round->nodes[moves[i].to]->name));
    for (size_t i = 0; i < count; i++)
        json_array_append_new(json_at(plan, "reports"), plan_report_dump(&reports[i], round));
    return plan;
}

int plan_check(const struct plan_round *round, const json_t *plan, struct err *err)
{
    const json_t *values = json_at(plan, "reports");
    size_t count = json_array_size(values);
    if (count <= round->count / 2 || count > round->count)
        return err_set(err, ERR_INVALID, "the plan has %zu reports of %u acting validators", count,
                       round->count);
    mem_auto struct plan_report *reports = mem_calloc(count, sizeof(*reports));
    for (size_t i = 0; i < count; i++) {
        if (plan_report_read(&reports[i], round, json_array_get(values, i), err))
            return ERR_INVALID;
        if (i && reports[i].place <= reports[i - 1].place)
            return err_set(err, ERR_INVALID, "the plan's reports are repeated or out of order");
    }
    json_auto_t *right = plan_make(round, reports, count);
    return json_equal(plan, right) ? 0
                                   : err_set(err, ERR_INVALID, "the plan does not follow from its reports");
}

struct tx *plan_tx(const struct plan_round *round, const json_t *plan)
{
    static const char *const groups[] = {REGISTRY_USER_GROUP};
    bool first = sodium_is_zero(round->after, TX_ID_SIZE);
    struct tx *tx = tx_new();
    buf_auto struct buf content = BUF_INIT;
    json_dump_buf(&content, plan);
    tx_set_user(tx, REGISTRY_USER, groups, 1);
    tx_set_verb(tx, first ? "create" : "update", "");
    if (!first) {
        struct tx_input input = {.kind = TX_INPUT_DIRECT, .key = plan_key};
        memcpy(input.tx_id, round->after, TX_ID_SIZE);
        tx_add_input(tx, &input);
    }
    tx_add_output(tx, &(struct tx_output){.op = TX_OUTPUT_PUT,
                                          .key = plan_key,
                                          .uid = "",
                                          .encoding = TX_CONTENT_PLAIN,
                                          .content = (const uint8_t *)content.data,
                                          .content_len = content.len});
    return tx;
}
