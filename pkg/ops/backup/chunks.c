/* See chunks.h. */
#include "backup/chunks.h"

#include "base/clock.h"
#include "base/hex.h"

#include <sodium.h>
#include <string.h>
#include <sys/param.h>

/* Half a MiB on average: the least, and then until so many bits of the rolling hash are zero. */
#define CHUNK_MIN (256u << 10)
#define CUT_BITS 18
#define CHUNK_MAX (2u << 20)

#define DAMAGED "damaged"

/* In sixteen folders: few to list. */
static struct repository_name file_of(const char *chunk)
{
    struct repository_name name;
    snprintf(name.text, sizeof(name.text), "chunks/%.1s/%.40s", chunk, chunk);
    return name;
}

static void drop_other_files(json_t *names)
{
    uint8_t id[CHUNK_ID_SIZE];
    const char *name;
    json_t *value;
    void *next;
    json_object_foreach_safe(names, next, name, value)
    {
        if (!hex_decode(id, sizeof(id), name))
            json_object_del(names, name);
    }
}

int chunks_list(struct repository *vault, json_t *names, struct err *err)
{
    int rc = 0;
    for (const char *digit = "0123456789abcdef"; *digit && !rc; digit++) {
        char folder[16];
        snprintf(folder, sizeof(folder), "chunks/%c", *digit);
        rc = repository_list(vault, folder, names, err);
    }
    drop_other_files(names);
    return rc;
}

/* ---- damage ---- */

static struct repository_name record_of(const char *chunk)
{
    struct repository_name name;
    snprintf(name.text, sizeof(name.text), DAMAGED "/%.40s", chunk);
    return name;
}

int chunks_list_damaged(struct repository *vault, json_t *names, struct err *err)
{
    int rc = repository_list(vault, DAMAGED, names, err);
    drop_other_files(names);
    return rc;
}

int chunks_record_damage(struct repository *vault, const char *chunk, struct err *err)
{
    return repository_put(vault, record_of(chunk).text, "", 0, err);
}

int chunks_forget_damage(struct repository *vault, const char *chunk, struct err *err)
{
    return repository_remove(vault, record_of(chunk).text, err);
}

int chunks_get(struct repository *vault, const char *chunk, struct buf *out, struct err *err)
{
    int rc = repository_get(vault, file_of(chunk).text, out, err);
    if (chunks_is_damage(rc) && *chunk)
        chunks_record_damage(vault, chunk, &(struct err){0}); /* a reader may have no right to write */
    return rc;
}

/* ---- the chunks of agents ---- */

void chunks_tag_as(struct repository *vault, const char *uid)
{
    uint8_t key[BACKUP_KEY_SIZE];
    crypto_generichash(key, sizeof(key), (const uint8_t *)uid, strlen(uid), vault->chunk_key, sizeof(key));
    memcpy(vault->chunk_key, key, sizeof(key));
    explicit_bzero(key, sizeof(key));
    vault->tags_chunks = true;
}

static void put_tag(uint8_t out[CHUNK_TAG_SIZE], const struct repository *vault)
{
    uint8_t hash[crypto_generichash_BYTES];
    crypto_generichash(hash, sizeof(hash), vault->chunk_key, BACKUP_KEY_SIZE, NULL, 0);
    memcpy(out, hash, CHUNK_TAG_SIZE);
}

struct chunk_tag chunks_tag(const struct repository *vault)
{
    uint8_t bytes[CHUNK_TAG_SIZE];
    struct chunk_tag tag;
    put_tag(bytes, vault);
    hex_encode(tag.text, bytes, sizeof(bytes));
    return tag;
}

const char *chunks_tag_of(const char *chunk)
{
    return strlen(chunk) == CHUNK_NAME_MAX - 1 ? chunk + (size_t)2 * (CHUNK_ID_SIZE - CHUNK_TAG_SIZE) : "";
}

/* ---- writing ---- */

void chunks_begin(struct chunk_writer *w, struct chunks *to)
{
    *w = (struct chunk_writer){.to = to};
    randombytes_buf_deterministic(w->gear, sizeof(w->gear), to->vault->chunk_key);
}

void chunk_writer_free(struct chunk_writer *w)
{
    buf_free(&w->chunk);
    buf_free(&w->ids);
}

static int check_deadline(const struct chunks *to, struct err *err)
{
    return to->deadline_us && clock_mono_us() > to->deadline_us ? err_set(err, ERR_TIMEOUT, "it timed out")
                                                                : 0;
}

int chunks_may_go_on(const struct chunks *to, struct err *err)
{
    return check_deadline(to, err) ?: repository_may_go_on(to->vault, err);
}

static int store(struct chunks *to, const void *bytes, size_t len, uint8_t id[CHUNK_ID_SIZE], struct err *err)
{
    char name[CHUNK_NAME_MAX];
    crypto_generichash(id, CHUNK_ID_SIZE, bytes, len, to->vault->chunk_key, BACKUP_KEY_SIZE);
    if (to->vault->tags_chunks)
        put_tag(id + CHUNK_ID_SIZE - CHUNK_TAG_SIZE, to->vault);
    hex_encode(name, id, CHUNK_ID_SIZE);
    if (check_deadline(to, err))
        return ERR_TIMEOUT;
    if (json_object_get(to->stored, name))
        return repository_may_go_on(to->vault, err);
    if (to->spool)
        return spool_add(to->spool, bytes, len, err);
    int rc = repository_put(to->vault, file_of(name).text, bytes, len, err);
    if (!rc)
        json_object_set_new(to->stored, name, json_true());
    return rc;
}

static int end_chunk(struct chunk_writer *w, struct err *err)
{
    uint8_t id[CHUNK_ID_SIZE];
    int rc = store(w->to, w->chunk.data, w->chunk.len, id, err);
    buf_append(&w->ids, id, sizeof(id));
    buf_clear(&w->chunk);
    w->rolling = 0;
    return rc;
}

/* How many of the bytes end the chunk at hand; 0: it goes on behind them. */
static size_t find_cut(struct chunk_writer *w, const uint8_t *bytes, size_t len)
{
    size_t have = w->chunk.len;
    uint64_t rolling = w->rolling;
    for (size_t i = have < CHUNK_MIN ? CHUNK_MIN - have : 0; i < len; i++) {
        rolling = (rolling << 1) + w->gear[bytes[i]];
        if (!(rolling >> (64 - CUT_BITS)) || have + i + 1 == CHUNK_MAX)
            return i + 1;
    }
    w->rolling = rolling;
    return 0;
}

int chunks_write_to_cut(struct chunk_writer *w, const void *bytes, size_t len, size_t *taken, struct err *err)
{
    size_t cut = find_cut(w, bytes, len);
    *taken = cut ?: len;
    buf_append(&w->chunk, bytes, *taken);
    return cut ? end_chunk(w, err) : 0;
}

int chunks_write(void *writer, const void *bytes, size_t len, struct err *err)
{
    int rc = 0;
    for (size_t done = 0, taken; !rc && done < len; done += taken)
        rc = chunks_write_to_cut(writer, (const char *)bytes + done, len - done, &taken, err);
    return rc;
}

bool chunks_reuse(struct chunk_writer *w, const uint8_t id[CHUNK_ID_SIZE])
{
    char name[CHUNK_NAME_MAX];
    hex_encode(name, id, CHUNK_ID_SIZE);
    if (!json_object_get(w->to->stored, name))
        return false;
    buf_append(&w->ids, id, CHUNK_ID_SIZE);
    return true;
}

int chunks_put(void *chunks, const void *bytes, size_t len, struct err *err)
{
    uint8_t id[CHUNK_ID_SIZE];
    return store(chunks, bytes, len, id, err);
}

int chunks_unspool(struct chunks *chunks, struct spool *spool, struct err *err)
{
    return spool_read(spool, chunks_put, chunks, err);
}

int chunks_finish(struct chunk_writer *w, char stream[CHUNK_NAME_MAX], struct err *err)
{
    uint8_t id[CHUNK_ID_SIZE];
    int rc = w->chunk.len ? end_chunk(w, err) : 0;
    if (!rc)
        rc = store(w->to, buf_str(&w->ids), w->ids.len, id, err);
    if (!rc)
        hex_encode(stream, id, sizeof(id));
    return rc;
}

/* ---- reading ---- */

int chunks_open(struct chunk_reader *r, struct repository *vault, const char *stream, struct err *err)
{
    *r = (struct chunk_reader){.vault = vault};
    return chunks_get(vault, stream, &r->ids, err);
}

void chunk_reader_free(struct chunk_reader *r)
{
    buf_free(&r->chunk);
    buf_free(&r->ids);
}

static bool next_name(struct chunk_reader *r, char name[CHUNK_NAME_MAX])
{
    if (r->next + CHUNK_ID_SIZE > r->ids.len)
        return false;
    hex_encode(name, (const uint8_t *)r->ids.data + r->next, CHUNK_ID_SIZE);
    r->next += CHUNK_ID_SIZE;
    return true;
}

int chunks_next(struct chunk_reader *r, struct err *err)
{
    char name[CHUNK_NAME_MAX];
    buf_clear(&r->chunk);
    r->taken = 0;
    return next_name(r, name) ? chunks_get(r->vault, name, &r->chunk, err) : 0;
}

int chunks_read(void *reader, void *out, size_t len, struct err *err)
{
    struct chunk_reader *r = reader;
    for (size_t done = 0, n; done < len; done += n, r->taken += n) {
        int rc = r->taken == r->chunk.len ? chunks_next(r, err) : 0;
        if (rc || !r->chunk.len)
            return rc ?: err_set(err, ERR_CORRUPT, "a stream in the backup is truncated");
        n = MIN(len - done, r->chunk.len - r->taken);
        memcpy((char *)out + done, r->chunk.data + r->taken, n);
    }
    return 0;
}

int chunks_check(struct repository *vault, const char *chunk, struct err *err)
{
    buf_auto struct buf bytes = BUF_INIT;
    return chunks_get(vault, chunk, &bytes, err);
}

/* ---- forgetting ---- */

int chunks_mark(struct repository *vault, const char *stream, json_t *used, struct err *err)
{
    if (json_object_get(used, stream))
        return 0;
    chunk_reader_auto struct chunk_reader reader;
    int rc = chunks_open(&reader, vault, stream, err);
    json_object_set_new(used, stream, json_true());
    for (char name[CHUNK_NAME_MAX]; !rc && next_name(&reader, name);)
        json_object_set_new(used, name, json_true());
    return rc;
}

int chunks_sweep(struct repository *vault, const json_t *used, const json_t *spared, struct err *err)
{
    json_auto_t *stored = json_object();
    const char *name;
    json_t *value;
    int rc = chunks_list(vault, stored, err);
    json_object_foreach(stored, name, value)
    {
        if (!rc && !json_object_get(used, name) && !json_object_get(spared, chunks_tag_of(name)))
            rc = repository_remove(vault, file_of(name).text, err);
    }
    return rc;
}
