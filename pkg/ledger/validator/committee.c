/* See committee.h. */
#include "validator/committee.h"

#include "base/hex.h"
#include "chain/hash.h"
#include "codec/json.h"

#include <string.h>

const struct resource_key committee_key = {REGISTRY_GROUP, COMMITTEE_SETTINGS, "", COMMITTEE_SETTINGS_NAME};

bool committee_is_key(const struct resource_key *key)
{
    return key_compare(key, &committee_key) == 0;
}

int committee_parse(struct committee *out, const void *content, size_t len, struct err *err)
{
    json_auto_t *object = json_parse_without_nul(content, len, NULL);
    int64_t size = json_int_or(0, object, "size"), absent_s = json_int_or(0, object, "absentSeconds");
    struct committee parsed = {.size = (uint32_t)size, .absent_s = (uint32_t)absent_s};
    *out = (struct committee){0};
    if (size < COMMITTEE_SIZE_MIN || size > COMMITTEE_SIZE_MAX)
        return err_set(err, ERR_INVALID, "size: must be between %d and %d", COMMITTEE_SIZE_MIN,
                       COMMITTEE_SIZE_MAX);
    if (absent_s < 1 || absent_s > COMMITTEE_ABSENT_MAX_S)
        return err_set(err, ERR_INVALID, "absentSeconds: must be between 1 and %d", COMMITTEE_ABSENT_MAX_S);
    if (!hex_decode(parsed.seed, VDF_SEED_SIZE, json_str_or_empty(object, "seed")))
        return err_set(err, ERR_INVALID, "seed: 64 hexadecimal digits are needed");
    *out = parsed;
    return 0;
}

struct committee committee_load(const struct state_store_ops *ops, struct state_snapshot *snapshot)
{
    struct committee committee = {0};
    struct state_object object;
    if (!ops->get(snapshot, &committee_key, &object, NULL) &&
        !committee_parse(&committee, object.content, object.content_len, NULL))
        memcpy(committee.tx_id, object.tx_id, TX_ID_SIZE);
    return committee;
}

struct tx *committee_tx(const struct committee *after, const struct committee *before)
{
    char seed[2 * VDF_SEED_SIZE + 1];
    hex_encode(seed, after->seed, VDF_SEED_SIZE);
    json_auto_t *content = json_pack("{sI ss sI}", "absentSeconds", (json_int_t)after->absent_s, "seed", seed,
                                     "size", (json_int_t)after->size);
    return registry_object_tx(&committee_key, content, before->size ? before->tx_id : NULL);
}

bool committee_is_in_use(const struct committee *committee, const struct registry_validator *validators,
                         size_t count)
{
    return (committee->size && count > committee->size) || registry_has_standby(validators, count);
}

enum registry_seat committee_first_seat(const struct committee *committee,
                                        const struct registry_validator *validators, size_t count)
{
    bool full = committee->size && count >= committee->size;
    return full || registry_has_standby(validators, count) ? SEAT_STANDBY : SEAT_VOTER;
}

/* ---- ballots ---- */

struct motion committee_motion(const struct registry_validator *validators, size_t count,
                               const struct registry_validator *subject)
{
    static const char tag[] = "katena motion";
    buf_auto struct buf bytes = BUF_INIT;
    buf_append(&bytes, tag, sizeof(tag));
    buf_append(&bytes, subject->key, TX_KEY_SIZE);
    buf_append(&bytes, subject->tx_id, TX_ID_SIZE);
    for (size_t i = 0; i < count; i++)
        if (registry_votes(&validators[i]))
            buf_append(&bytes, validators[i].tx_id, TX_ID_SIZE);
    uint8_t hash[HASH_SIZE];
    struct motion motion;
    hash_content(hash, bytes.data, bytes.len);
    hex_encode(motion.text, hash, HASH_SIZE);
    return motion;
}

bool ballot_is_key(const struct resource_key *key)
{
    return !strcmp(key->group, REGISTRY_GROUP) && !strcmp(key->resource, REGISTRY_BALLOTS);
}

struct resource_key ballot_key(const char *voter)
{
    return (struct resource_key){REGISTRY_GROUP, REGISTRY_BALLOTS, "", voter};
}

bool ballot_supports(const struct state_object *ballot, const struct motion *motion)
{
    json_auto_t *object = json_parse_without_nul(ballot->content, ballot->content_len, NULL);
    return !strcmp(json_str_or_empty(object, "motion"), motion->text);
}

struct tx *ballot_tx(const char *voter, const struct motion *motion, const uint8_t *before)
{
    const struct resource_key key = ballot_key(voter);
    json_auto_t *content = json_pack("{ss}", "motion", motion->text);
    return registry_object_tx(&key, content, before);
}
