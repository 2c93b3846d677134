/* Creates a copy of a directory. See copy.h. */
#include "replication/copy_internal.h"

#include "base/clock.h"
#include "base/hex.h"
#include "base/mem.h"
#include "codec/json.h"
#include "volume/cow/subvolume.h"

#include <endian.h>
#include <fcntl.h>
#include <sys/param.h>
#include <zstd.h>

#define LARGE ((size_t)32 * 1024)
#define PIECE_COST \
    512 /* of memory: a piece is in the notes, the index and the blobs, of this copy and the last */
#define CUT_BITS 16 /* the pack is cut every 64 KiB on average */
#define SETTLED_S 2 /* a file that is younger may change again without getting another time */

struct making {
    const struct copy_place *at;
    const json_t *before;
    json_t *files; /* by inode: {"stamp", "note"}; on btrfs {"pieces": their fingerprints, "note"} */
    bool still;
    const struct volume_snapshot *snapshot; /* NULL: the directory is the volume's own */
    ZSTD_CCtx *zstd;
    char *squeezed;
    struct buf uncut; /* of the pack */
    uint64_t rolling;
    struct buf pack_pieces, file_pieces;
    const struct copy_piece *old; /* of the file at hand, from the place that is read on */
    size_t old_count;
    uint64_t bytes;  /* that a restore writes */
    uint64_t memory; /* see pack_charge */
};

static int check_time(void *arg, struct err *err)
{
    const struct copy_place *at = ((struct making *)arg)->at;
    if (at->yield)
        at->yield(at->yield_arg);
    if (*at->stopping)
        return err_set(err, ERR_UNAVAILABLE, "the node is stopping");
    return at->deadline_us && clock_mono_us() > at->deadline_us
               ? err_set(err, ERR_TIMEOUT, "the time limit was exceeded")
               : 0;
}

/* old (may be NULL): what was at this place before. */
static int add_piece(struct making *m, struct buf *to, uint64_t offset, const char *data, size_t len,
                     const struct copy_piece *old, struct err *err)
{
    int rc = check_time(m, err) ?: pack_charge(&m->memory, PIECE_COST, err);
    if (rc)
        return rc;
    struct copy_piece piece = {.offset = htole64(offset)};
    struct blob blob = blob_of(data, len);
    hex_decode(piece.plain, sizeof(piece.plain), blob.digest);
    if (old && old->offset == piece.offset && !memcmp(old->plain, piece.plain, sizeof(piece.plain))) {
        buf_append(to, old, sizeof(*old));
        return 0;
    }
    size_t size = ZSTD_compressCCtx(m->zstd, m->squeezed, ZSTD_compressBound(len), data, len, 1);
    if (ZSTD_isError(size))
        return err_set(err, ERR_INTERNAL, "compress: %s", ZSTD_getErrorName(size));
    if (m->at->shelf)
        rc = blob_stage(m->at->blobs, m->at->shelf, m->squeezed, size, &blob, err);
    else
        blob = blob_of(m->squeezed, size);
    piece.size = htole32((uint32_t)size);
    hex_decode(piece.digest, sizeof(piece.digest), blob.digest);
    buf_append(to, &piece, sizeof(piece));
    return rc;
}

/* ---- large files ---- */

static void skip_old_pieces(struct making *m, uint64_t offset)
{
    for (; m->old_count && le64toh(m->old->offset) < offset; m->old_count--)
        m->old++;
}

static int add_file_piece(void *arg, uint64_t offset, const char *data, size_t len, struct err *err)
{
    struct making *m = arg;
    skip_old_pieces(m, offset);
    return add_piece(m, &m->file_pieces, offset, data, len, m->old_count ? m->old : NULL, err);
}

/* Whether any later write will change the file's time. One to mapped memory does so only if the page is
 * clean, and no pod is to stand still while the disk sees to that. */
static int will_show_changes(const struct making *m, const struct pack_file *file, bool *will,
                             struct err *err)
{
    int64_t now_s = (m->snapshot ? m->snapshot->synced_us : clock_wall_us()) / 1000000;
    *will = !m->still && file->st.st_ctime < now_s - SETTLED_S;
    return *will && !m->snapshot ? pack_file_write_back(file, will, err) : 0;
}

static json_t *new_note(const struct making *m, size_t first)
{
    return json_stringn_nocheck(buf_str(&m->file_pieces) + first, m->file_pieces.len - first);
}

static void set_old_pieces(struct making *m, const json_t *known)
{
    m->old = (const void *)json_str_or_empty(known, "note");
    m->old_count = json_string_length(json_object_get(known, "note")) / sizeof(*m->old);
}

/* Each snapshot has another device number. */
static int put_file_by_time(struct making *m, const struct pack_file *file, struct err *err)
{
    const struct stat *st = &file->st;
    mem_auto char *inode =
        mem_printf("%jx.%jx", m->snapshot ? 0 : (uintmax_t)st->st_dev, (uintmax_t)st->st_ino);
    mem_auto char *stamp =
        mem_printf("%jd %jd.%ld", (intmax_t)st->st_size, (intmax_t)st->st_ctime, st->st_ctim.tv_nsec);
    json_t *known = json_object_get(m->before, inode);
    size_t first = m->file_pieces.len;
    set_old_pieces(m, known);
    if (!strcmp(json_str_or_empty(known, "stamp"), stamp)) {
        buf_append(&m->file_pieces, m->old, m->old_count * sizeof(*m->old));
        json_object_set(m->files, inode, known);
        return pack_charge(&m->memory, m->old_count * PIECE_COST, err);
    }
    bool sure;
    int rc = will_show_changes(m, file, &sure, err)
                 ?: pack_file_read(file, 0, (uint64_t)st->st_size, add_file_piece, m, err);
    json_object_set_new(m->files, inode,
                        json_pack("{ss so}", "stamp", sure ? stamp : "", "note", new_note(m, first)));
    return rc;
}

/* There is none if the piece is all zeros. */
static int reuse_piece(struct making *m, uint64_t offset, struct err *err)
{
    skip_old_pieces(m, offset);
    if (!m->old_count || le64toh(m->old->offset) != offset)
        return 0;
    buf_append(&m->file_pieces, m->old, sizeof(*m->old));
    return pack_charge(&m->memory, PIECE_COST, err);
}

static int put_changed_pieces(struct making *m, const struct pack_file *file, const struct buf *pieces,
                              const json_t *before, struct err *err)
{
    uint64_t size = (uint64_t)file->st.st_size;
    const struct subvolume_piece *now = (const void *)pieces->data,
                                 *old = (const void *)json_or_empty_(before);
    const struct subvolume_piece *old_end = old + json_string_length(before) / sizeof(*old);
    int rc = 0;
    if (before)
        posix_fadvise(file->fd, 0, 0, POSIX_FADV_RANDOM);
    for (size_t i = 0; !rc && i < pieces->len / sizeof(*now); i++) {
        while (old < old_end && old->offset < now[i].offset)
            old++;
        if (old < old_end && !memcmp(old, &now[i], sizeof(*old)))
            rc = reuse_piece(m, now[i].offset, err);
        else
            rc = pack_file_read(file, now[i].offset, MIN(now[i].offset + PACK_PIECE, size), add_file_piece, m,
                                err);
    }
    return rc;
}

static int put_snapshot_file(struct making *m, const struct pack_file *file, struct err *err)
{
    mem_auto char *inode = mem_printf("%jx", (uintmax_t)file->st.st_ino);
    const json_t *known = json_object_get(m->before, inode);
    buf_auto struct buf pieces = BUF_INIT;
    size_t first = m->file_pieces.len;
    int rc = subvolume_list_pieces(file, &m->memory, &pieces, err);
    if (rc)
        return rc == ERR_METHOD ? put_file_by_time(m, file, err) : rc;
    set_old_pieces(m, known);
    rc = put_changed_pieces(m, file, &pieces, json_object_get(known, "pieces"), err);
    json_object_set_new(m->files, inode,
                        json_pack("{so so}", "pieces", json_stringn_nocheck(buf_str(&pieces), pieces.len),
                                  "note", new_note(m, first)));
    return rc;
}

static int put_file(void *arg, const struct pack_file *file, struct buf *note, struct err *err)
{
    struct making *m = arg;
    size_t first = m->file_pieces.len;
    int rc = pack_charge(&m->memory, PACK_FILE_COST, err)
                 ?: (m->snapshot ? put_snapshot_file : put_file_by_time)(m, file, err);
    buf_append(note, buf_str(&m->file_pieces) + first, m->file_pieces.len - first);
    m->bytes += MIN((uint64_t)file->st.st_size,
                    (m->file_pieces.len - first) / sizeof(struct copy_piece) * PACK_PIECE);
    return rc;
}

/* ---- the pack ---- */

static int cut(struct making *m, struct err *err)
{
    int rc = m->uncut.len ? add_piece(m, &m->pack_pieces, 0, m->uncut.data, m->uncut.len, NULL, err) : 0;
    buf_clear(&m->uncut);
    return rc;
}

/* A cut depends on the last 64 bytes alone, so those behind an insertion are where they were. */
static int write_pack(void *arg, const void *data, size_t len, struct err *err)
{
    struct making *m = arg;
    const uint8_t *bytes = data;
    size_t from = 0;
    m->bytes += len;
    for (size_t i = 0; i < len; i++) {
        uint64_t mixed = (bytes[i] + UINT64_C(1)) * UINT64_C(0x9e3779b97f4a7c15);
        size_t size = m->uncut.len + i + 1 - from;
        m->rolling = (m->rolling << 1) + (mixed ^ mixed >> 29);
        if (size < LARGE || (size < PACK_PIECE && m->rolling >> (64 - CUT_BITS)))
            continue;
        buf_append(&m->uncut, bytes + from, i + 1 - from);
        from = i + 1;
        int rc = cut(m, err);
        if (rc)
            return rc;
    }
    buf_append(&m->uncut, bytes + from, len - from);
    return 0;
}

static int write_index(const struct making *m, struct buf *blobs, struct blob *index, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    flow_put_number(&text, m->pack_pieces.len / sizeof(struct copy_piece));
    buf_append(&text, buf_str(&m->pack_pieces), m->pack_pieces.len);
    buf_append(&text, buf_str(&m->file_pieces), m->file_pieces.len);
    *index = blob_of(text.data, text.len);
    copy_list_blobs(blobs, &text);
    buf_append(blobs, index, sizeof(*index));
    return m->at->shelf ? blob_stage(m->at->blobs, m->at->shelf, text.data, text.len, index, err) : 0;
}

static int make(struct making *m, const char *folder, struct copy_memory *memory, int64_t still_since_us,
                struct blob *index, struct err *err)
{
    mem_auto char *squeezed = mem_alloc(ZSTD_compressBound(PACK_PIECE));
    struct copy_memory made = {.files = m->files = json_object()};
    uint64_t slack = 0;
    const struct pack_reading how = {.heartbeat = {check_time, m},
                                     .still_since_us = still_since_us,
                                     .large_from = LARGE,
                                     .put = put_file,
                                     .arg = m,
                                     .wants_descriptors = m->snapshot != NULL,
                                     .slack = &slack};
    m->squeezed = squeezed;
    m->before = memory->files;
    m->zstd = ZSTD_createCCtx();
    int rc = m->zstd ? pack_isolated(folder, (struct sink){write_pack, m}, &how, err)
                     : err_set(err, ERR_INTERNAL, "no memory to compress");
    rc = rc ?: cut(m, err) ?: write_index(m, &made.blobs, index, err);
    made.bytes = m->bytes + slack;
    for (size_t i = 0; i < copy_blob_count(&made.blobs); i++)
        made.stored_bytes += copy_blobs(&made.blobs)[i].size;
    if (rc != ERR_TIMEOUT)
        copy_forget(memory);
    if (rc)
        copy_forget(&made);
    else
        *memory = made;
    ZSTD_freeCCtx(m->zstd);
    buf_free(&m->uncut);
    buf_free(&m->pack_pieces);
    buf_free(&m->file_pieces);
    return rc;
}

int copy_make(const struct copy_place *at, const char *folder, struct copy_memory *memory,
              int64_t still_since_us, struct blob *index, struct err *err)
{
    return make(&(struct making){.at = at, .still = still_since_us}, folder, memory, still_since_us, index,
                err);
}

int copy_make_of_snapshot(const struct copy_place *at, const struct volume_snapshot *snapshot,
                          struct copy_memory *memory, struct blob *index, struct err *err)
{
    int rc = make(&(struct making){.at = at, .snapshot = snapshot}, snapshot->path, memory, 0, index, err);
    rc = volume_snapshot_check(snapshot, rc, err);
    if (rc)
        copy_forget(memory);
    else
        memory->version = snapshot->version;
    return rc;
}

bool copy_is_current(const struct copy_memory *memory, const struct volume_version *version,
                     struct blob *index)
{
    if (!memory->files || strcmp(memory->version.text, version->text) != 0)
        return false;
    *index = copy_blobs(&memory->blobs)[copy_blob_count(&memory->blobs) - 1];
    return true;
}

int copy_commit(const struct copy_place *at, const struct copy_memory *memory, struct err *err)
{
    return blob_commit(at->blobs, at->shelf, copy_blobs(&memory->blobs), copy_blob_count(&memory->blobs),
                       err);
}

void copy_forget(struct copy_memory *memory)
{
    json_decref(memory->files);
    memory->files = NULL;
    buf_free(&memory->blobs);
}
