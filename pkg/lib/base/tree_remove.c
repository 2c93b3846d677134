/*
 * See tree_remove.h. Containers can nest directories to any depth, so there is no recursion: the non-empty
 * subdirectories of a directory below the top are moved to the top, and are removed from there in turn.
 *
 * A directory cannot be moved out of its btrfs subvolume, but a whole subvolume can. So subvolumes are moved
 * to the root of the tree, and each is then the top for its own directories.
 */
#include "base/tree_remove.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/btrfs.h>
#include <linux/btrfs_tree.h>
#include <linux/fs.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

struct removal {
    int root;
    size_t entries_left;
    unsigned long long moved; /* so many directories, which are their names */
};

static bool is_self(const struct dirent *entry)
{
    return strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0;
}

static bool is_full(void)
{
    return errno == ENOTEMPTY || errno == EEXIST;
}

static void close_keeping_errno(int fd)
{
    int error = errno;
    close(fd);
    errno = error;
}

static bool has_other_device(int dir, int fd)
{
    struct stat above, st;
    return fstat(dir, &above) != 0 || fstat(fd, &st) != 0 || above.st_dev != st.st_dev;
}

/* Before Linux 5.8, a subvolume counts as one. */
static bool is_mount(int dir, int fd)
{
    struct statx x;
    if (statx(fd, "", AT_EMPTY_PATH, 0, &x) == 0 && x.stx_attributes_mask & STATX_ATTR_MOUNT_ROOT)
        return x.stx_attributes & STATX_ATTR_MOUNT_ROOT;
    return has_other_device(dir, fd);
}

/* For an ioctl. A container may put a device there at any time, and opening that can have effects. */
static int open_file_or_directory(int dir, const char *name, struct stat *st)
{
    char path[40];
    int found = openat(dir, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (found < 0)
        return -1;
    bool ok =
        fstat(found, st) == 0 && (S_ISREG(st->st_mode) || S_ISDIR(st->st_mode)) && !is_mount(dir, found);
    snprintf(path, sizeof(path), "/proc/self/fd/%d", found);
    int fd = ok ? open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC) : -1;
    close(found);
    return fd;
}

/* Those of `chattr +i` and `+a`. */
static void clear_attributes(int fd)
{
    const int protections = FS_IMMUTABLE_FL | FS_APPEND_FL;
    int flags = 0;
    if (!ioctl(fd, FS_IOC_GETFLAGS, &flags) && flags & protections)
        ioctl(fd, FS_IOC_SETFLAGS, &(int){flags & ~protections});
}

/* Clears what stops even root: a subvolume's read-only flag, and those attributes. */
static void unprotect(int dir, const char *name)
{
    struct stat st;
    uint64_t subvolume_flags = 0;
    int fd = open_file_or_directory(dir, name, &st);
    if (fd < 0)
        return;
    if (st.st_ino == BTRFS_FIRST_FREE_OBJECTID && !ioctl(fd, BTRFS_IOC_SUBVOL_GETFLAGS, &subvolume_flags) &&
        subvolume_flags & BTRFS_SUBVOL_RDONLY)
        ioctl(fd, BTRFS_IOC_SUBVOL_SETFLAGS, &(uint64_t){0});
    clear_attributes(fd);
    close(fd);
}

static bool unlink_any(int dir, const char *name)
{
    return unlinkat(dir, name, 0) == 0 || errno == ENOENT || unlinkat(dir, name, AT_REMOVEDIR) == 0;
}

/* Removes a file or an empty directory; false: it is a full one, which can be changed now, or errno says what
 * else. */
static bool remove_one(int dir, const char *name)
{
    if (unlink_any(dir, name))
        return true;
    if (errno != EPERM && !is_full())
        return false;
    unprotect(dir, name);
    return unlink_any(dir, name);
}

static bool may_go_on(struct removal *r)
{
    errno = EAGAIN;
    return r->entries_left-- > 0;
}

static bool move_to(struct removal *r, int top, int dir, const char *name)
{
    char moved[40];
    do
        snprintf(moved, sizeof(moved), "..%llu", r->moved++);
    while (renameat2(dir, name, top, moved, RENAME_NOREPLACE) != 0 && errno == EEXIST);
    return faccessat(dir, name, F_OK, AT_SYMLINK_NOFOLLOW) != 0;
}

static DIR *list(int dir)
{
    int fd = openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd >= 0 ? fdopendir(fd) : NULL;
}

static void end_list(DIR *entries)
{
    int error = errno;
    if (entries)
        closedir(entries);
    errno = error;
}

static bool empty_directory(struct removal *r, int top, int dir)
{
    DIR *entries = list(dir);
    bool ok = entries != NULL;
    for (struct dirent *entry; ok && (entry = readdir(entries));)
        ok = is_self(entry) || (may_go_on(r) && (remove_one(dir, entry->d_name) ||
                                                 (is_full() && move_to(r, top, dir, entry->d_name))));
    end_list(entries);
    return ok;
}

static bool empty_top(struct removal *r, int top);

/* Takes a full directory out of a top. */
static bool remove_full(struct removal *r, int top, const char *name)
{
    int fd = openat(top, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool ok = false;
    if (is_mount(top, fd))
        errno = EBUSY;
    else if (!has_other_device(top, fd))
        ok = empty_directory(r, top, fd) && unlinkat(top, name, AT_REMOVEDIR) == 0;
    else if (top == r->root)
        ok = empty_top(r, fd) && unlinkat(top, name, AT_REMOVEDIR) == 0;
    else
        ok = move_to(r, r->root, top, name);
    close_keeping_errno(fd);
    return ok;
}

/* One pass over a top; *any: there was something. What is moved there meanwhile is for the next one. */
static bool remove_entries(struct removal *r, int top, bool *any)
{
    DIR *entries = list(top);
    bool ok = entries != NULL;
    *any = false;
    for (struct dirent *entry; ok && (entry = readdir(entries));) {
        if (is_self(entry))
            continue;
        *any = true;
        ok = may_go_on(r) &&
             (remove_one(top, entry->d_name) || (is_full() && remove_full(r, top, entry->d_name)));
    }
    end_list(entries);
    return ok;
}

static bool empty_top(struct removal *r, int top)
{
    bool ok = true;
    for (bool any = true; ok && any;)
        ok = remove_entries(r, top, &any);
    return ok;
}

int tree_remove_at(int dir, const char *name, size_t max_entries)
{
    if (remove_one(dir, name))
        return 0;
    struct removal r = {.root = openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC),
                        .entries_left = max_entries};
    if (r.root < 0)
        return -1;
    bool ok = empty_top(&r, r.root);
    close_keeping_errno(r.root);
    return ok ? unlinkat(dir, name, AT_REMOVEDIR) : -1;
}

int tree_remove(const char *path)
{
    return tree_remove_at(AT_FDCWD, path, SIZE_MAX);
}

static void make_movable(const char *path)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return;
    clear_attributes(fd);
    close(fd);
}

int tree_rename(const char *from, const char *to, unsigned flags)
{
    int rc = renameat2(AT_FDCWD, from, AT_FDCWD, to, flags);
    if (!rc || errno != EPERM)
        return rc;
    make_movable(from);
    if (flags & RENAME_EXCHANGE)
        make_movable(to);
    return renameat2(AT_FDCWD, from, AT_FDCWD, to, flags);
}
