/* See baseline.h. */
#include "replication/baseline.h"

#include "base/clock.h"
#include "base/fnv.h"
#include "pack/walk.h"

#include <endian.h>
#include <stdlib.h>
#include <sys/param.h>

#define MAGIC_LEN (sizeof(BASELINE_MAGIC) - 1)
#define SIGNAL_US INT64_C(1000000)

struct __attribute__((packed, may_alias)) pair {
    uint64_t key, value; /* with the lowest byte first */
};

struct scan {
    struct buf *made;       /* while a baseline is made; NULL while changes are counted */
    const struct buf *base; /* the other way round */
    uint64_t path, size;    /* of the file at hand: its hash, and its size in the baseline */
    int64_t changed;
};

int progress_check(struct progress *progress, struct err *err)
{
    if (progress->stopping && *progress->stopping)
        return err_set(err, ERR_UNAVAILABLE, "the node is stopping");
    if (!progress->waiting || clock_mono_us() < progress->signalled_us + SIGNAL_US)
        return 0;
    progress->signalled_us = clock_mono_us();
    return progress->waiting->write(progress->waiting->arg, "", 0, err);
}

static int check_progress(void *progress, struct err *err)
{
    return progress_check(progress, err);
}

struct pack_heartbeat progress_heartbeat(struct progress *progress)
{
    return (struct pack_heartbeat){check_progress, progress};
}

static int by_key(const void *a, const void *b)
{
    uint64_t x = le64toh(((const struct pair *)a)->key), y = le64toh(((const struct pair *)b)->key);
    return (x > y) - (x < y);
}

static const struct pair *find(const struct buf *base, uint64_t key)
{
    return bsearch(&(struct pair){.key = htole64(key)}, base->data + MAGIC_LEN,
                   (base->len - MAGIC_LEN) / sizeof(struct pair), sizeof(struct pair), by_key);
}

static void add(struct buf *made, uint64_t key, uint64_t value)
{
    if (made->len + sizeof(struct pair) <= BASELINE_MAX)
        buf_append(made, &(struct pair){htole64(key), htole64(value)}, sizeof(struct pair));
}

static uint64_t hash_number(uint64_t hash, uint64_t number)
{
    number = htole64(number);
    return fnv64(hash, &number, sizeof(number));
}

static uint64_t stamp_of(const struct stat *st)
{
    uint64_t hash = hash_number(FNV64_START, (uint64_t)st->st_size);
    return hash_number(hash_number(hash, (uint64_t)st->st_mtim.tv_sec), (uint64_t)st->st_mtim.tv_nsec);
}

static size_t block_size(uint64_t file_size)
{
    return file_size <= 64 << 10 ? 512 : file_size <= 256 << 20 ? 4096 : 65536;
}

static int scan_piece(void *arg, uint64_t offset, const char *data, size_t len, struct err *err)
{
    struct scan *s = arg;
    (void)err;
    size_t step = block_size(s->size);
    len = offset < s->size ? MIN(len, s->size - offset) : 0;
    for (size_t at = 0; at < len; at += step) {
        size_t n = MIN(step, len - at);
        if (!data[at] && !memcmp(data + at, data + at + 1, n - 1))
            continue;
        uint64_t key = fnv64(hash_number(s->path, offset + at), data + at, n);
        if (s->made)
            add(s->made, key, 0);
        else if (!find(s->base, key))
            s->changed += (int64_t)n;
    }
    return 0;
}

static int64_t bytes_in(const struct stat *st)
{
    return S_ISREG(st->st_mode)   ? MIN(st->st_size, MAX(st->st_blocks, 1) * 512)
           : S_ISLNK(st->st_mode) ? st->st_size
                                  : 0;
}

static int record_file(void *arg, const struct pack_visit *entry, struct err *err)
{
    struct scan *s = arg;
    s->path = fnv64_text(FNV64_START, entry->path);
    s->size = (uint64_t)entry->file.st.st_size;
    if (!S_ISDIR(entry->file.st.st_mode))
        add(s->made, stamp_of(&entry->file.st), 0);
    if (!S_ISREG(entry->file.st.st_mode))
        return 0;
    add(s->made, s->path, s->size);
    return pack_visit_pieces(entry, scan_piece, s, err);
}

int baseline_make(const char *folder, struct progress *progress, struct buf *out, struct err *err)
{
    buf_clear(out);
    buf_puts(out, BASELINE_MAGIC);
    int rc = pack_walk(folder, progress_heartbeat(progress), record_file, &(struct scan){.made = out}, err);
    qsort(out->data + MAGIC_LEN, (out->len - MAGIC_LEN) / sizeof(struct pair), sizeof(struct pair), by_key);
    return rc;
}

static int count_file(void *arg, const struct pack_visit *entry, struct err *err)
{
    struct scan *s = arg;
    if (S_ISDIR(entry->file.st.st_mode) || find(s->base, stamp_of(&entry->file.st)))
        return 0;
    s->path = fnv64_text(FNV64_START, entry->path);
    const struct pair *before = S_ISREG(entry->file.st.st_mode) ? find(s->base, s->path) : NULL;
    s->size = before ? le64toh(before->value) : 0;
    if ((uint64_t)entry->file.st.st_size > s->size)
        s->changed += MIN(entry->file.st.st_size - (int64_t)s->size, bytes_in(&entry->file.st));
    return s->size ? pack_visit_pieces(entry, scan_piece, s, err) : 0;
}

int baseline_count(const struct buf *baseline, const char *folder, struct progress *progress,
                   int64_t *changed, struct err *err)
{
    struct scan s = {.base = baseline};
    if (baseline->len < MAGIC_LEN || memcmp(baseline->data, BASELINE_MAGIC, MAGIC_LEN) != 0)
        return err_set(err, ERR_CORRUPT, "the checksums of the common copy are damaged");
    int rc = pack_walk(folder, progress_heartbeat(progress), count_file, &s, err);
    *changed = s.changed;
    return rc;
}

static int add_size(void *arg, const struct pack_visit *entry, struct err *err)
{
    struct scan *s = arg;
    (void)err;
    s->changed += bytes_in(&entry->file.st);
    return 0;
}

int baseline_size(const char *folder, struct progress *progress, int64_t *bytes, struct err *err)
{
    struct scan s = {0};
    int rc = pack_walk(folder, progress_heartbeat(progress), add_size, &s, err);
    *bytes = s.changed;
    return rc;
}

static int add_demand(void *demand, const struct pack_visit *entry, struct err *err)
{
    const struct stat *st = &entry->file.st;
    (void)err;
    image_demand_add(demand, entry->path, st->st_mode, (uint64_t)bytes_in(st), st->st_nlink);
    return 0;
}

int baseline_demand(const char *folder, struct progress *progress, struct image_demand *demand,
                    struct err *err)
{
    return pack_walk(folder, progress_heartbeat(progress), add_demand, demand, err);
}
