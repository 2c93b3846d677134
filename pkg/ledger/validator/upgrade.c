/* See upgrade.h. */
#include "validator/upgrade.h"

#include "codec/json.h"
#include "validator/registry.h"
#include "chain/block.h"

#include <string.h>

const struct resource_key upgrade_key = {REGISTRY_GROUP, "upgrades", "", "current"};

bool upgrade_is_key(const struct resource_key *key)
{
    return key_compare(key, &upgrade_key) == 0;
}

uint32_t upgrade_level_of(const struct state_object *object)
{
    json_auto_t *value = json_parse_without_nul(object->content, object->content_len, NULL);
    int64_t level = json_int_or(0, value, "level");
    return level < 0 || level > INT32_MAX ? 0 : (uint32_t)level;
}

/* A release that adds a level has to carry this time over. Otherwise earlier locks can no longer be voided,
 * and nodes disagree about the round of a checkpoint that they derive from its block. */
static int64_t since_us(const struct state_object *object, uint32_t level)
{
    return upgrade_level_of(object) < level ? INT64_MAX : block_time_of_rv(object->rv);
}

int64_t upgrade_voiding_since_us(const struct state_object *object)
{
    return since_us(object, PROGRAM_LEVEL_VOIDING);
}

int64_t upgrade_staged_since_us(const struct state_object *object)
{
    return since_us(object, PROGRAM_LEVEL_STAGED);
}

uint32_t upgrade_level(const struct state_store_ops *ops, struct state_snapshot *snapshot,
                       uint8_t before[TX_ID_SIZE])
{
    struct state_object object;
    if (ops->get(snapshot, &upgrade_key, &object, NULL) != 0)
        return 0;
    if (before)
        memcpy(before, object.tx_id, TX_ID_SIZE);
    return upgrade_level_of(&object);
}

int upgrade_level_at(struct state_view *view, uint32_t *level, struct err *err)
{
    struct state_object object;
    int rc = state_view_get(view, &upgrade_key, &object, err);
    *level = rc ? 0 : upgrade_level_of(&object);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

struct tx *upgrade_tx(uint32_t level, uint32_t from, const uint8_t before[TX_ID_SIZE])
{
    static const char *const groups[] = {REGISTRY_USER_GROUP};
    struct tx *tx = tx_new();
    buf_auto struct buf content = BUF_INIT;
    buf_printf(&content, "{\"level\":%u}", level);
    tx_set_user(tx, REGISTRY_USER, groups, 1);
    tx_set_verb(tx, from ? "update" : "create", "");
    if (from) {
        struct tx_input input = {.kind = TX_INPUT_DIRECT, .key = upgrade_key};
        memcpy(input.tx_id, before, TX_ID_SIZE);
        tx_add_input(tx, &input);
    }
    tx_add_output(tx, &(struct tx_output){.op = TX_OUTPUT_PUT,
                                          .key = upgrade_key,
                                          .uid = "",
                                          .encoding = TX_CONTENT_PLAIN,
                                          .content = (const uint8_t *)content.data,
                                          .content_len = content.len});
    return tx;
}
