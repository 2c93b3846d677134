/* See fs_group.h. */
#include "kubelet/fs_group.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DEPTH_MAX 200
#define FILE_MODE 0660
#define DIR_MODE 02770

static mode_t wanted_mode(mode_t mode)
{
    return (mode | (S_ISDIR(mode) ? DIR_MODE : FILE_MODE)) & 07777;
}

static bool is_done(const struct stat *st, gid_t group)
{
    return st->st_gid == group && wanted_mode(st->st_mode) == (st->st_mode & 07777);
}

/* fd is a path's (O_PATH), which chmod takes only by this way. Changing the group takes S_ISGID away. */
static bool change(int fd, const struct stat *st, gid_t group)
{
    char name[64];
    if (is_done(st, group))
        return true;
    if (fchownat(fd, "", (uid_t)-1, group, AT_EMPTY_PATH) != 0)
        return false;
    snprintf(name, sizeof(name), "/proc/self/fd/%d", fd);
    return S_ISLNK(st->st_mode) || chmod(name, wanted_mode(st->st_mode)) == 0;
}

static bool change_tree(int parent, const char *name, gid_t group, int depth);

static bool change_below(int fd, gid_t group, int depth)
{
    int list = openat(fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *dir = list >= 0 ? fdopendir(list) : NULL;
    bool ok = dir != NULL;
    for (struct dirent *entry; ok && (entry = readdir(dir));)
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            ok = change_tree(list, entry->d_name, group, depth + 1);
    int error = errno;
    if (dir)
        closedir(dir);
    errno = error;
    return ok;
}

/* What is gone meanwhile is no failure. A directory comes behind what it holds: OnRootMismatch takes the root
 * for the whole, also after a walk that did not get to its end. */
static bool change_tree(int parent, const char *name, gid_t group, int depth)
{
    struct stat st;
    int fd = openat(parent, name, O_PATH | O_CLOEXEC | (depth ? O_NOFOLLOW : 0)); /* path may be a link */
    if (fd < 0)
        return errno == ENOENT;
    bool ok = fstat(fd, &st) == 0 &&
              (!S_ISDIR(st.st_mode) || depth == DEPTH_MAX || change_below(fd, group, depth)) &&
              change(fd, &st, group);
    int error = errno;
    close(fd);
    errno = error;
    return ok;
}

int fs_group_set(const char *path, gid_t group, bool if_needed, struct err *err)
{
    struct stat st;
    if (if_needed && stat(path, &st) == 0 && is_done(&st, group))
        return 0;
    return change_tree(AT_FDCWD, path, group, 0) ? 0 : err_set_errno(err, "set the group of %s", path);
}
