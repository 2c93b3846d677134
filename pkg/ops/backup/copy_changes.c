/*
 * See copy_changes.h. Where a chunk ends depends only on its own bytes. So if an earlier chunk began where
 * the next one does, and its pieces have not changed, it is the next one.
 */
#include "backup/copy_changes.h"

#include "base/mem.h"
#include "codec/json.h"
#include "volume/cow/subvolume.h"

#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

struct __attribute__((packed, may_alias)) piece {
    uint64_t offset, fingerprint;
    bool is_zeros; /* and so in no chunk */
};

struct __attribute__((packed, may_alias)) chunk {
    uint64_t start, end; /* in the file */
    bool is_last;        /* it was cut by the end of the file */
    uint8_t id[CHUNK_ID_SIZE];
};

struct file {
    const struct pack_file *from;
    uint64_t size;
    struct piece *pieces;
    size_t count;
    struct buf chunks; /* an array */
    struct chunk_writer writer;
    uint64_t start; /* of the chunk that is being written */
    uint64_t at;    /* all before it is written */
    size_t next;    /* the piece that has that offset, or the first behind it */

    const struct piece *old_pieces, *old_pieces_end; /* from `at` on */
    const struct chunk *old_chunks, *old_chunks_end;
};

static uint64_t end_of(const struct file *f, const struct piece *piece)
{
    return MIN(piece->offset + PACK_PIECE, f->size);
}

/* Goes on at an offset, or at the first piece behind it. */
static void advance(struct file *f, uint64_t offset)
{
    while (f->next < f->count && end_of(f, &f->pieces[f->next]) <= offset)
        f->next++;
    f->at = f->next < f->count ? MAX(offset, f->pieces[f->next].offset) : f->size;
    while (f->old_pieces < f->old_pieces_end && f->old_pieces->offset + PACK_PIECE <= f->at)
        f->old_pieces++;
    while (f->old_chunks < f->old_chunks_end && f->old_chunks->start < f->at)
        f->old_chunks++;
}

/* Whether the nth piece from here on is the same as before. */
static bool is_same(const struct file *f, size_t n)
{
    return f->next + n < f->count && n < (size_t)(f->old_pieces_end - f->old_pieces) &&
           f->pieces[f->next + n].offset == f->old_pieces[n].offset &&
           f->pieces[f->next + n].fingerprint == f->old_pieces[n].fingerprint;
}

static bool reuse_chunk(struct file *f)
{
    const struct chunk *old = f->old_chunks;
    size_t n = 0;
    if (f->writer.chunk.len || old == f->old_chunks_end || old->start != f->at)
        return false;
    for (; n < (size_t)(f->old_pieces_end - f->old_pieces) && f->old_pieces[n].offset < old->end; n++)
        if (!is_same(f, n))
            return false;
    if ((old->is_last && f->next + n < f->count) || !chunks_reuse(&f->writer, old->id))
        return false;
    for (size_t i = 0; i < n; i++)
        f->pieces[f->next + i].is_zeros = f->old_pieces[i].is_zeros;
    buf_append(&f->chunks, old, sizeof(*old));
    advance(f, old->end);
    return true;
}

static void note_chunk(struct file *f, uint64_t end, bool is_last)
{
    struct chunk chunk = {.start = f->start, .end = end, .is_last = is_last};
    memcpy(chunk.id, f->writer.ids.data + f->writer.ids.len - CHUNK_ID_SIZE, CHUNK_ID_SIZE);
    buf_append(&f->chunks, &chunk, sizeof(chunk));
}

/* Up to the end of the piece, or to a chunk that can be reused. */
static int write_piece(void *arg, uint64_t offset, const char *data, size_t len, struct err *err)
{
    struct file *f = arg;
    f->pieces[f->next].is_zeros = false;
    while (f->at < offset + len && !reuse_chunk(f)) {
        size_t done = (size_t)(f->at - offset), taken;
        f->start = f->writer.chunk.len ? f->start : f->at;
        if (chunks_write_to_cut(&f->writer, data + done, len - done, &taken, err))
            return err->code;
        if (!f->writer.chunk.len)
            note_chunk(f, f->at + taken, false);
        advance(f, f->at + taken);
    }
    return 0;
}

static int write_all(struct file *f, struct err *err)
{
    posix_fadvise(f->from->fd, 0, 0, POSIX_FADV_RANDOM);
    for (advance(f, 0); f->next < f->count;) {
        struct piece *piece = &f->pieces[f->next];
        if (reuse_chunk(f))
            continue;
        piece->is_zeros = true;
        bool known = is_same(f, 0) && f->old_pieces->is_zeros;
        if (!known && pack_file_read(f->from, piece->offset, end_of(f, piece), write_piece, f, err))
            return err->code;
        if (piece->is_zeros)
            advance(f, end_of(f, piece));
    }
    return 0;
}

static void put_extents(const struct file *f, struct buf *text)
{
    for (size_t i = 0, k; i < f->count; i = k) {
        for (k = i + 1; !f->pieces[i].is_zeros && k < f->count && !f->pieces[k].is_zeros &&
                        f->pieces[k].offset == end_of(f, &f->pieces[k - 1]);)
            k++;
        if (!f->pieces[i].is_zeros)
            buf_printf(text, " %" PRIu64 " %" PRIu64, f->pieces[i].offset,
                       end_of(f, &f->pieces[k - 1]) - f->pieces[i].offset);
    }
}

static int finish(struct file *f, json_t **after, struct buf *text, struct err *err)
{
    char stream[CHUNK_NAME_MAX];
    bool has_rest = f->writer.chunk.len;
    if (chunks_finish(&f->writer, stream, err))
        return err->code;
    if (has_rest)
        note_chunk(f, f->size, true);
    buf_puts(text, stream);
    put_extents(f, text);
    *after = json_pack("[oo]", json_stringn_nocheck((const char *)f->pieces, f->count * sizeof(*f->pieces)),
                       json_stringn_nocheck(buf_str(&f->chunks), f->chunks.len));
    return 0;
}

int copy_changes(struct chunks *to, const struct pack_file *file, uint64_t *memory, const json_t *before,
                 json_t **after, struct buf *text, struct err *err)
{
    buf_auto struct buf listed = BUF_INIT;
    int rc = subvolume_list_pieces(file, memory, &listed, err)
                 ?: pack_charge(memory, listed.len / sizeof(struct subvolume_piece) * COPY_PIECE_COST, err);
    if (rc)
        return rc;
    const struct subvolume_piece *found = (const void *)listed.data;
    const json_t *old_pieces = json_array_get(before, 0), *old_chunks = json_array_get(before, 1);
    struct file f = {.from = file, .size = (uint64_t)file->st.st_size, .count = listed.len / sizeof(*found)};
    f.pieces = mem_calloc(f.count + 1, sizeof(*f.pieces));
    for (size_t i = 0; i < f.count; i++)
        f.pieces[i] = (struct piece){found[i].offset, found[i].fingerprint, false};
    f.old_pieces = (const void *)json_or_empty_(old_pieces);
    f.old_pieces_end = f.old_pieces + json_string_length(old_pieces) / sizeof(struct piece);
    f.old_chunks = (const void *)json_or_empty_(old_chunks);
    f.old_chunks_end = f.old_chunks + json_string_length(old_chunks) / sizeof(struct chunk);
    chunks_begin(&f.writer, to);
    rc = write_all(&f, err) ?: finish(&f, after, text, err);
    chunk_writer_free(&f.writer);
    buf_free(&f.chunks);
    free(f.pieces);
    return rc;
}
