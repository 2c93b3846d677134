/*
 * The format of a pack, in the numbers and texts of flow.h:
 *
 *     pack    PACK_MAGIC, and the entry of the top directory, whose name is empty
 *     entry   kind, mode, owner, group, seconds, nanoseconds, size or device; name, attributes, text
 *             after that of a directory: its entries sorted by name, and the kind ENTRY_END alone
 *             after that of a regular file: its pieces, and the length 0 alone
 *     piece   length, offset; its bytes as a text, compressed if that is shorter than the length
 *     range   from, to; its pieces, and the length 0 alone
 *
 * A name is one path component, never a path, so each file is reached from the descriptor of its directory.
 */
#ifndef KATENA_PACK_INTERNAL_H
#define KATENA_PACK_INTERNAL_H

#include "pack/pack.h"

#include <dirent.h>

#define PACK_MAGIC "katpack1"
#define PACK_ATTRIBUTES_MAX ((size_t)256 * 1024)
#define PACK_NOTE_MAX ((size_t)256 * 1024 * 1024)
#define PACK_OVERLAY "trusted.overlay."

enum entry_kind {
    ENTRY_END,
    ENTRY_PLAIN,  /* the text is the target of a symbolic link */
    ENTRY_LINKED, /* a further name of the file whose path is the text */
    ENTRY_NOTED,  /* a file whose contents are elsewhere; the text is the note */
    ENTRY_OPAQUE, /* a directory of a layer that hides those below */
};

struct entry {
    uint64_t kind, mode, owner, group, seconds, nanoseconds, size;
    struct buf name, text;
    struct buf attributes; /* texts: name, value, name, … */
};

void entry_put(struct buf *out, const struct entry *e);
int entry_read(struct entry *e, struct source from, struct err *err);
void entry_free(struct entry *e);
#define entry_auto __attribute__((cleanup(entry_free)))
bool entry_is_whiteout(const struct entry *e);

/* Reads the beginning of a pack, up to the entry of its top directory. */
int pack__read_top(struct entry *e, struct source from, struct err *err);
/* Reads past the contents of an entry. */
int pack__skip(const struct entry *e, struct source from, int depth, struct err *err);

/* fd may be one of O_PATH, also of a symbolic link. */
int entry_describe(struct entry *e, int fd, const struct stat *st, bool layer, struct err *err);
/* unstored, unless NULL, gets a line for each attribute that belongs into PACK_UNRESTORED_ATTRIBUTES. */
int entry_apply(const struct entry *e, int fd, struct buf *unstored, struct err *err);
/* Appends a path or a name as setfattr reads it. */
void entry_put_escaped(struct buf *out, const char *text);

/* The one way down: what has this name in dir, with O_PATH. -1 with errno EXDEV: something is mounted there;
 * EINVAL: the name is no step. */
int pack__step(int dir, const char *name, struct stat *st);
bool pack__is_step(const char *name);

/* A path that leads to what a descriptor has, whatever has become of its name. */
struct fd_path {
    char text[32];
};
struct fd_path pack__path(int fd);
/* Opens the regular file at a descriptor of O_PATH for reading; -1 with errno. */
int pack__open(int place);
/* As scandirat, sorted by name, and without "." and "..". */
int pack__list(int dir, struct dirent ***names);

/* pack_folder and pack_unpack for a directory that is open. folder is its name in errors. */
int pack__folder(int top, const char *folder, struct sink to, const struct pack_options *options,
                 struct err *err);
int pack__unpack(int top, struct source from, const struct pack_options *options, struct err *err);
/* What pack_walk does in its child process. place is of O_PATH. */
typedef int (*pack__visit_fn)(const char *path, int place, const struct stat *st, struct err *err);
int pack__walk(int top, pack__visit_fn fn, struct err *err);

/* Only the child process changes these. */
extern const char *pack__descriptors;   /* what pack__path begins with */
extern void (*pack__on_progress)(void); /* called for each name, entry and piece; may be NULL */
void pack__progress(void);

#endif
