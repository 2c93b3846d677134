/* See diff.h. */
#include "replication/diff.h"

#include "base/fnv.h"
#include "base/timefmt.h"
#include "codec/json.h"
#include "codec/utf8.h"
#include "pack/walk.h"

#include <limits.h>

#define FLUSH_AT ((size_t)32 << 10)
#define PATH_LEN_MAX ((size_t)(PACK_DEPTH_MAX + 1) * (NAME_MAX + 1))
#define PATH_SHOWN_MAX 512

/* ---- listing ---- */

struct listing {
    struct sink to;
    struct buf out;
    uint64_t sum;
};

static int add_piece(void *arg, uint64_t offset, const char *data, size_t len, struct err *err)
{
    struct listing *l = arg;
    (void)err;
    l->sum = fnv64(fnv64_step(l->sum, offset), data, len);
    return 0;
}

static int sum_up(struct listing *l, const struct pack_visit *entry, struct err *err)
{
    const struct stat *st = &entry->file.st;
    l->sum = FNV64_START;
    if (S_ISLNK(st->st_mode)) {
        l->sum = fnv64(l->sum, entry->target, strlen(entry->target));
    } else if (S_ISREG(st->st_mode) && st->st_size > DIFF_READ_MAX) {
        l->sum = fnv64_step(fnv64_step(l->sum, (uint64_t)st->st_mtim.tv_sec), (uint64_t)st->st_mtim.tv_nsec);
    } else if (S_ISREG(st->st_mode)) {
        return pack_visit_pieces(entry, add_piece, l, err);
    }
    return 0;
}

static int flush(struct listing *l, struct err *err)
{
    int rc = l->to.write(l->to.arg, buf_str(&l->out), l->out.len, err);
    buf_clear(&l->out);
    return rc;
}

static int list_entry(void *arg, const struct pack_visit *entry, struct err *err)
{
    struct listing *l = arg;
    const struct stat *st = &entry->file.st;
    if (sum_up(l, entry, err))
        return err->code;
    flow_put_text(&l->out, entry->path, strlen(entry->path));
    flow_put_number(&l->out, st->st_mode);
    flow_put_number(&l->out, S_ISDIR(st->st_mode) ? 0 : (uint64_t)st->st_size);
    flow_put_number(&l->out, (uint64_t)st->st_mtime);
    flow_put_number(&l->out, l->sum);
    /* The other listing's node waits while this one is silent. */
    return l->out.len >= FLUSH_AT || st->st_size >= (off_t)PACK_PIECE ? flush(l, err) : 0;
}

int diff_list(const char *folder, struct progress *progress, struct sink to, struct err *err)
{
    struct listing l = {.to = to};
    int rc = pack_walk(folder, progress_heartbeat(progress), list_entry, &l, err);
    flow_put_text(&l.out, "", 0);
    rc = rc ?: flush(&l, err);
    buf_free(&l.out);
    return rc;
}

/* ---- comparing ---- */

struct cursor {
    const struct source *from;
    struct buf path; /* empty at the end */
    uint64_t mode, size, seconds, sum;
};

static int advance(struct cursor *c, struct err *err)
{
    uint64_t *const numbers[] = {&c->mode, &c->size, &c->seconds, &c->sum};
    int rc = c->from ? flow_read_text(*c->from, &c->path, PATH_LEN_MAX, err) : 0;
    for (size_t i = 0; !rc && c->path.len && i < sizeof(numbers) / sizeof(*numbers); i++)
        rc = flow_read_number(*c->from, numbers[i], err);
    return rc;
}

static json_t *path_text(const struct buf *path)
{
    buf_auto struct buf text = BUF_INIT;
    size_t at = 0;
    while (at < path->len && at < PATH_SHOWN_MAX) {
        size_t len = utf8_length(path->data + at, path->len - at);
        if (len)
            buf_append(&text, path->data + at, len);
        else
            buf_printf(&text, "\\x%02x", (unsigned char)path->data[at]);
        at += len ?: 1;
    }
    buf_puts(&text, at < path->len ? "..." : "");
    return json_string(buf_str(&text));
}

static json_t *describe(const struct cursor *c)
{
    char modified[TIMEFMT_MAX];
    if (!c)
        return NULL;
    timefmt_seconds(modified, c->seconds > TIMEFMT_LAST_S ? 0 : (int64_t)c->seconds);
    const char *type = S_ISREG(c->mode)   ? "file"
                       : S_ISDIR(c->mode) ? "directory"
                       : S_ISLNK(c->mode) ? "link"
                                          : "special";
    return json_pack("{ss sI ss}", "type", type, "size", (json_int_t)c->size, "modified", modified);
}

static void add_difference(json_t *result, const struct cursor *current, const struct cursor *retained)
{
    const char *change = !current ? "added" : !retained ? "removed" : "changed";
    json_t *files = json_object_get(result, "files");
    json_set_int(result, change, json_int_or(0, result, change) + 1);
    if (json_array_size(files) == DIFF_FILES_MAX)
        json_object_set_new(result, "truncated", json_true());
    else
        json_array_append_new(files, json_pack("{so ss so* so*}", "path",
                                               path_text(&(current ?: retained)->path), "change", change,
                                               "current", describe(current), "retained", describe(retained)));
}

static int compare_next(json_t *result, struct cursor *a, struct cursor *b, struct err *err)
{
    int order = !a->path.len ? 1 : !b->path.len ? -1 : pack_walk_compare(a->path.data, b->path.data);
    if (order || (a->mode & S_IFMT) != (b->mode & S_IFMT) || a->size != b->size || a->sum != b->sum)
        add_difference(result, order <= 0 ? a : NULL, order >= 0 ? b : NULL);
    return (order <= 0 ? advance(a, err) : 0) ?: order >= 0 ? advance(b, err) : 0;
}

int diff_compare(const struct source *current, const struct source *retained, struct progress *progress,
                 json_t **out, struct err *err)
{
    struct cursor a = {.from = current}, b = {.from = retained};
    json_auto_t *result =
        json_pack("{si si si sb s[]}", "added", 0, "removed", 0, "changed", 0, "truncated", false, "files");
    int rc = advance(&a, err) ?: advance(&b, err);
    while (!rc && (a.path.len || b.path.len))
        rc = compare_next(result, &a, &b, err) ?: progress_check(progress, err);
    buf_free(&a.path);
    buf_free(&b.path);
    if (!rc)
        *out = json_incref(result);
    return rc;
}
