/*
 * See tree_walk.h. The first OPEN_LEVELS directories on the way down stay open. A deeper one is closed while
 * the walk is below it, and found again by "..", which has to be the same inode.
 */
#include "base/tree_walk.h"

#include "base/mem.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define OPEN_LEVELS 32

struct level {
    DIR *stream; /* NULL while it is closed, … */
    dev_t device;
    ino_t inode;
    long position; /* … and where it goes on */
};

struct walk {
    struct level *levels;
    size_t depth, capacity;
    int error;
};

static DIR *open_stream(int dir, const char *name, struct stat *st)
{
    int fd = openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    DIR *stream = fd >= 0 && fstat(fd, st) == 0 ? fdopendir(fd) : NULL;
    if (!stream && fd >= 0)
        close(fd);
    return stream;
}

static void note_error(struct walk *w)
{
    if (errno != ENOENT && errno != ENOTDIR && errno != ELOOP) /* it has vanished, or was replaced */
        w->error = errno;
}

static void descend(struct walk *w, int dir, const char *name)
{
    struct stat st;
    DIR *stream = open_stream(dir, name, &st);
    if (!stream) {
        note_error(w);
        return;
    }
    if (w->depth > OPEN_LEVELS) {
        struct level *parent = &w->levels[w->depth - 1];
        parent->position = telldir(parent->stream);
        closedir(parent->stream);
        parent->stream = NULL;
    }
    if (w->depth == w->capacity) {
        w->capacity = 2 * w->capacity + OPEN_LEVELS;
        w->levels = mem_realloc(w->levels, w->capacity * sizeof(*w->levels));
    }
    w->levels[w->depth++] = (struct level){stream, st.st_dev, st.st_ino, 0};
}

static bool reopen(struct level *parent, DIR *child)
{
    struct stat st;
    DIR *stream = open_stream(dirfd(child), "..", &st);
    if (stream && st.st_dev == parent->device && st.st_ino == parent->inode) {
        seekdir(stream, parent->position);
        parent->stream = stream;
    } else if (stream) {
        closedir(stream);
        errno = EAGAIN; /* the child was moved */
    }
    return parent->stream != NULL;
}

/* If the parent is lost, the walk goes on at the deepest directory that is open. */
static void ascend(struct walk *w)
{
    DIR *child = w->levels[--w->depth].stream;
    if (w->depth > OPEN_LEVELS && !reopen(&w->levels[w->depth - 1], child)) {
        w->error = errno;
        w->depth = OPEN_LEVELS;
    }
    closedir(child);
}

/* False: visit has stopped the walk. */
static bool advance(struct walk *w, tree_visit_fn visit, void *arg)
{
    DIR *stream = w->levels[w->depth - 1].stream;
    struct stat st;
    errno = 0;
    const struct dirent *entry = readdir(stream);
    if (!entry) {
        if (errno)
            note_error(w);
        ascend(w);
        return true;
    }
    if (!strcmp(entry->d_name, ".") || !strcmp(entry->d_name, ".."))
        return true;
    if (fstatat(dirfd(stream), entry->d_name, &st, AT_SYMLINK_NOFOLLOW) != 0) {
        note_error(w);
        return true;
    }
    enum tree_step step = visit(arg, dirfd(stream), entry->d_name, &st);
    if (step == TREE_GO_ON && S_ISDIR(st.st_mode))
        descend(w, dirfd(stream), entry->d_name);
    return step != TREE_STOP;
}

bool tree_walk(int top, tree_visit_fn visit, void *arg)
{
    struct walk w = {.levels = NULL};
    descend(&w, top, ".");
    while (w.depth && advance(&w, visit, arg))
        ;
    int error = w.depth ? errno ?: ECANCELED : w.error;
    for (size_t i = 0; i < w.depth; i++)
        if (w.levels[i].stream)
            closedir(w.levels[i].stream);
    free(w.levels);
    errno = error;
    return !error;
}
