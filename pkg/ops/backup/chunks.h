/*
 * Deduplicated storage of streams of any length in a backup repository. Chunking is content-defined, so that
 * a change, even an insertion, creates one or two new chunks. A chunk is named by its keyed hash; the list of
 * these names is a chunk too, and its name is that of the stream.
 *
 * Whoever cannot read a chunk records that in the repository, if it may write there. The node's next round
 * then stores the chunk again (round_damage.c). Other chunks that the target has are assumed to be intact.
 *
 * One thread.
 */
#ifndef KATENA_BACKUP_CHUNKS_H
#define KATENA_BACKUP_CHUNKS_H

#include "backup/repository.h"
#include "backup/spool.h"

#define CHUNK_ID_SIZE 20
#define CHUNK_NAME_MAX (2 * CHUNK_ID_SIZE + 1)

/* Makes the names of the chunks that a vault has members of `names`. */
int chunks_list(struct repository *vault, json_t *names, struct err *err);

/* An agent's chunks have a key of their own, and names that end in a tag which follows from that key. So
 * whatever it sends, it replaces or refers to no other's chunk. */
#define CHUNK_TAG_SIZE 6
struct chunk_tag {
    char text[2 * CHUNK_TAG_SIZE + 1];
};
/* From now on, the vault names chunks as those of the agent whose Node has that UID. */
void chunks_tag_as(struct repository *vault, const char *uid);
struct chunk_tag chunks_tag(const struct repository *vault);
const char *chunks_tag_of(const char *chunk); /* the end of any chunk's name */

/* Where streams are written to. */
struct chunks {
    struct repository *vault;
    json_t *stored;      /* of chunks_list; what is stored is added */
    struct spool *spool; /* where new chunks wait; NULL: they are stored at once */
    int64_t deadline_us; /* monotonic, after which writing is ERR_TIMEOUT; 0: none */
};
/* ERR_TIMEOUT after the deadline; otherwise as repository_may_go_on. */
int chunks_may_go_on(const struct chunks *chunks, struct err *err);
/* Stores one in a struct chunks. */
int chunks_put(void *chunks, const void *bytes, size_t len, struct err *err);
/* Stores what waits in a spool, which is not that of chunks. */
int chunks_unspool(struct chunks *chunks, struct spool *spool, struct err *err);

struct chunk_writer {
    struct chunks *to;
    struct buf chunk, ids;
    uint64_t rolling, gear[256];
};
void chunks_begin(struct chunk_writer *writer, struct chunks *to);
int chunks_write(void *writer, const void *bytes, size_t len, struct err *err); /* as a struct sink */
/* The same for the bytes up to the end of the chunk at hand, if that is among them. */
int chunks_write_to_cut(struct chunk_writer *writer, const void *bytes, size_t len, size_t *taken,
                        struct err *err);
/* Between two chunks: the next is this one. False: the target does not have it. */
bool chunks_reuse(struct chunk_writer *writer, const uint8_t id[CHUNK_ID_SIZE]);
int chunks_finish(struct chunk_writer *writer, char stream[CHUNK_NAME_MAX], struct err *err);
void chunk_writer_free(struct chunk_writer *writer);
#define chunk_writer_auto __attribute__((cleanup(chunk_writer_free)))

struct chunk_reader {
    struct repository *vault;
    struct buf ids, chunk;
    size_t next, taken; /* of these */
};
int chunks_open(struct chunk_reader *reader, struct repository *vault, const char *stream, struct err *err);
int chunks_next(struct chunk_reader *reader, struct err *err); /* into chunk, which is empty at the end */
int chunks_read(void *reader, void *out, size_t len, struct err *err); /* or as a struct source */
void chunk_reader_free(struct chunk_reader *reader);
#define chunk_reader_auto __attribute__((cleanup(chunk_reader_free)))

/* Makes the names of all chunks that a stream needs members of `used`. */
int chunks_mark(struct repository *vault, const char *stream, json_t *used, struct err *err);
/* Whether the result of reading means that a file is lost, and not that the target is unavailable. */
static inline bool chunks_is_damage(int rc)
{
    return rc == ERR_CORRUPT || rc == ERR_NOT_FOUND || rc == ERR_IO;
}
/* Makes the names of those that are recorded as damaged members of `names`. */
int chunks_list_damaged(struct repository *vault, json_t *names, struct err *err);
int chunks_record_damage(struct repository *vault, const char *chunk, struct err *err);
int chunks_forget_damage(struct repository *vault, const char *chunk, struct err *err);
/* Reads one. */
int chunks_get(struct repository *vault, const char *chunk, struct buf *out, struct err *err);
int chunks_check(struct repository *vault, const char *chunk, struct err *err);
/* Removes all that are not used, except those whose tag is a member of spared (may be NULL). */
int chunks_sweep(struct repository *vault, const json_t *used, const json_t *spared, struct err *err);

#endif
