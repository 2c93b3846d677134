/*
 * Packs a directory into a stream. A file is inspected through an O_PATH descriptor and then opened through
 * that descriptor, so a pod that swaps names cannot make this open a device or block on a pipe.
 */
#include "pack/pack_internal.h"

#include "base/clock.h"
#include "base/mem.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <zstd.h>

#define FLUSH_AT ((size_t)64 * 1024)

struct packing {
    struct pack_options options;
    struct sink to;
    struct buf out;  /* not written yet */
    struct buf path; /* of the entry at hand, each step behind a "/" */
    json_t *linked;  /* the first path of each file that has several, by its inode */
    ZSTD_CCtx *zstd;
    char *squeezed;
};

static int flush(struct packing *p, size_t from_len, struct err *err)
{
    if (p->out.len < from_len)
        return 0;
    int rc = p->to.write(p->to.arg, p->out.data, p->out.len, err);
    buf_clear(&p->out);
    return rc;
}

static int put_piece(void *arg, uint64_t offset, const char *data, size_t len, struct err *err)
{
    struct packing *p = arg;
    size_t squeezed = p->zstd ? ZSTD_compressCCtx(p->zstd, p->squeezed, len, data, len, 1) : len;
    bool gains = !ZSTD_isError(squeezed) && squeezed < len;
    flow_put_number(&p->out, len);
    flow_put_number(&p->out, offset);
    flow_put_text(&p->out, gains ? p->squeezed : data, gains ? squeezed : len);
    return flush(p, FLUSH_AT, err);
}

int pack__open(int place)
{
    struct fd_path path = pack__path(place);
    int fd = open(path.text, O_RDONLY | O_NOATIME | O_CLOEXEC);
    return fd < 0 && errno == EPERM ? open(path.text, O_RDONLY | O_CLOEXEC) : fd;
}

static int put_file(struct packing *p, struct entry *e, int place, const struct stat *st, struct err *err)
{
    const struct pack_elsewhere *elsewhere = p->options.elsewhere;
    flow_auto_fd int fd = pack__open(place);
    if (fd < 0)
        return err_set_errno(err, "open");
    if (!elsewhere || e->size < elsewhere->from_size) {
        entry_put(&p->out, e);
        int rc = pack_read_pieces(fd, e->size, put_piece, p, err);
        flow_put_number(&p->out, 0);
        return rc;
    }
    int rc = elsewhere->put(elsewhere->arg, fd, st, &e->text, err);
    if (rc || e->text.len > PACK_NOTE_MAX)
        return rc ?: err_set(err, ERR_TOO_LARGE, "the file is too large");
    e->kind = ENTRY_NOTED;
    entry_put(&p->out, e);
    return 0;
}

/* Makes the entry a further name if the file was met before. The whiteouts of a layer share one inode. */
static bool was_met(struct packing *p, struct entry *e, const struct stat *st)
{
    if (st->st_nlink < 2 || entry_is_whiteout(e))
        return false;
    mem_auto char *inode = mem_printf("%jx.%jx", (uintmax_t)st->st_dev, (uintmax_t)st->st_ino);
    const char *first = json_string_value(json_object_get(p->linked, inode));
    if (!first) {
        json_object_set_new(p->linked, inode, json_string_nocheck(buf_str(&p->path) + 1));
        return false;
    }
    e->kind = ENTRY_LINKED;
    buf_clear(&e->text);
    buf_puts(&e->text, first);
    return true;
}

/* After it was read. A time that is yet to come is from before the clock was set back. */
static int check_still(const struct packing *p, int fd, struct err *err)
{
    struct stat st;
    if (!p->options.still_since_us || fstat(fd, &st) != 0)
        return 0;
    int64_t changed_us = (int64_t)st.st_ctim.tv_sec * 1000000 + st.st_ctim.tv_nsec / 1000;
    bool changed = changed_us > p->options.still_since_us && changed_us <= clock_wall_us();
    return changed ? err_set(err, ERR_CONFLICT, "it was changed while it was read") : 0;
}

static int put_directory(struct packing *p, int dir, int depth, struct err *err);

static int put_entry(struct packing *p, const char *name, int fd, const struct stat *st, int depth,
                     struct err *err)
{
    entry_auto struct entry e = {0};
    buf_puts(&e.name, name);
    int rc = flush(p, FLUSH_AT, err) ?: entry_describe(&e, fd, st, p->options.layer, err);
    if (rc)
        return rc;
    if (!S_ISDIR(st->st_mode) && !was_met(p, &e, st) && S_ISREG(st->st_mode))
        return put_file(p, &e, fd, st, err);
    entry_put(&p->out, &e);
    return S_ISDIR(st->st_mode) ? put_directory(p, fd, depth, err) : 0;
}

/* After a failure the path stays, for the message. */
static int put_named(struct packing *p, int dir, const char *name, int depth, struct err *err)
{
    struct stat st;
    size_t path_len = p->path.len;
    flow_auto_fd int fd = pack__step(dir, name, &st);
    if (fd < 0)
        return errno == ENOENT || errno == EXDEV ? 0 : err_set_errno(err, "open %s", name);
    if (S_ISREG(st.st_mode) && p->options.leaves_out && p->options.leaves_out(p->options.leaves_out_arg, &st))
        return 0;
    buf_printf(&p->path, "/%s", name);
    int rc = put_entry(p, name, fd, &st, depth, err) ?: check_still(p, fd, err);
    if (!rc) {
        p->path.len = path_len;
        p->path.data[path_len] = '\0';
    }
    return rc;
}

static int put_directory(struct packing *p, int dir, int depth, struct err *err)
{
    if (depth > PACK_DEPTH_MAX)
        return err_set(err, ERR_TOO_LARGE, "more than %d nested directories", PACK_DEPTH_MAX);
    struct dirent **names = NULL;
    int count = pack__list(dir, &names);
    int rc = count < 0 && errno != ENOENT ? err_set_errno(err, "list") : 0;
    for (int i = 0; i < count; i++) {
        if (!rc)
            rc = put_named(p, dir, names[i]->d_name, depth + 1, err);
        free(names[i]);
    }
    free(names);
    flow_put_number(&p->out, ENTRY_END);
    return rc;
}

static struct packing packing_begin(struct sink to, const struct pack_options *options)
{
    struct packing p = {.to = to, .linked = json_object()};
    if (options)
        p.options = *options;
    if (p.options.compress) {
        p.zstd = ZSTD_createCCtx();
        p.squeezed = mem_alloc(PACK_PIECE);
    }
    return p;
}

static void packing_end(struct packing *p)
{
    ZSTD_freeCCtx(p->zstd);
    free(p->squeezed);
    json_decref(p->linked);
    buf_free(&p->out);
    buf_free(&p->path);
}

int pack_range(int fd, uint64_t from, uint64_t to, struct sink sink, struct err *err)
{
    struct packing p = packing_begin(sink, &(struct pack_options){.compress = true});
    flow_put_number(&p.out, from);
    flow_put_number(&p.out, to);
    int rc = pack_read_range(fd, from, to, put_piece, &p, err);
    flow_put_number(&p.out, 0);
    rc = rc ?: flush(&p, 1, err);
    packing_end(&p);
    return rc;
}

int pack__folder(int top, const char *folder, struct sink to, const struct pack_options *options,
                 struct err *err)
{
    struct stat st;
    if (fstat(top, &st) != 0)
        return err_set_errno(err, "pack %s", folder);
    struct packing p = packing_begin(to, options);
    buf_puts(&p.out, PACK_MAGIC);
    int rc = put_entry(&p, "", top, &st, 0, err) ?: check_still(&p, top, err);
    rc = rc ?: flush(&p, 1, err);
    if (rc && err)
        err_wrap(err, "pack %s%.200s", folder, buf_str(&p.path));
    packing_end(&p);
    return rc;
}

int pack_folder(const char *folder, struct sink to, const struct pack_options *options, struct err *err)
{
    flow_auto_fd int top = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
    return top < 0 ? err_set_errno(err, "pack %s", folder) : pack__folder(top, folder, to, options, err);
}
