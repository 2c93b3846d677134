/* See run.h. */
#include "backup/run.h"

#include "backup/chunks.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "chain/wire.h"
#include "codec/json.h"
#include "state/record.h"

#include <sys/param.h>

#define PARTS "objects"

void run_put_entry(struct buf *part, int64_t time_us, bool deleted, const struct state_object *object)
{
    buf_auto struct buf record = BUF_INIT;
    struct state_object told = *object;
    if (deleted)
        told.content_len = 0;
    state_record_encode(&record, &told);
    wire_put_u64(part, (uint64_t)time_us);
    wire_put_u8(part, deleted);
    wire_put_bytes(part, record.data, record.len);
}

struct repository_name run_part_name(int64_t run, int64_t number)
{
    return repository_numbered(repository_numbered(PARTS, run).text, number);
}

struct repository_name run_damage_name(int64_t run)
{
    return repository_numbered("damaged-runs", run);
}

/* ---- reading ---- */

static int get_part(struct repository *vault, int64_t run, int64_t number, struct buf *part, struct err *err)
{
    int rc = repository_get(vault, run_part_name(run, number).text, part, err);
    if (chunks_is_damage(rc)) /* a reader may have no right to write */
        repository_put(vault, run_damage_name(run).text, "", 0, &(struct err){0});
    return rc;
}

void moment_free(struct moment *moment)
{
    json_decref(moment->head);
    json_decref(moment->records);
}

/* It points into its part. */
struct run_entry {
    int64_t time_us; /* 0 in a base */
    bool deleted;
    const void *record;
    size_t size;
    struct state_object object;
};

static int read_entry(struct wire_reader *in, struct run_entry *out, struct err *err)
{
    out->time_us = (int64_t)wire_get_u64(in);
    out->deleted = wire_get_u8(in);
    out->record = wire_get_bytes(in, TARGET_FILE_MAX, &out->size);
    if (in->bad || !state_record_decode(&out->object, out->record, out->size))
        return err_set(err, ERR_CORRUPT, "an object of the backup cannot be read");
    return 0;
}

int moment_apply(struct moment *moment, const void *part, size_t len, int64_t until_us, struct err *err)
{
    for (struct wire_reader in = wire_reader(part, len); !wire_done(&in);) {
        buf_auto struct buf key = BUF_INIT;
        struct run_entry entry = {0};
        if (read_entry(&in, &entry, err))
            return ERR_CORRUPT;
        if (entry.time_us > until_us)
            return 1;
        key_encode(&key, &entry.object.key);
        if (entry.deleted)
            json_object_deln(moment->records, key.data, key.len);
        else
            json_object_setn_new_nocheck(moment->records, key.data, key.len,
                                         json_stringn_nocheck(entry.record, entry.size));
        moment->time_us = MAX(moment->time_us, entry.time_us);
        moment->rv = MAX(moment->rv, entry.object.rv);
    }
    return 0;
}

/* Damage tells the newest moment that it has spared. */
static int way_out(int rc, int64_t whole_us, struct err *err)
{
    char time[TIMEFMT_MAX];
    timefmt_micro(time, whole_us);
    return rc == ERR_CORRUPT || rc == ERR_NOT_FOUND
               ? err_wrap(err, "nothing later than --at %s can be read", time)
               : rc;
}

static int read_parts(struct moment *moment, struct repository *vault, int64_t run, int64_t at_us,
                      struct err *err)
{
    numbers_auto struct numbers parts = {0};
    buf_auto struct buf part = BUF_INIT;
    int rc = repository_numbers(vault, repository_numbered(PARTS, run).text, &parts, err);
    int64_t base = json_int_or(0, moment->head, "base"), last = numbers_until(&parts, INT64_MAX);
    for (int64_t n = 1; !rc && (n <= base || (n <= last && moment->time_us < at_us)); n++) {
        rc = get_part(vault, run, n, &part, err);
        if (rc)
            return way_out(rc, n <= base ? run - 1 : moment->time_us, err);
        rc = moment_apply(moment, part.data, part.len, at_us, err);
    }
    return rc < 0 ? rc : 0;
}

int moment_load(struct moment *out, struct repository *vault, int64_t at_us, struct err *err)
{
    numbers_auto struct numbers runs = {0};
    char first[TIMEFMT_MAX];
    *out = (struct moment){.records = json_object()};
    int rc = repository_numbers(vault, RUN_HEADS, &runs, err);
    if (rc || !runs.count)
        return rc ?: err_set(err, ERR_NOT_FOUND, "there is no backup of %s", vault->node);
    int64_t run = out->time_us = numbers_until(&runs, at_us);
    timefmt_micro(first, runs.at[0]);
    if (!run)
        return err_set(err, ERR_NOT_FOUND, "the oldest restore point in the backup of %s is %s", vault->node,
                       first);
    rc = repository_get_json(vault, repository_numbered(RUN_HEADS, run).text, &out->head, err);
    out->rv = (uint64_t)json_int_or(0, out->head, "rv");
    return rc ? rc : read_parts(out, vault, run, at_us, err);
}

int run_head_at(struct repository *vault, int64_t at_us, json_t **head, struct err *err)
{
    numbers_auto struct numbers runs = {0};
    return repository_numbers(vault, RUN_HEADS, &runs, err)
               ?: repository_get_json(vault, repository_numbered(RUN_HEADS, numbers_until(&runs, at_us)).text,
                                      head, err);
}

struct lifetime {
    const struct resource_key *key;
    const char *except;
    int64_t until_us;
    bool alive;
    int64_t last_us;
};

static bool counts_as_alive(const struct lifetime *life, const struct state_object *object)
{
    json_auto_t *parsed = object->encoding == TX_CONTENT_PLAIN
                              ? json_parse_stored(object->content, object->content_len, NULL)
                              : NULL;
    return !json_at(parsed, "metadata", "deletionTimestamp") &&
           !(life->except && !strcmp(json_str_or_empty(parsed, "metadata", "uid"), life->except));
}

/* 1: the part has entries after until_us, so no later part is needed; or ERR_CORRUPT. */
static int follow_part(struct lifetime *life, int64_t run, const struct buf *part, struct err *err)
{
    for (struct wire_reader in = wire_reader(part->data, part->len); !wire_done(&in);) {
        struct run_entry entry = {0};
        if (read_entry(&in, &entry, err))
            return ERR_CORRUPT;
        if (entry.time_us > life->until_us)
            return 1;
        bool was_alive = life->alive;
        if (!key_compare(&entry.object.key, life->key))
            life->alive = !entry.deleted && counts_as_alive(life, &entry.object);
        if (life->alive)
            life->last_us = MAX(run, entry.time_us);
        else if (was_alive)
            life->last_us = entry.time_us - 1;
    }
    return 0;
}

static int follow_run(struct lifetime *life, struct repository *vault, int64_t run, struct err *err)
{
    numbers_auto struct numbers parts = {0};
    buf_auto struct buf part = BUF_INIT;
    int rc = repository_numbers(vault, repository_numbered(PARTS, run).text, &parts, err);
    for (size_t p = 0; !rc && p < parts.count; p++)
        rc = repository_get(vault, run_part_name(run, parts.at[p]).text, &part, err)
                 ?: follow_part(life, run, &part, err);
    return rc < 0 ? rc : 0;
}

int run_last_alive(struct repository *vault, const struct resource_key *key, const char *except,
                   int64_t since_us, int64_t until_us, int64_t *time_us, struct err *err)
{
    numbers_auto struct numbers runs = {0};
    struct lifetime life = {.key = key, .except = except, .until_us = until_us};
    int rc = repository_numbers(vault, RUN_HEADS, &runs, err);
    for (size_t r = runs.count; !rc && !life.last_us && r-- > 0;) {
        if (runs.at[r] > until_us)
            continue;
        rc = follow_run(&life, vault, runs.at[r], err);
        if (life.alive && r + 1 < runs.count) /* it was deleted while the backup was interrupted */
            life.last_us = MIN(until_us, runs.at[r + 1] - 1);
        if (runs.at[r] < since_us)
            break;
    }
    *time_us = life.last_us >= since_us ? life.last_us : 0;
    return rc;
}

bool moment_find(const struct moment *moment, const struct resource_key *key, struct state_object *out)
{
    buf_auto struct buf bytes = BUF_INIT;
    key_encode(&bytes, key);
    const json_t *record = json_object_getn(moment->records, bytes.data, bytes.len);
    return record && state_record_decode(out, json_string_value(record), json_string_length(record));
}

static int by_key(const void *a, const void *b)
{
    return key_compare(&((const struct state_object *)a)->key, &((const struct state_object *)b)->key);
}

struct state_object *moment_objects(const struct moment *moment, size_t *count)
{
    struct state_object *all = mem_calloc(json_object_size(moment->records) + 1, sizeof(*all));
    const char *key;
    json_t *record;
    *count = 0;
    json_object_foreach(moment->records, key, record)
    {
        state_record_decode(&all[(*count)++], json_string_value(record), json_string_length(record));
    }
    qsort(all, *count, sizeof(*all), by_key);
    return all;
}

int run_scrub(struct repository *vault, int64_t *cursor, size_t count, struct err *err)
{
    numbers_auto struct numbers runs = {0}, parts = {0};
    buf_auto struct buf part = BUF_INIT;
    int rc = repository_numbers(vault, RUN_HEADS, &runs, err);
    int64_t run = numbers_until(&runs, INT64_MAX), missing = 1;
    if (rc || !run || (rc = repository_numbers(vault, repository_numbered(PARTS, run).text, &parts, err)))
        return rc;
    while ((size_t)missing <= parts.count && parts.at[missing - 1] == missing)
        missing++;
    if ((size_t)missing <= parts.count || !parts.count)
        rc = get_part(vault, run, missing, &part, err);
    for (size_t i = 0; !rc && i < MIN(count, parts.count); i++) {
        *cursor = *cursor % (int64_t)parts.count + 1;
        rc = get_part(vault, run, *cursor, &part, err);
    }
    return chunks_is_damage(rc) ? 0 : rc;
}

/* ---- forgetting ---- */

/* The head first: a run that has one is whole. */
static int remove_run(struct repository *vault, int64_t run, struct err *err)
{
    numbers_auto struct numbers parts = {0};
    int rc = repository_remove(vault, repository_numbered(RUN_HEADS, run).text, err);
    if (!rc)
        rc = repository_numbers(vault, repository_numbered(PARTS, run).text, &parts, err);
    rc = rc ?: repository_remove(vault, run_damage_name(run).text, err);
    for (size_t i = 0; !rc && i < parts.count; i++)
        rc = repository_remove(vault, run_part_name(run, parts.at[i]).text, err);
    return rc;
}

int runs_prune(struct repository *vault, int64_t keep_us, struct err *err)
{
    numbers_auto struct numbers whole = {0}, begun = {0};
    int rc =
        repository_numbers(vault, RUN_HEADS, &whole, err) ?: repository_numbers(vault, PARTS, &begun, err);
    if (rc || !whole.count)
        return rc;
    int64_t oldest = whole.at[numbers_expired(&whole, keep_us)], newest = whole.at[whole.count - 1];
    /* One behind the newest may be under way. */
    for (size_t i = 0; !rc && i < begun.count && begun.at[i] < newest; i++)
        if (begun.at[i] < oldest || numbers_until(&whole, begun.at[i]) != begun.at[i])
            rc = remove_run(vault, begun.at[i], err);
    return rc;
}
