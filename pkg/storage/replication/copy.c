/* Fetches, restores and removes existing copies. See copy.h. */
#include "replication/copy_internal.h"

#include "base/hex.h"
#include "base/mem.h"
#include "pack/disk_reserve.h"
#include "replication/replication_internal.h"
#include "volume/cow/cow.h"

#include <endian.h>
#include <libgen.h>
#include <zstd.h>

#define INDEX_MAX (INT64_C(512) << 20) /* enough for more than a terabyte */
#define FETCH_AT_ONCE 64

char *copy_id(const struct blob *index)
{
    return mem_printf("%s-%ju", index->digest, (uintmax_t)index->size);
}

bool copy_named(struct blob *index, const char *id)
{
    const char *dash = id ? strchr(id, '-') : NULL;
    mem_auto char *digest = dash ? mem_strndup(id, (size_t)(dash - id)) : NULL;
    return dash && blob_named(index, digest, strtoll(dash + 1, NULL, 10)) && index->size <= INDEX_MAX;
}

struct blob copy_piece_blob(const struct copy_piece *piece)
{
    struct blob blob = {.size = le32toh(piece->size)};
    hex_encode(blob.digest, piece->digest, sizeof(piece->digest));
    return blob;
}

void copy_list_blobs(struct buf *blobs, const struct buf *index)
{
    for (size_t at = sizeof(uint64_t); at + sizeof(struct copy_piece) <= index->len;
         at += sizeof(struct copy_piece)) {
        struct blob blob = copy_piece_blob((const void *)(index->data + at));
        buf_append(blobs, &blob, sizeof(blob));
    }
}

static int list_copy(const struct copy_place *at, const struct blob *index, struct buf *blobs,
                     struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    int rc = blob_read(at->blobs, at->shelf, index, &text, err);
    if (!rc)
        copy_list_blobs(blobs, &text);
    buf_append(blobs, index, sizeof(*index));
    return rc;
}

static int list_missing(const struct copy_place *at, const struct blob *index, struct buf *missing,
                        struct err *err)
{
    buf_auto struct buf all = BUF_INIT;
    int rc = list_copy(at, index, &all, err);
    for (size_t i = 0; i < copy_blob_count(&all); i++)
        if (!blob_has(at->blobs, at->shelf, copy_blobs(&all) + i))
            buf_append(missing, copy_blobs(&all) + i, sizeof(struct blob));
    return rc;
}

bool copy_is_whole(const struct copy_place *at, const struct blob *index)
{
    buf_auto struct buf missing = BUF_INIT;
    return !list_missing(at, index, &missing, NULL) && !missing.len;
}

int copy_fetch(const struct copy_place *at, const char *node, const struct blob *index,
               const struct sink *waiting, struct err *err)
{
    buf_auto struct buf missing = BUF_INIT;
    int rc = blob_fetch_for(at->blobs, node, at->shelf, index, 1, waiting, err)
                 ?: list_missing(at, index, &missing, err);
    for (size_t done = 0, all = copy_blob_count(&missing); !rc && done < all; done += FETCH_AT_ONCE) {
        size_t count = all - done < FETCH_AT_ONCE ? all - done : FETCH_AT_ONCE;
        rc = blob_fetch_for(at->blobs, node, at->shelf, copy_blobs(&missing) + done, count, waiting, err);
    }
    return rc;
}

void copy_keep_only(const struct copy_place *at, const json_t *ids)
{
    buf_auto struct buf kept = BUF_INIT;
    for (size_t i = 0; i < json_array_size(ids); i++) {
        struct blob index;
        if (copy_named(&index, json_string_value(json_array_get(ids, i))) &&
            list_copy(at, &index, &kept, NULL) == ERR_IO)
            return; /* what belongs to it may be known later */
    }
    blob_keep_only(at->blobs, at->shelf, copy_blobs(&kept), copy_blob_count(&kept));
}

/* ---- restoring ---- */

struct restoring {
    const struct copy_place *at;
    const char *folder;  /* NULL: nothing is written that takes space of the node's disk */
    struct source index; /* at the next piece of the pack */
    uint64_t pieces_left;
    char *pack_piece, *file_piece;
    struct source_bytes unread; /* of pack_piece */
};

/* Not for a snapshot, whose folder may have a size of its own, and may fill that. */
static int check_room(const struct restoring *r, struct err *err)
{
    if (!r->folder)
        return 0;
    mem_auto char *folder = mem_strdup(r->folder);
    disk_reserve_reclaim(dirname(folder));
    if (strncmp(r->at->shelf, KEPT_SHELF, strlen(KEPT_SHELF)) != 0 || !disk_reserve_lacking(r->folder, 0))
        return 0;
    return err_set(err, ERR_TOO_LARGE, "not enough disk space for the volume");
}

static int load(const struct copy_place *at, const struct copy_piece *piece, char *out, size_t *len,
                struct err *err)
{
    buf_auto struct buf stored = BUF_INIT;
    struct blob blob = copy_piece_blob(piece);
    int rc = *at->stopping ? err_set(err, ERR_UNAVAILABLE, "the node is stopping")
                           : blob_read(at->blobs, at->shelf, &blob, &stored, err);
    *len = rc ? 0 : ZSTD_decompress(out, PACK_PIECE, buf_str(&stored), stored.len);
    return ZSTD_isError(*len)
               ? err_set(err, ERR_CORRUPT, "blob %s is not a chunk of a volume copy", blob.digest)
               : rc;
}

static int get_file(void *arg, const struct buf *note, pack_piece_fn fn, void *fn_arg, struct err *err)
{
    struct restoring *r = arg;
    const struct copy_piece *pieces = (const void *)note->data;
    int rc = 0;
    for (size_t i = 0, len; !rc && i < note->len / sizeof(*pieces); i++) {
        rc = check_room(r, err) ?: load(r->at, &pieces[i], r->file_piece, &len, err);
        rc = rc ?: fn(fn_arg, le64toh(pieces[i].offset), r->file_piece, len, err);
    }
    return rc;
}

static int next_of_pack(struct restoring *r, struct err *err)
{
    struct copy_piece piece;
    if (!r->pieces_left--)
        return err_set(err, ERR_CORRUPT, "the copy is truncated");
    r->unread.data = r->pack_piece;
    int rc = check_room(r, err) ?: r->index.read(r->index.arg, &piece, sizeof(piece), err);
    return rc ?: load(r->at, &piece, r->pack_piece, &r->unread.len, err);
}

static int read_pack(void *arg, void *out, size_t len, struct err *err)
{
    struct restoring *r = arg;
    struct source piece = source_of_bytes(&r->unread);
    int rc = 0;
    for (size_t done = 0, n; !rc && done < len; done += n) {
        n = len - done < r->unread.len ? len - done : r->unread.len;
        rc = n ? piece.read(piece.arg, (char *)out + done, n, err) : next_of_pack(r, err);
    }
    return rc;
}

static void add_demand(void *demand, const struct pack_listed *entry)
{
    image_demand_add(demand, entry->path, entry->mode, entry->size, !entry->first_name);
}

/* With a demand, nothing is written. An ext4 image has taken its space already, and may be filled. */
static int read_copy(const struct copy_place *at, const struct blob *index, const char *folder,
                     struct image_demand *demand, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    mem_auto char *room = mem_alloc(2 * PACK_PIECE);
    int rc = blob_read(at->blobs, at->shelf, index, &text, err);
    struct source_bytes bytes = {text.data, text.len};
    struct restoring r = {.at = at,
                          .folder = folder && !cow_is_ext4(folder) ? folder : NULL,
                          .index = source_of_bytes(&bytes),
                          .pack_piece = room,
                          .file_piece = room + PACK_PIECE};
    const struct pack_writing how = {
        .heartbeat = pack_heartbeat_of_flag(at->stopping), .get = get_file, .arg = &r};
    rc = rc ?: flow_read_number(r.index, &r.pieces_left, err);
    const struct source pack = {read_pack, &r};
    return rc
               ?: demand ? pack_list(pack, add_demand, demand, err)
                         : pack_unpack_isolated(folder, pack, &how, err);
}

int copy_restore(const struct copy_place *at, const struct blob *index, const char *folder, struct err *err)
{
    return read_copy(at, index, folder, NULL, err);
}

int copy_demand(const struct copy_place *at, const struct blob *index, struct image_demand *demand,
                struct err *err)
{
    return read_copy(at, index, NULL, demand, err);
}
