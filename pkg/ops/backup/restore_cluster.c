/* See restore.h. The restored chain is like one after a cluster reset: its genesis carries the state over. */
#include "backup/restore_internal.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/mem.h"
#include "blockstore/dir.h"
#include "blockstore/snapshot.h"
#include "codec/base64.h"
#include "codec/json.h"
#include "ledger/node_key.h"
#include "state/entry.h"
#include "state/record.h"
#include "validator/registry.h"

static int bring_file(const char *data_dir, const char *name, const json_t *text, struct err *err)
{
    mem_auto char *path = mem_printf("%s/%s", data_dir, name);
    buf_auto struct buf bytes = BUF_INIT;
    if (!strcmp(name, "image-pulls.json"))
        return 0; /* it has come with the images */
    bool ours = !strcmp(name, "node.json") || (!strncmp(name, "pki/", 4) && !strchr(name + 4, '/'));
    if (!ours || !base64_decode(&bytes, json_or_empty_(text)))
        return err_set(err, ERR_CORRUPT, "the backup contains an unexpected file: %s", name);
    return file_replace(path, buf_str(&bytes), bytes.len, err);
}

struct objects {
    const struct state_object *next, *end;
};

/* The next chunk of a snapshot, without the members of the old cluster. sum may be NULL. False: there is
 * none. */
static bool next_chunk(struct objects *left, struct buf *chunk, struct lthash *sum)
{
    buf_clear(chunk);
    for (bool full = false; !full && left->next < left->end; left->next++) {
        buf_auto struct buf key = BUF_INIT, record = BUF_INIT;
        uint8_t entry[HASH_SIZE];
        if (registry_is_ruled(&left->next->key))
            continue;
        if (sum) {
            state_entry_rebuild(entry, left->next);
            lthash_add(sum, entry);
        }
        key_encode(&key, &left->next->key);
        state_record_encode(&record, left->next);
        full = snapshot_chunk_add(chunk, key.data, key.len, record.data, record.len);
    }
    return chunk->len;
}

static void make_manifest(struct buf *out, uint8_t chain_id[HASH_SIZE], const struct moment *moment,
                          struct objects left, const uint8_t *secret_key)
{
    struct snapshot_manifest m = {.header_count = 1};
    struct block_header last = {.time_us = block_time_of_rv(moment->rv)};
    buf_auto struct buf chunk = BUF_INIT;
    struct lthash sum;
    uint8_t digest[HASH_SIZE];
    lthash_init(&sum);
    for (; next_chunk(&left, &chunk, &sum); m.chunk_count++) {
        m.chunks = mem_reallocarray(m.chunks, m.chunk_count + 1, sizeof(*m.chunks));
        m.chunks[m.chunk_count].len = (uint32_t)chunk.len;
        hash_content(m.chunks[m.chunk_count].hash, chunk.data, chunk.len);
    }
    lthash_digest(digest, &sum);
    memcpy(last.hash, digest, HASH_SIZE); /* a backup has no blocks, and the genesis needs a parent */
    uint32_t flags = (uint32_t)json_int_or(0, moment->head, "flags") & BLOCK_SETTINGS;
    struct block *genesis = block_genesis_carrying(&last, digest, clock_wall_us(), flags, secret_key);
    m.genesis = genesis->header;
    m.headers = mem_dup(&m.genesis, sizeof(m.genesis));
    memcpy(chain_id, m.genesis.hash, HASH_SIZE);
    snapshot_manifest_encode(out, &m);
    snapshot_manifest_free(&m);
    block_free(genesis);
}

static int make_chain(const struct restore *r, uint8_t chain_id[HASH_SIZE], struct err *err)
{
    mem_auto char *dir = mem_printf("%s/chain", r->data_dir), *key_file = mem_printf("%s/node.key", dir);
    buf_auto struct buf bytes = BUF_INIT;
    struct blockstore_import *import;
    uint8_t secret_key[NODE_KEY_SIZE];
    size_t count;
    mem_auto struct state_object *all = moment_objects(&r->moment, &count);
    struct objects left = {all, all + count};
    int rc = dir_make(dir, err) ?: node_key_make(secret_key, key_file, err);
    if (rc)
        return rc;
    make_manifest(&bytes, chain_id, &r->moment, left, secret_key);
    explicit_bzero(secret_key, sizeof(secret_key));
    if (blockstore_import_begin(&import, dir, bytes.data, bytes.len, chain_id, err) < 0)
        return err->code;
    for (size_t i = 0; !rc && next_chunk(&left, &bytes, NULL); i++)
        rc = blockstore_import_chunk(import, i, bytes.data, bytes.len, err);
    if (rc)
        blockstore_import_abort(import);
    return rc ? rc : blockstore_import_finish(import, err);
}

int restore_cluster(struct restore *r, uint8_t chain_id[HASH_SIZE], struct err *err)
{
    mem_auto char *pki = mem_printf("%s/pki", r->data_dir);
    const char *name;
    json_t *text;
    int rc = dir_make(pki, err);
    json_object_foreach(json_at(r->moment.head, "files"), name, text) rc =
        rc ?: bring_file(r->data_dir, name, text, err);
    rc = rc ?: make_chain(r, chain_id, err);
    if (!rc)
        restore_begin_cluster(r, chain_id);
    return rc;
}
