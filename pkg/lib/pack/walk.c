/* The order of a walk, and the part of it that the child process does. See walk.h. */
#include "pack/walk.h"

#include "base/mem.h"
#include "pack/pack_internal.h"

#include <dirent.h>
#include <errno.h>

static int walk_directory(pack__visit_fn fn, int dir, const char *above, int depth, struct err *err);

static int walk_entry(pack__visit_fn fn, int dir, const char *above, const char *name, int depth,
                      struct err *err)
{
    struct stat st;
    flow_auto_fd int fd = pack__step(dir, name, &st);
    if (fd < 0)
        return errno == ENOENT || errno == EXDEV ? 0 : err_set_errno(err, "open a file");
    mem_auto char *path = mem_printf("%s%s%s", above, *above ? "/" : "", name);
    int rc = fn(path, fd, &st, err);
    return rc || !S_ISDIR(st.st_mode) ? rc : walk_directory(fn, fd, path, depth + 1, err);
}

static int walk_directory(pack__visit_fn fn, int dir, const char *above, int depth, struct err *err)
{
    if (depth > PACK_DEPTH_MAX)
        return err_set(err, ERR_TOO_LARGE, "more than %d nested directories", PACK_DEPTH_MAX);
    struct dirent **names = NULL;
    int count = pack__list(dir, &names);
    int rc = count < 0 && errno != ENOENT ? err_set_errno(err, "list a directory") : 0;
    for (int i = 0; i < count; i++) {
        if (!rc)
            rc = walk_entry(fn, dir, above, names[i]->d_name, depth, err);
        free(names[i]);
    }
    free(names);
    return rc;
}

int pack__walk(int top, pack__visit_fn fn, struct err *err)
{
    return walk_directory(fn, top, "", 0, err);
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
