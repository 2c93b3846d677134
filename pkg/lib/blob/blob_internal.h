/*
 * Declarations shared by the blob store and the blob transfer. A blob is named DIGEST.part until it is
 * complete and durable.
 */
#ifndef KATENA_BLOB_INTERNAL_H
#define KATENA_BLOB_INTERNAL_H

#include "blob/blob.h"

#include <nettle/sha2.h>

#define BLOB_SERVICE "blobs"
#define BLOB_PART ".part"

struct blobs {
    char *root;
    struct peer_rpc *neighbours;
};

struct blob_writer {
    struct blobs *blobs;
    char *shelf, *path;
    int fd;
    struct sha256_ctx hash;
    uint64_t size;
};

/* Finishes the hash. */
struct blob blob__name_by(struct sha256_ctx *hash, uint64_t size);
/* Of a file on a shelf, the caller's; one that leads nowhere if that is no name of a shelf. */
char *blob__path(const struct blobs *b, const char *shelf, const char *name, const char *suffix);
/* Opens NAME.part to go on behind its first `keep` bytes. */
int blob__resume(struct blobs *b, const char *shelf, const char *name, uint64_t keep,
                 struct blob_writer **out, struct err *err);
/* Frees the writer, and leaves its file. Returns what is in that. */
struct blob blob__pause(struct blob_writer *w);

int blob__serve(void *blobs, const json_t *question, struct sink answer, struct err *err);

#endif
