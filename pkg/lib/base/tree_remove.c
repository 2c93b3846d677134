/*
 * See tree_remove.h. Containers can nest directories to any depth, so there is no recursion: the non-empty
 * subdirectories of a directory below the top are moved to the top, and are removed from there in turn.
 */
#include "base/tree_remove.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct removal {
    int top;
    dev_t device;
    size_t entries_left;
    unsigned long long moved; /* so many directories, which are their names */
};

static bool is_self(const struct dirent *entry)
{
    return strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0;
}

/* Removes a file or an empty directory; false: it is a full one, or errno says what else. */
static bool remove_one(int dir, const char *name)
{
    return unlinkat(dir, name, 0) == 0 || errno == ENOENT || unlinkat(dir, name, AT_REMOVEDIR) == 0;
}

static bool may_go_on(struct removal *r)
{
    errno = EAGAIN;
    return r->entries_left-- > 0;
}

static bool is_full(void)
{
    return errno == ENOTEMPTY || errno == EEXIST;
}

static bool move_to_top(struct removal *r, int dir, const char *name)
{
    char moved[40];
    do
        snprintf(moved, sizeof(moved), "..%llu", r->moved++);
    while (renameat2(dir, name, r->top, moved, RENAME_NOREPLACE) != 0 && errno == EEXIST);
    return faccessat(dir, name, F_OK, AT_SYMLINK_NOFOLLOW) != 0;
}

/* Empties a directory at the top and removes it. */
static bool remove_full(struct removal *r, const char *name)
{
    struct stat st;
    int fd = openat(r->top, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) != 0 || st.st_dev != r->device) {
        if (fd >= 0)
            close(fd);
        errno = EBUSY;
        return false;
    }
    DIR *dir = fdopendir(fd);
    bool ok = true;
    for (struct dirent *entry; ok && (entry = readdir(dir));)
        ok = is_self(entry) || (may_go_on(r) && (remove_one(fd, entry->d_name) ||
                                                 (is_full() && move_to_top(r, fd, entry->d_name))));
    int error = errno;
    closedir(dir);
    errno = error;
    return ok && unlinkat(r->top, name, AT_REMOVEDIR) == 0;
}

/* One pass over the top; *any: there was something. What is moved there meanwhile is for the next one. */
static bool remove_entries(struct removal *r, bool *any)
{
    int fd = openat(r->top, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *dir = fd >= 0 ? fdopendir(fd) : NULL;
    bool ok = dir != NULL;
    *any = false;
    for (struct dirent *entry; ok && (entry = readdir(dir));) {
        if (is_self(entry))
            continue;
        *any = true;
        ok = may_go_on(r) &&
             (remove_one(r->top, entry->d_name) || (is_full() && remove_full(r, entry->d_name)));
    }
    int error = errno;
    if (dir)
        closedir(dir);
    errno = error;
    return ok;
}

int tree_remove_at(int dir, const char *name, size_t max_entries)
{
    struct stat st;
    if (remove_one(dir, name))
        return 0;
    struct removal r = {.top = openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC),
                        .entries_left = max_entries};
    if (r.top < 0)
        return -1;
    bool ok = fstat(r.top, &st) == 0, any = true;
    r.device = st.st_dev;
    while (ok && any)
        ok = remove_entries(&r, &any);
    int error = errno;
    close(r.top);
    errno = error;
    return ok ? unlinkat(dir, name, AT_REMOVEDIR) : -1;
}

int tree_remove(const char *path)
{
    return tree_remove_at(AT_FDCWD, path, SIZE_MAX);
}
