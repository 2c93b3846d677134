/*
 * Unpacks a stream into a directory. Existing files are never written to, except for directories: they are
 * removed and created again.
 */
#include "pack/pack_internal.h"

#include "base/mem.h"
#include "base/tree_remove.h"
#include "pack/write_error.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>
#include <zstd.h>

#define ENTRY_COST 512
#define UNSTORED_MAX ((size_t)16 << 20)

struct unpacking {
    struct pack_options options;
    struct source from;
    int top;
    uint64_t bytes;
    struct buf stored;
    char *piece;
    ZSTD_DCtx *zstd;
    struct buf path;     /* of the entry at hand, each step behind a "/" */
    struct buf unstored; /* for PACK_UNRESTORED_ATTRIBUTES */
    bool named;          /* the error says which entry it is about */
};

static int count(struct unpacking *u, uint64_t bytes, struct err *err)
{
    u->bytes += bytes;
    if (!u->options.max_bytes || u->bytes <= u->options.max_bytes)
        return 0;
    return err_set(err, ERR_TOO_LARGE, "the archive has more than %ju bytes",
                   (uintmax_t)u->options.max_bytes);
}

static int apply(struct unpacking *u, const struct entry *e, int fd, struct err *err)
{
    buf_auto struct buf lines = BUF_INIT;
    bool may_set_aside = !u->options.layer && u->unstored.len < UNSTORED_MAX;
    int rc = entry_apply(e, fd, may_set_aside ? &lines : NULL, err);
    if (!lines.len)
        return rc;
    buf_puts(&u->unstored, "# file: .");
    entry_put_escaped(&u->unstored, buf_str(&u->path));
    buf_printf(&u->unstored, "\n%s\n", buf_str(&lines));
    return rc;
}

/* It comes last, since the pack may have such a file from an earlier time. Only a regular file is opened. */
static int save_unstored(struct unpacking *u, struct err *err)
{
    struct stat st;
    if (!u->unstored.len)
        return 0;
    if (mknodat(u->top, PACK_UNRESTORED_ATTRIBUTES, S_IFREG | 0600, 0) != 0 && errno != EEXIST)
        return write_error_set(err, "create " PACK_UNRESTORED_ATTRIBUTES);
    flow_auto_fd int place = pack__step(u->top, PACK_UNRESTORED_ATTRIBUTES, &st);
    if (place < 0 || !S_ISREG(st.st_mode) || st.st_nlink != 1)
        return err_set(err, ERR_CONFLICT, PACK_UNRESTORED_ATTRIBUTES " is not a file of its own");
    const struct fd_path path = pack__path(place);
    flow_auto_fd int fd = open(path.text, O_WRONLY | O_CLOEXEC);
    return fd < 0 ? write_error_set(err, "open " PACK_UNRESTORED_ATTRIBUTES)
                  : pack_write_piece(fd, (uint64_t)st.st_size, u->unstored.data, u->unstored.len, err);
}

static int take_piece(struct unpacking *u, int fd, uint64_t size, uint64_t len, struct err *err)
{
    uint64_t offset;
    int rc = flow_read_number(u->from, &offset, err);
    if (!rc && (len > PACK_PIECE || offset > size || len > size - offset))
        rc = err_set(err, ERR_CORRUPT, "the archive has contents outside of their file");
    rc = rc ?: count(u, len, err);
    rc = rc ?: flow_read_text(u->from, &u->stored, len, err);
    if (rc || u->stored.len == len)
        return rc ?: pack_write_piece(fd, offset, u->stored.data, len, err);
    if (!u->piece) {
        u->zstd = ZSTD_createDCtx();
        u->piece = mem_alloc(PACK_PIECE);
    }
    if (!u->zstd || ZSTD_decompressDCtx(u->zstd, u->piece, len, u->stored.data, u->stored.len) != len)
        return err_set(err, ERR_CORRUPT, "the archive has damaged contents");
    return pack_write_piece(fd, offset, u->piece, len, err);
}

static int take_pieces(struct unpacking *u, int fd, uint64_t size, struct err *err)
{
    for (;;) {
        uint64_t len;
        int rc = flow_read_number(u->from, &len, err);
        if (!rc && len)
            rc = take_piece(u, fd, size, len, err);
        if (rc || !len)
            return rc;
    }
}

static int make_file(struct unpacking *u, int dir, const struct entry *e, struct err *err)
{
    if (e->kind == ENTRY_NOTED)
        return err_set(err, ERR_CORRUPT, "its contents are not in the archive");
    flow_auto_fd int fd = openat(dir, buf_str(&e->name), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0 || ftruncate(fd, (off_t)e->size) != 0)
        return write_error_set(err, "create");
    return take_pieces(u, fd, e->size, err) ?: apply(u, e, fd, err);
}

/* Step by step: a symbolic link on the way is no directory. */
static int make_further_name(struct unpacking *u, int dir, const struct entry *e, struct err *err)
{
    mem_auto char *path = mem_strdup(buf_str(&e->text));
    char *rest = path, *step = strsep(&rest, "/");
    flow_auto_fd int at = fcntl(u->top, F_DUPFD_CLOEXEC, 0);
    for (; rest && at >= 0; step = strsep(&rest, "/")) {
        struct stat st;
        int below = pack__step(at, step, &st);
        flow_close(&at);
        at = below;
    }
    if (at < 0 || linkat(at, step, dir, buf_str(&e->name), 0) != 0)
        return write_error_set(err, "link to %.200s", buf_str(&e->text));
    return 0;
}

static int make_room(int dir, const struct entry *e, struct err *err)
{
    struct stat st;
    flow_auto_fd int there = pack__step(dir, buf_str(&e->name), &st);
    if (there < 0 && errno == EXDEV)
        return err_set(err, ERR_CONFLICT, "something is mounted there");
    if (there < 0)
        return errno == ENOENT ? 0 : err_set_errno(err, "open");
    if (S_ISDIR(st.st_mode) && S_ISDIR(e->mode) && e->kind != ENTRY_OPAQUE)
        return 0;
    struct fd_path above = pack__path(dir);
    mem_auto char *path = mem_printf("%s/%s", above.text, buf_str(&e->name));
    return tree_remove(path) == 0 ? 0 : err_set_errno(err, "remove");
}

static bool make_node(int dir, const struct entry *e)
{
    const char *name = buf_str(&e->name);
    if (S_ISDIR(e->mode))
        return mkdirat(dir, name, 0700) == 0 || errno == EEXIST;
    if (S_ISLNK(e->mode))
        return symlinkat(buf_str(&e->text), dir, name) == 0;
    return mknodat(dir, name, e->mode & S_IFMT, e->size) == 0;
}

static int fill_directory(struct unpacking *u, int dir, const struct entry *own, int depth, struct err *err);

static int take_entry(struct unpacking *u, int dir, const struct entry *e, int depth, struct err *err)
{
    if (!pack__is_step(buf_str(&e->name)))
        return err_set(err, ERR_CORRUPT, "invalid file name");
    int rc = count(u, ENTRY_COST + e->attributes.len, err) ?: make_room(dir, e, err);
    if (rc || (u->options.layer && entry_is_whiteout(e)))
        return rc;
    if (e->kind == ENTRY_LINKED)
        return make_further_name(u, dir, e, err);
    if (S_ISREG(e->mode))
        return make_file(u, dir, e, err);
    struct stat st;
    flow_auto_fd int fd = make_node(dir, e) ? pack__step(dir, buf_str(&e->name), &st) : -1;
    if (fd < 0)
        return write_error_set(err, "create");
    if ((st.st_mode & S_IFMT) != (e->mode & S_IFMT))
        return err_set(err, ERR_CONFLICT, "it was replaced by another file");
    return S_ISDIR(e->mode) ? fill_directory(u, fd, e, depth + 1, err) : apply(u, e, fd, err);
}

/* What is its own comes last: new entries would change its time, and inherit its ACL. */
static int fill_directory(struct unpacking *u, int dir, const struct entry *own, int depth, struct err *err)
{
    if (depth > PACK_DEPTH_MAX)
        return err_set(err, ERR_CORRUPT, "the archive is nested too deeply");
    for (;;) {
        entry_auto struct entry e = {0};
        int rc = entry_read(&e, u->from, err);
        if (rc || e.kind == ENTRY_END)
            return rc ?: apply(u, own, dir, err);
        size_t path_len = u->path.len;
        buf_printf(&u->path, "/%s", buf_str(&e.name));
        rc = take_entry(u, dir, &e, depth, err);
        u->path.len = path_len;
        u->path.data[path_len] = '\0';
        if (!rc)
            continue;
        if (err && !u->named)
            err_wrap(err, "\"%s\"", buf_str(&e.name));
        u->named = true;
        return rc;
    }
}

int pack__read_top(struct entry *e, struct source from, struct err *err)
{
    char magic[sizeof(PACK_MAGIC)] = "";
    int rc = from.read(from.arg, magic, strlen(PACK_MAGIC), err);
    if (!rc && !strcmp(magic, PACK_MAGIC))
        rc = entry_read(e, from, err);
    if (!rc && !S_ISDIR(e->mode))
        rc = err_set(err, ERR_CORRUPT, "it is not an archive format that this release supports");
    return rc;
}

static int take_top(struct unpacking *u, struct err *err)
{
    entry_auto struct entry e = {0};
    return pack__read_top(&e, u->from, err) ?: fill_directory(u, u->top, &e, 0, err);
}

static void unpacking_end(struct unpacking *u)
{
    ZSTD_freeDCtx(u->zstd);
    free(u->piece);
    buf_free(&u->stored);
    buf_free(&u->path);
    buf_free(&u->unstored);
}

int pack_unpack_range(int fd, struct source from, const struct pack_options *options, struct err *err)
{
    struct unpacking u = {.from = from, .options = *options};
    uint64_t first, end;
    struct stat st;
    int rc = flow_read_number(from, &first, err) ?: flow_read_number(from, &end, err);
    if (rc)
        return rc;
    if (fstat(fd, &st) != 0 || first > (uint64_t)st.st_size || first > end || end > INT64_MAX)
        return err_set(err, ERR_CORRUPT, "the range does not continue at the end of the file");
    if ((first < (uint64_t)st.st_size && ftruncate(fd, (off_t)first) != 0) || ftruncate(fd, (off_t)end) != 0)
        return err_set_errno(err, "write");
    rc = take_pieces(&u, fd, end, err);
    if (!rc && options->durable)
        sync_file_range(fd, (off_t)first, 0, SYNC_FILE_RANGE_WRITE);
    unpacking_end(&u);
    return rc;
}

int pack__unpack(int top, struct source from, const struct pack_options *options, struct err *err)
{
    struct unpacking u = {.from = from, .top = top};
    if (options)
        u.options = *options;
    int rc = take_top(&u, err) ?: save_unstored(&u, err);
    unpacking_end(&u);
    return rc;
}

int pack_unpack(const char *folder, struct source from, const struct pack_options *options, struct err *err)
{
    flow_auto_fd int top = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc = top < 0 ? err_set_errno(err, "open") : pack__unpack(top, from, options, err);
    if (!rc && options && options->durable && syncfs(top) != 0)
        rc = write_error_set(err, "sync");
    if (rc && err)
        err_wrap(err, "unpack into %s", folder);
    return rc;
}
