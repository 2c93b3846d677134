/*
 * Packs: archives a directory that a pod has written as a byte stream, and extracts it
 * (docs/internals/blobs.md).
 *
 * A pack preserves owners, modes, modification times, extended attributes (and so ACLs and capabilities),
 * symbolic and hard links, holes, pipes, sockets and device nodes, and the metadata of the directory itself.
 * Neither direction follows a link or enters another mount, whatever the stream contains and whatever a pod
 * does meanwhile.
 *
 * The same directory gives the same bytes. A pack marks its own end, and nothing beyond it is read, so
 * several can be concatenated. It has no checksum, because blobs and TLS have one. Any thread; the calls
 * block. For volumes, use isolated.h.
 */
#ifndef KATENA_PACK_PACK_H
#define KATENA_PACK_PACK_H

#include "pack/flow.h"

#include <stdatomic.h>
#include <sys/stat.h>

#define PACK_DEPTH_MAX 256

/* Attributes in the namespace "user" that the file system cannot store are unpacked into this file at the top
 * of the folder instead, as input for `setfattr --restore`. In a layer they are an error. */
#define PACK_UNRESTORED_ATTRIBUTES "katena-unrestored-attributes"

/* For who keeps the contents of large files elsewhere: the pack has a note of theirs instead. */
struct pack_elsewhere {
    uint64_t from_size;
    int (*put)(void *arg, int fd, const struct stat *st, struct buf *note, struct err *err);
    void *arg;
};

struct pack_options {
    bool compress; /* packing: by zstd */
    /* Packing: the folder is the upper one of an overlay. Unpacking: it is the mounted root of a container,
     * from which goes what whiteouts and opaque directories hide. */
    bool layer;
    bool durable;           /* unpacking: all is on the disk when it returns */
    uint64_t max_bytes;     /* unpacking: of contents, and 512 for each entry; 0: what the disk takes */
    int64_t still_since_us; /* packing: ERR_CONFLICT if a file was changed since then, by the wall clock; 0:
                               never */
    const struct pack_elsewhere *elsewhere;               /* packing; may be NULL */
    bool (*leaves_out)(void *arg, const struct stat *st); /* packing: which plain files; may be NULL */
    void *leaves_out_arg;
};

/* What changes meanwhile is packed as it is met: freeze the pod for the state of one moment. A mount point is
 * left out. ERR_TOO_LARGE: deeper than PACK_DEPTH_MAX. ERR_INVALID: a layer that refers to those below it
 * (redirect_dir, metacopy). options may be NULL. */
int pack_folder(const char *folder, struct sink to, const struct pack_options *options, struct err *err);

/* Into a folder that exists. What is there stays, unless the pack has its name; a mount point of such a name
 * is ERR_CONFLICT. After a failure a part is there. ERR_CORRUPT: it is no pack. ERR_TOO_LARGE: max_bytes, or
 * the file system is full. */
int pack_unpack(const char *folder, struct source from, const struct pack_options *options, struct err *err);

/* Both at once, durably, and as in isolated.h. It fails once *stopping is set. */
int pack_copy_folder(const char *from, const char *to, const atomic_bool *stopping, struct err *err);

/* An entry of a pack, borrowed for one call. Paths have no leading "/", and may have any bytes. */
struct pack_listed {
    const char *path;
    const char *first_name; /* of a hard link: the path that has the contents; otherwise NULL */
    mode_t mode;
    uint64_t size; /* of a regular file */
    int64_t modified_s;
};
typedef void (*pack_list_fn)(void *arg, const struct pack_listed *entry);
/* Reads a whole pack without writing anything. ERR_CORRUPT: it is no pack. */
int pack_list(struct source from, pack_list_fn fn, void *arg, struct err *err);

/* For a file that grows: its bytes between two offsets, compressed. from is a multiple of PACK_PIECE. */
int pack_range(int fd, uint64_t from, uint64_t to, struct sink sink, struct err *err);
/* Appends them to a file, and drops what that had behind from. With options.durable they begin to go to the
 * disk. */
int pack_unpack_range(int fd, struct source from, const struct pack_options *options, struct err *err);

/* Calls fn for the pieces of a file's first size bytes that are not all zeros, in order. They begin at
 * multiples of PACK_PIECE, and only the last is shorter. */
#define PACK_PIECE ((size_t)256 * 1024)
typedef int (*pack_piece_fn)(void *arg, uint64_t offset, const char *data, size_t len, struct err *err);
int pack_read_pieces(int fd, uint64_t size, pack_piece_fn fn, void *arg, struct err *err);
/* The same from a multiple of PACK_PIECE on. */
int pack_read_range(int fd, uint64_t from, uint64_t size, pack_piece_fn fn, void *arg, struct err *err);
/* Writes one into a new file that has its size, leaving holes for blocks of zeros. ERR_TOO_LARGE: the file
 * system is full. */
int pack_write_piece(int fd, uint64_t offset, const char *data, size_t len, struct err *err);
/* Appends to a file whose offset is at its end, leaving such holes. fd is borrowed. */
struct sink pack_sparse_sink(int *fd);

#endif
