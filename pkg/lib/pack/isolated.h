/*
 * Packs and unpacks a volume in a confined child process, one for each call
 * (docs/internals/blobs.md#volumes-are-read-and-written-by-a-child-process). The child lists, opens, reads
 * and writes the files. The caller's functions run in this process, so the child needs no key.
 *
 * The bytes and errors are those of pack.h. In addition, ERR_IO: the child has crashed, or has made no
 * progress for too long. Any thread; the calls block.
 */
#ifndef KATENA_PACK_ISOLATED_H
#define KATENA_PACK_ISOLATED_H

#include "pack/copy_limits.h"
#include "pack/pack.h"

/* Called several times a second, whatever the child is doing. It may wait, and a child that reads then waits
 * too. Its error ends the work. check may be NULL. */
struct pack_heartbeat {
    int (*check)(void *arg, struct err *err);
    void *arg;
};
/* Fails once *stopping is set. */
struct pack_heartbeat pack_heartbeat_of_flag(const atomic_bool *stopping);

/* A file that the child has open, borrowed for one call. What the child says about it may be false. */
struct pack_file {
    struct stat st;
    int fd; /* for ioctls, if the caller has asked for descriptors; otherwise -1 */
    struct pack_process *process;
};
/* As pack_read_range. After an error, all further calls fail. */
int pack_file_read(const struct pack_file *file, uint64_t from, uint64_t to, pack_piece_fn fn, void *arg,
                   struct err *err);
/* Writes its dirty pages to the disk. *written is false if that has failed, or it is on no disk. */
int pack_file_write_back(const struct pack_file *file, bool *written, struct err *err);
/* For long work that reads nothing: calls the heartbeat if it is due. */
int pack_file_check(const struct pack_file *file, struct err *err);

struct pack_reading {
    struct pack_heartbeat heartbeat;
    bool compress;
    int64_t still_since_us; /* as in pack_options */
    /* As in pack_elsewhere; put may be NULL. ERR_TOO_LARGE: these files share their extents so often that
     * they are larger than PACK_EXPANSION_MAX allows. */
    uint64_t large_from;
    int (*put)(void *arg, const struct pack_file *file, struct buf *note, struct err *err);
    void *arg;
    bool wants_descriptors;
    uint64_t *slack; /* is set to the unused bytes in the last blocks of all files; may be NULL */
};
int pack_isolated(const char *folder, struct sink to, const struct pack_reading *how, struct err *err);

struct pack_writing {
    struct pack_heartbeat heartbeat;
    /* Calls fn for the contents that a note stands for, at most PACK_PIECE bytes at a time; may be NULL. */
    int (*get)(void *arg, const struct buf *note, pack_piece_fn fn, void *fn_arg, struct err *err);
    void *arg;
    /* Which entries, by their paths; may be NULL. It must include the directories above each, and the first
     * name of each hard link. */
    bool (*selects)(void *arg, const char *path);
    void *selects_arg;
};
/* All is on the disk when it returns. */
int pack_unpack_isolated(const char *folder, struct source from, const struct pack_writing *how,
                         struct err *err);

#endif
