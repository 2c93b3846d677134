/*
 * The log of this cluster's validator sets, each signed by members of the one before. It is in the state, and
 * is never pruned, so a linked cluster can follow it after any time.
 */
#include "links/links_internal.h"

#include "base/hex.h"
#include "base/log.h"
#include "base/worker.h"
#include "blockstore/final_state.h"
#include "ledger/quorum.h"
#include "links/bundle.h"
#include "validator/registry.h"
#include "context/feature_level.h"

#define PAGE_BYTES 16384

/* A reset carries the records of the old chain over, so the name has the chain in it. */
static char *record_name(const struct links *links, int64_t number)
{
    return mem_printf("%.16s.%010lld", links->chain.text, (long long)number);
}

static json_t *read_proof(struct links *links, int64_t number)
{
    mem_auto char *name = record_name(links, number);
    return link_record_read(links_store(links), LINKS_VALIDATORS, name).value;
}

bool links_log_has_begun(struct links *links)
{
    json_auto_t *first = read_proof(links, 1);
    return first != NULL;
}

struct reading {
    struct links *links;
    json_t *keys;  /* of the active validators, as members */
    int64_t count; /* of sets in the log */
};

static void note(void *arg, const struct state_object *object)
{
    struct reading *reading = arg;
    struct registry_validator validator;
    if (!registry_is_key(&object->key))
        reading->count += !strncmp(object->key.name, reading->links->chain.text, 16);
    else if (!registry_parse(&validator, object->key.name, object->content, object->content_len, NULL) &&
             registry_votes(&validator))
        json_object_set_new(reading->keys, link_hex(validator.key).text, json_true());
}

/* The set that would be recorded next, by the state at *height. *last is the newest in the log, or NULL. */
static json_t *next_set(struct links *links, uint64_t *height, json_t **last, struct err *err)
{
    static const struct resource_key kinds[] = {{REGISTRY_GROUP, REGISTRY_VALIDATORS, NULL, NULL},
                                                {LINKS_GROUP, LINKS_VALIDATORS, NULL, NULL}};
    json_auto_t *members = json_object();
    struct reading reading = {links, members, 0};
    if (blockstore_read_final(links_store(links), &(struct blockstore_final_read){kinds, 2, note, &reading},
                              height, err))
        return NULL;
    size_t count;
    mem_auto const char **sorted = json_sorted_keys(members, &count);
    json_auto_t *proof = read_proof(links, reading.count), *keys = json_array();
    for (size_t i = 0; i < count; i++)
        json_array_append_new(keys, json_string(sorted[i]));
    *last = json_incref(json_at(proof, "statement"));
    return json_pack("{ss ss sI sI ss sb sO}", "type", "validators", "chain", links->chain.text, "number",
                     (json_int_t)reading.count + 1, "height", (json_int_t)*height, "previous",
                     statement_digest(*last).text, "byzantine",
                     ledger_is_byzantine(api_ledger(links->server)), "keys", keys);
}

int links_check_set(struct links *links, const json_t *statement, struct err *err)
{
    uint64_t height = links_final_height(links);
    json_auto_t *last = NULL, *next = next_set(links, &height, &last, err);
    if (!next)
        return err->code;
    json_set_int(next, "height", json_int_or(0, statement, "height"));
    return json_equal(next, statement) ? 0 : err_set(err, ERR_CONFLICT, "the validator set has changed");
}

/* Those who have only lost their seats in the committee can still sign. */
static size_t count_demoted(struct links *links, const json_t *last_keys, const json_t *next_keys)
{
    const struct state_store_ops *ops = ledger_store_ops(api_ledger(links->server));
    struct state_snapshot *snapshot = ops->snapshot_begin(links_store(links));
    mem_auto struct registry_validator *all = NULL;
    size_t count = registry_load(&all, ops, snapshot), demoted = 0;
    ops->snapshot_end(snapshot);
    for (size_t i = 0; i < count; i++) {
        const struct link_hex key = link_hex(all[i].key);
        demoted += all[i].phase == REGISTRY_ACTING && bundle_lists(last_keys, key.text) &&
                   !bundle_lists(next_keys, key.text);
    }
    return demoted;
}

/* If too few members of the last set are left, nobody can sign the next. It is recorded all the same, for new
 * identities; clusters that trust an earlier set refuse it. */
static size_t signatures_needed(struct links *links, const json_t *last, const json_t *next)
{
    const json_t *keys = json_at(last, "keys");
    size_t left = count_demoted(links, keys, json_at(next, "keys")), needed = statement_handover_quorum(last);
    for (size_t i = 0; i < json_array_size(keys); i++)
        left += bundle_lists(json_at(next, "keys"), json_or_empty_(json_array_get(keys, i)));
    return left < needed ? 0 : needed;
}

static json_t *record_set(struct links *links, struct err *err)
{
    uint64_t height = links_final_height(links);
    json_auto_t *last = NULL, *next = next_set(links, &height, &last, err);
    if (!next)
        return NULL;
    if (json_equal(json_at(last, "keys"), json_at(next, "keys")))
        return json_incref(last);
    mem_auto char *name = record_name(links, json_int_or(0, next, "number"));
    const struct link_record record = {.key = {LINKS_GROUP, LINKS_VALIDATORS, "", name}};
    json_auto_t *proof = links_prove(links, next, last, signatures_needed(links, last, next), err);
    if (!proof && err->code == ERR_UNAVAILABLE && ledger_reach(api_ledger(links->server)).committee)
        err_wrap(err, "former voters have to sign (start those that are down, or use `katena node remove`)");
    if (!proof || link_record_write(links, &record, proof, err))
        return NULL;
    log_info("links", "recorded validator set %lld", (long long)json_int_or(0, next, "number"));
    return json_incref(next);
}

json_t *links_current_set(struct links *links, struct err *err)
{
    pthread_mutex_lock(&links->log_lock);
    json_t *set = record_set(links, err);
    /* Another node's record is about to become final. */
    for (int i = 0; !set && err->code == ERR_EXISTS && i < 5 && links_sleep(links, LINKS_SECOND_US / 2); i++)
        set = record_set(links, err);
    pthread_mutex_unlock(&links->log_lock);
    return set;
}

json_t *links_log_page(struct links *links, int64_t from, const json_t *set, bool *complete)
{
    buf_auto struct buf text = BUF_INIT;
    json_t *page = json_array();
    int64_t number = from > 1 ? from : 1, last = json_int_or(0, set, "number");
    for (; number <= last && (text.len < PAGE_BYTES || json_array_size(page) < 2); number++) {
        json_t *proof = read_proof(links, number) ?: json_object();
        if (number == from) /* it is trusted already */
            json_object_del(proof, "signatures");
        json_dump_buf(&text, proof);
        json_array_append_new(page, proof);
    }
    *complete = number > last;
    return page;
}

/* Records a change at once, while the nodes that have to sign it are still members. */
int64_t links_log_run(void *arg)
{
    struct links *links = arg;
    struct err err;
    uint64_t head = BLOCKSTORE_AT_HEAD;
    if (!client_owns(links->writer, &links_cluster_links, LINKS_VALIDATORS, strlen(LINKS_VALIDATORS)))
        return RECONCILE_NEVER;
    json_auto_t *set = links_current_set(links, &err), *last = NULL,
                *coming = next_set(links, &head, &last, &err);
    return json_equal(json_at(set, "keys"), json_at(coming, "keys")) ? RECONCILE_NEVER : RECONCILE_FAILED;
}

json_t *links_identity(struct links *links, struct err *err)
{
    if (feature_level_require(links->server, LINK_LEVEL, "a cluster link", err))
        return NULL;
    json_auto_t *set = links_current_set(links, err);
    if (!set)
        return NULL;
    struct link_identity identity = {.trust.number = (uint32_t)json_int_or(0, set, "number")};
    memcpy(identity.key, links->keys.public_key, LINK_KEY_SIZE);
    memcpy(identity.chain, ledger_chain_id(api_ledger(links->server)), LINK_HASH_SIZE);
    hex_decode(identity.trust.digest, LINK_HASH_SIZE, statement_digest(set).text);
    mem_auto char *text = link_identity_print(&identity);
    return json_pack("{ss}", "identity", text);
}
