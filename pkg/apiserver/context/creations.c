/* See creations.h. */
#include "context/creations.h"

#include "base/mem.h"
#include "blockstore/blockstore.h"
#include "codec/json.h"
#include "ledger/member_view.h"

#include <pthread.h>
#include <string.h>

struct creations {
    struct ledger *ledger;
    pthread_mutex_t lock;
    uint64_t final_height, height; /* the blocks after the first, up to the second, were read */
    uint8_t hash[HASH_SIZE];       /* of the last one */
    json_t *created;               /* UID -> the bytes of a struct creation */
    json_t *produced;              /* a member's key -> the position of its newest block */
};

struct creation {
    uint64_t rv; /* of its block */
    uint8_t accepted_by[TX_KEY_SIZE];
};

struct creations *creations_new(struct ledger *ledger)
{
    struct creations *c = mem_alloc(sizeof(*c));
    *c = (struct creations){.ledger = ledger, .created = json_object(), .produced = json_object()};
    pthread_mutex_init(&c->lock, NULL);
    return c;
}

void creations_free(struct creations *c)
{
    json_decref(c->created);
    json_decref(c->produced);
    pthread_mutex_destroy(&c->lock);
    free(c);
}

static bool creates(const struct tx *tx, const struct tx_output *output)
{
    for (size_t i = 0; i < tx->input_count; i++)
        if (tx->inputs[i].kind == TX_INPUT_DIRECT && !key_compare(&tx->inputs[i].key, &output->key))
            return false;
    return *output->uid;
}

static void note_block(struct creations *c, const struct block *block)
{
    struct creation creation = {.rv = block_head_rv(&block->header)};
    for (uint32_t t = 0; t < block->header.tx_count; t++) {
        const struct tx *tx = block->txs[t];
        memcpy(creation.accepted_by, tx->node_key, TX_KEY_SIZE);
        for (size_t i = 0; i < tx->output_count; i++)
            if (creates(tx, &tx->outputs[i]) && !json_object_get(c->created, tx->outputs[i].uid))
                json_object_set_new_nocheck(c->created, tx->outputs[i].uid,
                                            json_stringn_nocheck((const char *)&creation, sizeof(creation)));
    }
    json_object_setn_new_nocheck(c->produced, (const char *)block->header.producer, TX_KEY_SIZE,
                                 json_integer((json_int_t)creation.rv));
    c->height = block->header.height;
    memcpy(c->hash, block->header.hash, HASH_SIZE);
}

/* Starts over when more is final, or the branch is another one. False: the blocks cannot be read. */
static bool read_blocks(struct creations *c)
{
    struct err err;
    struct block_header last;
    struct blockstore *store = ledger_store(c->ledger);
    uint64_t final_height = ledger_final_height(c->ledger);
    if (final_height != c->final_height || blockstore_header_at(store, c->height, &last, &err) ||
        memcmp(last.hash, c->hash, HASH_SIZE) != 0) {
        json_object_clear(c->created);
        json_object_clear(c->produced);
        c->final_height = c->height = final_height;
        if (blockstore_header_at(store, final_height, &last, &err))
            return false;
        memcpy(c->hash, last.hash, HASH_SIZE);
    }
    struct block *block;
    for (bool follows = true; follows && !blockstore_block_at(store, c->height + 1, &block, &err);) {
        follows = !memcmp(block->header.parent, c->hash, HASH_SIZE);
        if (follows)
            note_block(c, block);
        block_free(block);
    }
    return true;
}

static bool has_creation(const struct creations *c, const struct absent_member *member,
                         const struct creation *creation)
{
    const json_t *produced = json_object_getn(c->produced, (const char *)member->key, TX_KEY_SIZE);
    return member->acknowledged_rv >= creation->rv ||
           (uint64_t)json_integer_value(produced) >= creation->rv ||
           !memcmp(member->key, creation->accepted_by, TX_KEY_SIZE);
}

bool creations_unknown_to(struct creations *c, const char *uid, const struct absent_member *absent,
                          size_t count)
{
    struct creation creation = {0};
    pthread_mutex_lock(&c->lock);
    const char *bytes = read_blocks(c) ? json_str(c->created, uid) : NULL;
    bool unknown = bytes != NULL;
    if (bytes)
        memcpy(&creation, bytes, sizeof(creation));
    for (size_t i = 0; unknown && i < count; i++)
        unknown = !has_creation(c, &absent[i], &creation);
    pthread_mutex_unlock(&c->lock);
    return unknown;
}
