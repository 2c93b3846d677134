/*
 * Finds and repairs damage in a backup. Each round reads a share of the stored files. A chunk that is
 * recorded as damaged (chunks.h) no longer counts as stored, and the files that need it are read again. Equal
 * data gives an equal chunk, so that also repairs the older restore points.
 */
#include "backup/round_internal.h"

#include "backup/point.h"
#include "backup/run.h"
#include "base/clock.h"
#include "base/hex.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/rand.h"
#include "base/timefmt.h"
#include "codec/json.h"

#include <string.h>
#include <sys/param.h>

#define SECOND_US INT64_C(1000000)
#define CYCLE_S (UINT64_C(86400) * 7) /* in which all chunks are read */
#define SHARE_MIN 16                  /* files of a round, unless their download may cost money */
#define TIME_SHARE 10                 /* one part in so many of the interval between rounds */
#define TIME_MIN_US (5 * SECOND_US)
#define NAMED_MAX 10

void round_memory_free(struct round_memory *memory)
{
    json_decref(memory->unrepaired);
    json_decref(memory->subvolumes);
    free(memory->report);
}

/* ---- finding ---- */

/* A new process begins anywhere, so that a node that restarts often reads all chunks too. */
static int scrub(struct round *r, struct err *err)
{
    const struct backup_options *options = r->setup->options;
    char *cursor = r->memory->cursor;
    size_t count, next = 0, least = r->requested || *options->target == '/' ? SHARE_MIN : 1;
    mem_auto const char **names = json_sorted_keys(r->chunks.stored, &count);
    size_t share = MAX(count * MIN((uint64_t)(options->every_us / SECOND_US), CYCLE_S) / CYCLE_S + 1, least);
    int64_t until_us = clock_mono_us() + MAX(options->every_us / TIME_SHARE, TIME_MIN_US);
    if (r->requested)
        until_us = clock_mono_us() + TIME_MIN_US;
    if (!*cursor && count)
        next = rand_below((uint32_t)count);
    while (*cursor && next < count && strcmp(names[next], cursor) <= 0)
        next++;
    for (size_t i = 0; i < share && i < count && clock_mono_us() < until_us && !*r->final_us; i++) {
        snprintf(cursor, CHUNK_NAME_MAX, "%s", names[next + i < count ? next + i : next + i - count]);
        int rc = chunks_check(r->chunks.vault, cursor, err);
        if (rc && !chunks_is_damage(rc))
            return rc;
        if (rc) /* a full target takes no record */
            json_object_set_new(r->damaged, cursor, json_true());
    }
    if (*r->final_us)
        return 0;
    return run_scrub(r->chunks.vault, &r->memory->part_cursor, *options->target == '/' ? SHARE_MIN : 1, err);
}

/* The names are hashes already. */
static uint64_t fingerprint(const json_t *chunks)
{
    uint64_t sum = 1;
    const char *name;
    json_t *value;
    json_object_foreach((json_t *)chunks, name, value)
    {
        uint64_t words[(CHUNK_ID_SIZE + 7) / 8] = {0};
        hex_decode((uint8_t *)words, CHUNK_ID_SIZE, name);
        sum += words[0];
    }
    return sum;
}

/* To check the point before takes a request for each large file. So that is done only when the chunks are not
 * those that the last round left. */
int round_find_damage(struct round *r, struct err *err)
{
    const char *chunk;
    json_t *value;
    if (!r->final && !r->only_agents &&
        scrub(r, err)) { /* a target that refuses to return old data may still take new data */
        err_wrap(err, "reading back old data");
        round_failed(r, err);
    }
    if (chunks_list_damaged(r->chunks.vault, r->damaged, err))
        return err->code;
    json_object_foreach(r->damaged, chunk, value) json_object_del(r->chunks.stored, chunk);
    r->suspects = fingerprint(r->chunks.stored) != r->memory->fingerprint;
    r->memory->fingerprint = 0;
    return 0;
}

bool round_may_reuse(struct round *r, const char *file)
{
    if (!r->suspects)
        return true;
    json_auto_t *used = json_object();
    const char *chunk;
    json_t *value;
    struct err err;
    bool intact = !copy_file_mark(r->chunks.vault, file, used, &err);
    json_object_foreach(used, chunk, value)
    {
        if (json_object_get(r->chunks.stored, chunk))
            continue;
        intact = false;
        if (!json_object_get(r->damaged, chunk)) /* older points need it too */
            chunks_record_damage(r->chunks.vault, chunk, &err);
        json_object_set_new(r->damaged, chunk, json_true());
    }
    return intact;
}

/* ---- what stays damaged ---- */

struct search {
    struct repository *vault;
    json_t *unmet, *used; /* damaged chunks that no item has needed so far; all that one has */
    json_t *labels;       /* of the items that are hit, as members */
};

static int search_item(void *arg, const struct point_item *item, struct err *err)
{
    struct search *s = arg;
    const char *chunk;
    json_t *value;
    void *next;
    size_t before = json_object_size(s->used);
    int rc = point_mark_copy(s->vault, item->copy, s->used, err);
    if (json_object_size(s->used) == before)
        return chunks_is_damage(rc) ? 0 : rc;
    json_object_foreach_safe(s->unmet, next, chunk, value)
    {
        if (!json_object_get(s->used, chunk))
            continue;
        json_object_set_new(s->labels, item->label, json_true());
        json_object_del(s->unmet, chunk);
    }
    return chunks_is_damage(rc) ? 0 : rc;
}

static char *describe(const json_t *labels, int64_t time_us)
{
    struct buf text = BUF_INIT;
    char time[TIMEFMT_MAX];
    size_t count;
    mem_auto const char **names = json_sorted_keys(labels, &count);
    timefmt_seconds(time, time_us / SECOND_US);
    buf_printf(
        &text,
        "the copy of %s, and perhaps earlier ones, has damaged data that the node no longer has:", time);
    for (size_t i = 0; i < MIN(count, NAMED_MAX); i++)
        buf_printf(&text, "%s %s", i ? "," : "", names[i]);
    if (count > NAMED_MAX)
        buf_printf(&text, " and %zu more", count - NAMED_MAX);
    return buf_steal(&text);
}

/* A chunk that no point needs keeps its record until it is pruned, or a later point would take it over. */
static int forget_unneeded(struct repository *vault, json_t *unneeded, json_t *damaged, struct err *err)
{
    const char *chunk;
    json_t *value;
    json_object_foreach(unneeded, chunk, value)
    {
        if (chunks_check(vault, chunk, err) != ERR_NOT_FOUND)
            continue;
        if (chunks_forget_damage(vault, chunk, err))
            return err->code;
        json_object_del(damaged, chunk);
    }
    return 0;
}

/* Searches the points for the damaged chunks, the newest first. *current: that one needs some. */
static int assess(struct round *r, json_t *damaged, char **report, bool *current, struct err *err)
{
    json_auto_t *unmet = json_copy(damaged), *used = json_object(), *labels = json_object();
    struct search s = {r->chunks.vault, unmet, used, labels};
    numbers_auto struct numbers times = {0};
    int64_t latest_us = 0;
    int rc = json_object_size(unmet) ? repository_numbers(s.vault, POINTS, &times, err) : 0;
    for (size_t i = times.count; !rc && json_object_size(unmet) && i-- > 0;) {
        json_auto_t *point = NULL;
        rc = repository_get_json(s.vault, repository_numbered(POINTS, times.at[i]).text, &point, err);
        rc = chunks_is_damage(rc) ? 0 : rc ?: point_each(point, search_item, &s, err);
        if (!latest_us && json_object_size(labels))
            latest_us = times.at[i];
    }
    rc = rc ?: forget_unneeded(s.vault, unmet, damaged, err);
    *report = !rc && latest_us ? describe(labels, latest_us) : NULL;
    *current = *report && latest_us == numbers_until(&times, INT64_MAX);
    return rc;
}

/* Takes those out of `damaged` that can be read now. A scheduled round does not read one again that it has
 * neither found nor stored. */
static int drop_repaired(struct round *r, json_t *damaged, struct err *err)
{
    const char *chunk;
    json_t *value;
    void *next;
    json_object_foreach_safe(damaged, next, chunk, value)
    {
        if (!r->requested && json_object_get(r->memory->unrepaired, chunk) &&
            !json_object_get(r->chunks.stored, chunk))
            continue;
        int rc = chunks_check(r->chunks.vault, chunk, err);
        if (chunks_is_damage(rc))
            continue;
        if (rc || chunks_forget_damage(r->chunks.vault, chunk, err))
            return err->code;
        log_info("backup", "the damaged chunk %s is repaired", chunk);
        json_object_del(damaged, chunk);
    }
    return 0;
}

int round_settle_damage(struct round *r, struct err *err)
{
    struct round_memory *memory = r->memory;
    json_auto_t *damaged = json_object();
    const char *chunk;
    json_t *value;
    if (chunks_list_damaged(r->chunks.vault, damaged, err) || drop_repaired(r, damaged, err))
        return err->code;
    json_object_foreach(damaged, chunk, value)
    {
        if (json_object_get(r->chunks.stored, chunk))
            return err_set(err, ERR_STALE, "chunk %s of the backup is damaged", chunk);
    }
    char *report = NULL;
    bool current = false;
    if (r->suspects || !json_equal(damaged, memory->unrepaired)) {
        if (assess(r, damaged, &report, &current, err))
            return err->code;
        if (report && !memory->report)
            log_warn("backup", "%s", report);
        json_decref(memory->unrepaired);
        free(memory->report);
        memory->unrepaired = json_incref(damaged);
        memory->report = report;
    }
    if (!r->failure.code && !current && !(r->suspects && r->only_agents))
        memory->fingerprint = fingerprint(r->chunks.stored);
    return current ? err_set(err, ERR_CORRUPT, "%s", report) : 0;
}
