/*
 * Incremental, deduplicated copies of a directory, stored as blobs in one blob directory (shelf). A later
 * copy shares all unchanged blobs. Large files are split at fixed offsets, because databases write in place;
 * the pack (archive) of everything else uses content-defined chunking. One more blob, the index, lists the
 * chunks and identifies the copy: equal directories have equal indexes.
 *
 * The directory is read and written by a child process (pack/isolated.h). Any thread, as blob/blob.h; the
 * calls block.
 */
#ifndef KATENA_REPLICATION_COPY_H
#define KATENA_REPLICATION_COPY_H

#include "blob/blob.h"
#include "volume/cow/volume_snapshot.h"
#include "volume/local/image_demand.h"

#include <stdatomic.h>

struct copy_place {
    struct blobs *blobs;
    const char *shelf;           /* NULL for copy_make: the copy is only named */
    const atomic_bool *stopping; /* ends the work */
    int64_t deadline_us;         /* monotonic: copy_make ends then, with ERR_TIMEOUT; 0: never */
    void (*yield)(void *arg);    /* called by copy_make several times a second, and may wait; may be NULL */
    void *yield_arg;
};

/* What one making leaves to the next, so that files that have not changed are not read. Begins as zeros, and
 * is to be forgotten when blobs of the last copy are removed. */
struct copy_memory {
    json_t *files;
    struct buf blobs;              /* an array of struct blob: those of the last copy */
    uint64_t bytes, stored_bytes;  /* about the disk space that it takes when it is restored, and as blobs */
    struct volume_version version; /* if it was made of a snapshot */
};
void copy_forget(struct copy_memory *memory);

/* still_since_us as in pack_options. The copy is there once it is committed. After ERR_TIMEOUT the memory is
 * unchanged, and after other errors it is forgotten. */
int copy_make(const struct copy_place *at, const char *folder, struct copy_memory *memory,
              int64_t still_since_us, struct blob *index, struct err *err);
/* Of an open snapshot, which it checks afterwards. It reads only the large files that have changed since the
 * last snapshot in the memory, and on btrfs only their changed chunks. */
int copy_make_of_snapshot(const struct copy_place *at, const struct volume_snapshot *snapshot,
                          struct copy_memory *memory, struct blob *index, struct err *err);
/* Whether the last copy was made of that version; *index is then set. */
bool copy_is_current(const struct copy_memory *memory, const struct volume_version *version,
                     struct blob *index);
int copy_commit(const struct copy_place *at, const struct copy_memory *memory, struct err *err);

/* Gets what is missing of it from a node. waiting (may be NULL) is written no bytes now and then. */
int copy_fetch(const struct copy_place *at, const char *node, const struct blob *index,
               const struct sink *waiting, struct err *err);
bool copy_is_whole(const struct copy_place *at, const struct blob *index);

/* Into a folder that exists, and onto the disk. */
int copy_restore(const struct copy_place *at, const struct blob *index, const char *folder, struct err *err);
/* Adds what its files would take in an image, holes included. */
int copy_demand(const struct copy_place *at, const struct blob *index, struct image_demand *demand,
                struct err *err);

/* In objects a copy is a text, "DIGEST-SIZE" of its index. The caller frees it; id may be NULL. */
char *copy_id(const struct blob *index);
bool copy_named(struct blob *index, const char *id);

/* Removes all from the shelf that none of these copies has: an array of ids. */
void copy_keep_only(const struct copy_place *at, const json_t *ids);

#endif
