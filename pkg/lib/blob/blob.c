/* The blob store on this node's disk, with its directories (shelves). See blob.h. */
#include "blob/blob_internal.h"

#include "base/file.h"
#include "base/hex.h"
#include "base/mem.h"
#include "base/rand.h"
#include "pack/disk_reserve.h"
#include "pack/pack.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

bool blob_named(struct blob *out, const char *digest, int64_t size)
{
    if (!digest || size < 0 || strspn(digest, "0123456789abcdef") != BLOB_DIGEST_MAX - 1 ||
        digest[BLOB_DIGEST_MAX - 1])
        return false;
    memcpy(out->digest, digest, BLOB_DIGEST_MAX);
    out->size = (uint64_t)size;
    return true;
}

struct blob blob__name_by(struct sha256_ctx *hash, uint64_t size)
{
    struct blob blob = {.size = size};
    uint8_t digest[SHA256_DIGEST_SIZE];
    sha256_digest(hash, sizeof(digest), digest);
    hex_encode(blob.digest, digest, sizeof(digest));
    return blob;
}

struct blob blob_of(const void *data, size_t len)
{
    struct sha256_ctx hash;
    sha256_init(&hash);
    sha256_update(&hash, len, data);
    return blob__name_by(&hash, len);
}

struct blobs *blobs_new(const char *data_dir, struct peer_rpc *neighbours)
{
    struct blobs *b = mem_alloc(sizeof(*b));
    *b = (struct blobs){mem_printf("%s/blobs", data_dir), neighbours};
    if (neighbours)
        peer_rpc_serve(neighbours, BLOB_SERVICE, blob__serve, b);
    return b;
}

void blobs_free(struct blobs *b)
{
    if (!b)
        return;
    if (b->neighbours)
        peer_rpc_withdraw(b->neighbours, BLOB_SERVICE);
    free(b->root);
    free(b);
}

static bool is_shelf(const char *name)
{
    return *name && *name != '.' && !name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-.")];
}

char *blob__path(const struct blobs *b, const char *shelf, const char *name, const char *suffix)
{
    return is_shelf(shelf) ? mem_printf("%s/%s/%s%s", b->root, shelf, name, suffix) : mem_strdup("");
}

/* ---- writing ---- */

static bool make_directory(const char *path)
{
    mem_auto char *above = mem_printf("%s/..", path);
    return mkdir(path, 0700) == 0 ? flow_sync(above) : errno == EEXIST;
}

static int check_room(const char *path, size_t len, struct err *err)
{
    if (!disk_reserve_lacking(path, len))
        return 0;
    return err_set(err, ERR_TOO_LARGE, "the disk is too full: %d %% of it is reserved for pods",
                   DISK_RESERVE_SPARE_PERCENT);
}

static int add_to_hash(void *arg, const void *data, size_t len, struct err *err)
{
    struct blob_writer *w = arg;
    (void)err;
    sha256_update(&w->hash, len, data);
    w->size += len;
    return 0;
}

static int add(void *arg, const void *data, size_t len, struct err *err)
{
    struct blob_writer *w = arg;
    struct sink file = pack_sparse_sink(&w->fd);
    int rc = check_room(w->path, len, err) ?: file.write(file.arg, data, len, err);
    return rc ?: add_to_hash(w, data, len, err);
}

struct sink blob_sink(struct blob_writer *w)
{
    return (struct sink){add, w};
}

/* The disk begins at once, so that blob_commit waits for all together. */
struct blob blob__pause(struct blob_writer *w)
{
    struct blob blob = blob__name_by(&w->hash, w->size);
    if (w->fd >= 0)
        sync_file_range(w->fd, 0, 0, SYNC_FILE_RANGE_WRITE);
    flow_close(&w->fd);
    free(w->shelf);
    free(w->path);
    free(w);
    return blob;
}

int blob__resume(struct blobs *b, const char *shelf, const char *name, uint64_t keep,
                 struct blob_writer **out, struct err *err)
{
    mem_auto char *dir = blob__path(b, shelf, "", "");
    if (!is_shelf(shelf))
        return err_set(err, ERR_INVALID, "\"%s\" is not a valid name for a blob directory", shelf);
    if (!make_directory(b->root) || !make_directory(dir))
        return err_set_errno(err, "create %s", dir);
    struct blob_writer *w = mem_alloc(sizeof(*w));
    *w = (struct blob_writer){
        .blobs = b, .shelf = mem_strdup(shelf), .path = blob__path(b, shelf, name, BLOB_PART)};
    sha256_init(&w->hash);
    w->fd = open(w->path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    int rc = w->fd < 0 || ftruncate(w->fd, (off_t)keep) != 0
                 ? err_set_errno(err, "write %s", w->path)
                 : flow_copy((struct sink){add_to_hash, w}, source_of_fd(&w->fd), keep, err);
    if (rc)
        blob_abandon(w);
    else
        *out = w;
    return rc;
}

int blob_begin(struct blobs *b, const char *shelf, struct blob_writer **out, struct err *err)
{
    char name[RAND_UUID_MAX];
    rand_uuid(name);
    return blob__resume(b, shelf, name, 0, out, err);
}

void blob_abandon(struct blob_writer *w)
{
    if (!w)
        return;
    unlink(w->path);
    blob__pause(w);
}

int blob_end(struct blob_writer *w, struct blob *out, struct err *err)
{
    *out = blob__name_by(&w->hash, w->size);
    mem_auto char *path = blob__path(w->blobs, w->shelf, out->digest, "");
    mem_auto char *dir = blob__path(w->blobs, w->shelf, "", "");
    bool there = fsync(w->fd) == 0 && rename(w->path, path) == 0 && flow_sync(dir);
    int rc = there ? 0 : err_set_errno(err, "write %s", path);
    blob_abandon(w);
    return rc;
}

int blob_stage(struct blobs *b, const char *shelf, const void *data, size_t len, struct blob *out,
               struct err *err)
{
    struct blob_writer *w = NULL;
    *out = blob_of(data, len);
    int rc = blob_has(b, shelf, out) ? 0 : blob__resume(b, shelf, out->digest, 0, &w, err);
    if (!w)
        return rc;
    struct sink file = sink_of_fd(&w->fd);
    rc = check_room(w->path, len, err) ?: file.write(file.arg, data, len, err);
    if (rc)
        unlink(w->path);
    blob__pause(w);
    return rc;
}

/* All are synced before one is renamed, or each would wait for a write of the journal of its own. */
int blob_commit(struct blobs *b, const char *shelf, const struct blob *list, size_t count, struct err *err)
{
    bool any = false;
    for (size_t i = 0; i < count; i++) {
        if (blob_has(b, shelf, &list[i]))
            continue;
        mem_auto char *part = blob__path(b, shelf, list[i].digest, BLOB_PART);
        if (!flow_sync(part))
            return err_set_errno(err, "write %s", part);
        any = true;
    }
    for (size_t i = 0; any && i < count; i++) {
        mem_auto char *path = blob__path(b, shelf, list[i].digest, ""),
                      *part = mem_printf("%s" BLOB_PART, path);
        if (!blob_has(b, shelf, &list[i]) && rename(part, path) != 0)
            return err_set_errno(err, "write %s", path);
    }
    mem_auto char *dir = blob__path(b, shelf, "", "");
    return !any || flow_sync(dir) ? 0 : err_set_errno(err, "write %s", dir);
}

/* ---- reading ---- */

bool blob_has(struct blobs *b, const char *shelf, const struct blob *blob)
{
    struct stat st;
    mem_auto char *path = blob__path(b, shelf, blob->digest, "");
    return stat(path, &st) == 0 && (uint64_t)st.st_size == blob->size;
}

int blob_open(struct blobs *b, const char *shelf, const struct blob *blob, int *fd, struct err *err)
{
    mem_auto char *path = blob__path(b, shelf, blob->digest, "");
    *fd = open(path, O_RDONLY | O_CLOEXEC);
    if (*fd < 0 && errno == ENOENT)
        return err_set(err, ERR_NOT_FOUND, "blob %s is not on this node", blob->digest);
    return *fd < 0 ? err_set_errno(err, "read %s", path) : 0;
}

int blob_read(struct blobs *b, const char *shelf, const struct blob *blob, struct buf *out, struct err *err)
{
    mem_auto char *path = blob__path(b, shelf, blob->digest, "");
    buf_clear(out);
    if (!blob_has(b, shelf, blob))
        return err_set(err, ERR_NOT_FOUND, "blob %s is not on this node", blob->digest);
    int rc = file_read(out, path, err);
    struct blob found = blob_of(buf_str(out), out->len);
    if (rc || !strcmp(found.digest, blob->digest))
        return rc;
    unlink(path);
    return err_set(err, ERR_CORRUPT, "%s was damaged", path);
}

uint64_t blob_shelf_bytes(struct blobs *b, const char *shelf)
{
    mem_auto char *path = blob__path(b, shelf, "", "");
    uint64_t bytes = 0;
    struct stat st;
    DIR *dir = opendir(path);
    for (const struct dirent *entry; dir && (entry = readdir(dir));)
        if (*entry->d_name != '.' && fstatat(dirfd(dir), entry->d_name, &st, 0) == 0)
            bytes += (uint64_t)st.st_blocks * 512;
    if (dir)
        closedir(dir);
    return bytes;
}

/* ---- removing ---- */

static int by_text(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

void blob_keep_only(struct blobs *b, const char *shelf, const struct blob *list, size_t count)
{
    mem_auto char *path = blob__path(b, shelf, "", "");
    DIR *dir = opendir(path);
    if (!dir)
        return;
    mem_auto const char **kept = mem_calloc(count + 1, sizeof(*kept));
    for (size_t i = 0; i < count; i++)
        kept[i] = list[i].digest;
    qsort(kept, count, sizeof(*kept), by_text);
    for (const struct dirent *entry; (entry = readdir(dir));) {
        const char *name = entry->d_name;
        if (*name != '.' && !bsearch(&name, kept, count, sizeof(*kept), by_text))
            unlinkat(dirfd(dir), name, 0);
    }
    closedir(dir);
    if (!count)
        rmdir(path);
}

json_t *blob_shelves(struct blobs *b, const char *prefix)
{
    json_t *names = json_array();
    DIR *dir = opendir(b->root);
    for (const struct dirent *entry; dir && (entry = readdir(dir));)
        if (is_shelf(entry->d_name) && !strncmp(entry->d_name, prefix, strlen(prefix)))
            json_array_append_new(names, json_string(entry->d_name));
    if (dir)
        closedir(dir);
    return names;
}
