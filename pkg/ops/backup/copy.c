/* See copy.h. */
#include "backup/copy.h"

#include "backup/copy_changes.h"
#include "base/clock.h"
#include "base/mem.h"
#include "codec/json.h"

#include <inttypes.h>
#include <sys/param.h>

#define LARGE (256u << 10)
/* Writing to a mapped page changes a file's time only once until the kernel has written the page out. */
#define SETTLED_S 120
#define NOTE_COPIES 6 /* in memory: in this index and the last, as key and value, and in their text */
#define CHUNK_AVERAGE (512u << 10)

/* ---- files ---- */

struct stretches {
    struct chunk_writer *writer;
    struct buf *text;
    uint64_t start, end; /* of the one at hand */
    uint64_t memory;     /* see pack_charge */
};

static void end_stretch(struct stretches *s)
{
    if (s->end > s->start)
        buf_printf(s->text, " %" PRIu64 " %" PRIu64, s->start, s->end - s->start);
}

static int take_piece(void *arg, uint64_t offset, const char *data, size_t len, struct err *err)
{
    struct stretches *s = arg;
    if (offset != s->end) {
        end_stretch(s);
        s->start = offset;
    }
    s->end = offset + len;
    return pack_charge(&s->memory, COPY_PIECE_COST, err) ?: chunks_write(s->writer, data, len, err);
}

/* file->process NULL: it is this process's own. */
static int store_file(struct chunks *to, const struct pack_file *file, uint64_t *memory, struct buf *text,
                      struct err *err)
{
    chunk_writer_auto struct chunk_writer writer;
    buf_auto struct buf places = BUF_INIT;
    struct stretches stretches = {.writer = &writer, .text = &places, .memory = *memory};
    uint64_t size = (uint64_t)file->st.st_size;
    char stream[CHUNK_NAME_MAX];
    chunks_begin(&writer, to);
    int rc = file->process ? pack_file_read(file, 0, size, take_piece, &stretches, err)
                           : pack_read_pieces(file->fd, size, take_piece, &stretches, err);
    rc = rc ?: chunks_finish(&writer, stream, err);
    end_stretch(&stretches);
    *memory = stretches.memory;
    if (!rc)
        buf_printf(text, "%s%s", stream, buf_str(&places));
    return rc;
}

int copy_file(struct chunks *to, int fd, uint64_t size, struct buf *text, struct err *err)
{
    return store_file(to, &(struct pack_file){.st.st_size = (off_t)size, .fd = fd}, &(uint64_t){0}, text,
                      err);
}

static char *stream_of(const char *text)
{
    return mem_strndup(text, strcspn(text, " "));
}

static int fetch_file(struct repository *vault, const char *text, pack_piece_fn fn, void *arg,
                      struct err *err)
{
    mem_auto char *stream = stream_of(text), *piece = mem_alloc(PACK_PIECE);
    chunk_reader_auto struct chunk_reader reader;
    int rc = chunks_open(&reader, vault, stream, err);
    for (char *next = strchrnul(text, ' '); !rc && *next;) {
        uint64_t offset = strtoull(next, &next, 10), left = strtoull(next, &next, 10);
        if (!left)
            return err_set(err, ERR_CORRUPT, "a file of the backup cannot be read");
        for (size_t n; !rc && (n = MIN(left, PACK_PIECE)); offset += n, left -= n)
            rc = chunks_read(&reader, piece, n, err) ?: fn(arg, offset, piece, n, err);
    }
    return rc;
}

static int write_piece(void *fd, uint64_t offset, const char *data, size_t len, struct err *err)
{
    return pack_write_piece(*(int *)fd, offset, data, len, err);
}

int copy_file_back(struct repository *vault, const char *text, int fd, struct err *err)
{
    return fetch_file(vault, text, write_piece, &fd, err);
}

int copy_file_mark(struct repository *vault, const char *text, json_t *used, struct err *err)
{
    mem_auto char *stream = stream_of(text);
    return chunks_mark(vault, stream, used, err);
}

/* ---- folders ---- */

struct packing {
    struct chunks *to;
    json_t *before, *index;
    json_t *files_before, *files; /* of a snapshot, by inode: see copy_changes.h */
    int64_t synced_us;            /* of a snapshot */
    struct chunk_writer *pack;
    uint64_t memory; /* see pack_charge */
};

static int check_time(void *chunks, struct err *err)
{
    return chunks_may_go_on(chunks, err);
}

static int write_pack(void *arg, const void *data, size_t len, struct err *err)
{
    struct packing *p = arg;
    return pack_charge(&p->memory, 1 + len * COPY_PIECE_COST / PACK_PIECE, err)
               ?: chunks_write(p->pack, data, len, err);
}

static int read_large(struct packing *p, const char *inode, const struct pack_file *file, struct buf *note,
                      struct err *err)
{
    json_t *after = NULL;
    int rc = p->files ? copy_changes(p->to, file, &p->memory, json_object_get(p->files_before, inode), &after,
                                     note, err)
                      : ERR_METHOD;
    if (after)
        json_object_set_new(p->files, inode, after);
    return rc == ERR_METHOD ? store_file(p->to, file, &p->memory, note, err) : rc;
}

static int put_large(void *arg, const struct pack_file *file, struct buf *note, struct err *err)
{
    struct packing *p = arg;
    const struct stat *st = &file->st;
    mem_auto char *stamp = mem_printf("%ju %jd %jd.%ld", (uintmax_t)st->st_ino, (intmax_t)st->st_size,
                                      (intmax_t)st->st_ctime, st->st_ctim.tv_nsec);
    bool settled = st->st_ctime < (p->synced_us ?: clock_wall_us()) / 1000000 - SETTLED_S;
    mem_auto char *inode = mem_printf("%ju", (uintmax_t)st->st_ino);
    const char *known = json_at(p->files_before, inode) ? NULL : json_str(p->before, stamp);
    if (known)
        buf_puts(note, known);
    int rc = known ? 0 : read_large(p, inode, file, note, err);
    /* In any case: the index also tells which streams the pack needs. */
    json_set_str(p->index, settled && !json_object_get(p->index, stamp) ? stamp : buf_str(note),
                 buf_str(note));
    return rc ?: pack_charge(&p->memory, PACK_FILE_COST + note->len * NOTE_COPIES, err);
}

static int put_index(struct chunks *to, const json_t *index, char stream[CHUNK_NAME_MAX], struct err *err)
{
    chunk_writer_auto struct chunk_writer writer;
    buf_auto struct buf text = BUF_INIT;
    chunks_begin(&writer, to);
    json_dump_buf(&text, index);
    return chunks_write(&writer, text.data, text.len, err) ?: chunks_finish(&writer, stream, err);
}

static int put_folder(struct packing packing, const char *path, json_t **index, json_t **copy,
                      struct err *err)
{
    struct chunks *to = packing.to;
    json_auto_t *before = *index;
    packing.before = before;
    packing.index = *index = json_object();
    const struct pack_reading how = {.heartbeat = {check_time, to},
                                     .large_from = LARGE,
                                     .put = put_large,
                                     .arg = &packing,
                                     .wants_descriptors = packing.files != NULL};
    chunk_writer_auto struct chunk_writer writer;
    char pack[CHUNK_NAME_MAX], listed[CHUNK_NAME_MAX];
    chunks_begin(&writer, to);
    packing.pack = &writer;
    int rc = pack_isolated(path, (struct sink){write_pack, &packing}, &how, err);
    if (!rc)
        rc = chunks_finish(&writer, pack, err) ?: put_index(to, *index, listed, err);
    *copy = rc ? NULL : json_pack("{ss ss}", "pack", pack, "index", listed);
    return rc;
}

int copy_folder(struct chunks *to, const char *path, json_t **index, json_t **copy, struct err *err)
{
    return put_folder((struct packing){.to = to}, path, index, copy, err);
}

/* A file that was not reached keeps its entry, for the next attempt, unless that exceeds a limit. */
int copy_snapshot(struct chunks *to, const struct volume_snapshot *snapshot, json_t **files, json_t **index,
                  json_t **copy, struct err *err)
{
    json_auto_t *before = *files, *made = NULL;
    *files = json_object();
    const struct packing packing = {
        .to = to, .files_before = before, .files = *files, .synced_us = snapshot->synced_us};
    int rc = volume_snapshot_check(snapshot, put_folder(packing, snapshot->path, index, &made, err), err);
    *copy = rc ? NULL : json_incref(made);
    if (rc == ERR_TOO_LARGE)
        json_object_clear(*files);
    else if (rc && before)
        json_object_update_missing(*files, before);
    return rc;
}

int copy_folder_index(struct repository *vault, const json_t *copy, json_t **index, struct err *err)
{
    chunk_reader_auto struct chunk_reader reader;
    buf_auto struct buf text = BUF_INIT;
    int rc = chunks_open(&reader, vault, json_str_or_empty(copy, "index"), err);
    while (!rc && !(rc = chunks_next(&reader, err)) && reader.chunk.len)
        buf_append(&text, reader.chunk.data, reader.chunk.len);
    *index = rc ? NULL : json_parse_stored(buf_str(&text), text.len, err);
    return rc || *index ? rc : ERR_CORRUPT;
}

/* Equal files may be one member of the index. */
int copy_folder_size(struct repository *vault, const json_t *copy, uint64_t *bytes, struct err *err)
{
    chunk_reader_auto struct chunk_reader pack;
    json_auto_t *index = NULL;
    const char *stamp;
    json_t *text;
    int rc = chunks_open(&pack, vault, json_str_or_empty(copy, "pack"), err)
                 ?: copy_folder_index(vault, copy, &index, err);
    *bytes = pack.ids.len / CHUNK_ID_SIZE * CHUNK_AVERAGE;
    json_object_foreach(index, stamp, text)
    {
        char *next = strchrnul(json_or_empty_(text), ' ');
        for (uint64_t len = 1; len; *bytes += len) {
            strtoull(next, &next, 10); /* the offset */
            len = strtoull(next, &next, 10);
        }
    }
    return rc;
}

static int check_wanted(void *vault, struct err *err)
{
    return repository_may_go_on(vault, err);
}

static int get_large(void *vault, const struct buf *note, pack_piece_fn fn, void *fn_arg, struct err *err)
{
    mem_auto char *text = mem_strndup(buf_str(note), note->len);
    return fetch_file(vault, text, fn, fn_arg, err);
}

int copy_part_back(struct repository *vault, const json_t *copy, const char *path,
                   bool (*selects)(void *arg, const char *path), void *arg, struct err *err)
{
    const struct pack_writing how = {.heartbeat = {check_wanted, vault},
                                     .get = get_large,
                                     .arg = vault,
                                     .selects = selects,
                                     .selects_arg = arg};
    chunk_reader_auto struct chunk_reader reader;
    int rc = chunks_open(&reader, vault, json_str_or_empty(copy, "pack"), err);
    return rc ? rc : pack_unpack_isolated(path, (struct source){chunks_read, &reader}, &how, err);
}

int copy_folder_back(struct repository *vault, const json_t *copy, const char *path, struct err *err)
{
    return copy_part_back(vault, copy, path, NULL, NULL, err);
}

int copy_folder_list(struct repository *vault, const json_t *copy, pack_list_fn fn, void *arg,
                     struct err *err)
{
    chunk_reader_auto struct chunk_reader reader;
    int rc = chunks_open(&reader, vault, json_str_or_empty(copy, "pack"), err);
    return rc ? rc : pack_list((struct source){chunks_read, &reader}, fn, arg, err);
}

int copy_folder_mark(struct repository *vault, const json_t *copy, json_t *used, struct err *err)
{
    json_auto_t *index = NULL;
    const char *listed = json_str_or_empty(copy, "index"), *stamp;
    json_t *text;
    int rc = chunks_mark(vault, json_str_or_empty(copy, "pack"), used, err);
    if (rc || json_object_get(used, listed))
        return rc;
    rc = chunks_mark(vault, listed, used, err) ?: copy_folder_index(vault, copy, &index, err);
    json_object_foreach(index, stamp, text)
    {
        if (!rc || chunks_is_damage(rc)) /* so that the damage of all files is recorded */
            rc = copy_file_mark(vault, json_or_empty_(text), used, err) ?: rc;
    }
    return rc;
}
