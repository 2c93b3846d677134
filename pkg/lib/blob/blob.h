/*
 * Blobs: content-addressed files, named by their SHA-256, that nodes fetch from each other
 * (docs/internals/blobs.md).
 *
 * They are stored in directories called shelves, <data-dir>/blobs/SHELF. A shelf is owned by one component,
 * which decides what stays in it; nothing is deleted automatically. Its name consists of lower-case letters,
 * digits, "-" and ".", and begins with the owner's prefix: "volume-…". A blob that has its final name is
 * complete and durable. A write that would leave less than 6 % of the disk free, just above the threshold for
 * pod eviction, fails with ERR_TOO_LARGE.
 *
 * Any thread, but only one at a time writes to a shelf. The calls block.
 */
#ifndef KATENA_BLOB_BLOB_H
#define KATENA_BLOB_BLOB_H

#include "blob/peer_rpc.h"

#define BLOB_DIGEST_MAX 65

struct blob {
    char digest[BLOB_DIGEST_MAX]; /* in small hexadecimal digits */
    uint64_t size;
};
/* From what somebody else says; digest may be NULL. False: it names no blob. */
bool blob_named(struct blob *out, const char *digest, int64_t size);
struct blob blob_of(const void *data, size_t len);

struct blobs;

/* Touches no disk. neighbours outlives it; NULL: there are no other nodes. */
struct blobs *blobs_new(const char *data_dir, struct peer_rpc *neighbours);
void blobs_free(struct blobs *b); /* NULL is fine */

/* ---- writing ---- */

struct blob_writer;
int blob_begin(struct blobs *b, const char *shelf, struct blob_writer **out, struct err *err);
struct sink blob_sink(struct blob_writer *w);
int blob_end(struct blob_writer *w, struct blob *out, struct err *err); /* frees w in any case */
void blob_abandon(struct blob_writer *w);                               /* NULL is fine */

/* For many small ones: staging does not wait for the disk, and they are there once they are committed. */
int blob_stage(struct blobs *b, const char *shelf, const void *data, size_t len, struct blob *out,
               struct err *err);
int blob_commit(struct blobs *b, const char *shelf, const struct blob *list, size_t count, struct err *err);

/* Gets those that are not here from the same shelf of a node, and checks them. What has come before a failure
 * is not sent again, by whichever node. ERR_NOT_FOUND: it lacks one; ERR_CORRUPT: it sent something else;
 * others as peer_rpc_ask. */
int blob_fetch(struct blobs *b, const char *node, const char *shelf, const struct blob *list, size_t count,
               struct err *err);
/* The same for a service whose asker waits: waiting (may be NULL) is written no bytes now and then while some
 * come, and its failure ends the fetch. */
int blob_fetch_for(struct blobs *b, const char *node, const char *shelf, const struct blob *list,
                   size_t count, const struct sink *waiting, struct err *err);
/* As blob_fetch, from a service that answers by blob_send, out of a folder that is not a shelf. */
int blob_fetch_from(struct blobs *b, const char *node, const char *service, const char *shelf,
                    const struct blob *list, size_t count, struct err *err);
int blob_send(const char *folder, const json_t *question, struct sink answer, struct err *err);

/* ---- reading; ERR_NOT_FOUND: it is not here ---- */

bool blob_has(struct blobs *b, const char *shelf, const struct blob *blob);
int blob_open(struct blobs *b, const char *shelf, const struct blob *blob, int *fd, struct err *err);
/* In the place of what out has. ERR_CORRUPT: the disk has changed it; it is gone, and can be fetched again.
 */
int blob_read(struct blobs *b, const char *shelf, const struct blob *blob, struct buf *out, struct err *err);
/* What a shelf takes of the disk, where blocks of zeros take nothing; 0 if there is none. */
uint64_t blob_shelf_bytes(struct blobs *b, const char *shelf);

/* ---- removing ---- */

/* All else goes from the shelf, also what is half there; with count 0, the shelf itself. */
void blob_keep_only(struct blobs *b, const char *shelf, const struct blob *list, size_t count);
/* The names of the shelves that begin so: an array, the caller's. */
json_t *blob_shelves(struct blobs *b, const char *prefix);

#endif
