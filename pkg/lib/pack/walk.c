/* See walk.h. */
#include "pack/walk.h"

#include "base/mem.h"
#include "pack/pack_internal.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>

struct walk {
    pack_visit_fn fn;
    void *arg;
};

static int walk_directory(const struct walk *w, int dir, const char *above, int depth, struct err *err);

static int walk_entry(const struct walk *w, int dir, const char *above, const char *name, int depth,
                      struct err *err)
{
    struct stat st;
    flow_auto_fd int fd = pack__step(dir, name, &st);
    if (fd < 0)
        return errno == ENOENT || errno == EXDEV ? 0 : err_set_errno(err, "open a file");
    mem_auto char *path = mem_printf("%s%s%s", above, *above ? "/" : "", name);
    int rc = w->fn(w->arg, &(struct pack_visit){path, &st, fd}, err);
    return rc || !S_ISDIR(st.st_mode) ? rc : walk_directory(w, fd, path, depth + 1, err);
}

static int walk_directory(const struct walk *w, int dir, const char *above, int depth, struct err *err)
{
    if (depth > PACK_DEPTH_MAX)
        return err_set(err, ERR_TOO_LARGE, "more than %d nested directories", PACK_DEPTH_MAX);
    struct dirent **names = NULL;
    int count = scandirat(dir, ".", &names, NULL, pack__by_name);
    int rc = count < 0 && errno != ENOENT ? err_set_errno(err, "list a directory") : 0;
    for (int i = 0; i < count; i++) {
        if (!rc && pack__is_step(names[i]->d_name))
            rc = walk_entry(w, dir, above, names[i]->d_name, depth, err);
        free(names[i]);
    }
    free(names);
    return rc;
}

int pack_walk(const char *folder, pack_visit_fn fn, void *arg, struct err *err)
{
    flow_auto_fd int fd = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
    return fd < 0 ? err_set_errno(err, "open %s", folder)
                  : walk_directory(&(struct walk){fn, arg}, fd, "", 0, err);
}

int pack_visit_pieces(const struct pack_visit *entry, pack_piece_fn fn, void *arg, struct err *err)
{
    flow_auto_fd int fd = pack__open(entry->place);
    return fd < 0 ? err_set_errno(err, "open a file")
                  : pack_read_pieces(fd, (uint64_t)entry->st->st_size, fn, arg, err);
}

static int rank(char c)
{
    return c == '/' ? 1 : c ? (unsigned char)c + 1 : 0;
}

int pack_walk_compare(const char *a, const char *b)
{
    for (; *a && *a == *b; a++)
        b++;
    return rank(*a) - rank(*b);
}
