/* See fs_group.h. */
#include "volume/fs_group.h"

#include "base/tree_walk.h"
#include "pack/flow.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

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

/* What is gone meanwhile is no failure. The file is examined again, since its name may be another's by now.
 */
static enum tree_step change_entry(void *group, int dir, const char *name, const struct stat *seen)
{
    struct stat st;
    (void)seen;
    flow_auto_fd int fd = openat(dir, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return errno == ENOENT ? TREE_SKIP : TREE_STOP;
    return fstat(fd, &st) == 0 && change(fd, &st, *(const gid_t *)group) ? TREE_GO_ON : TREE_STOP;
}

/* The root comes last: OnRootMismatch takes it for the whole, also after a walk that did not get to its end.
 */
int fs_group_set(const char *path, gid_t group, bool if_needed, struct err *err)
{
    struct stat st;
    flow_auto_fd int root = open(path, O_PATH | O_CLOEXEC); /* it may be a link */
    if (root < 0 && errno == ENOENT)
        return 0;
    bool ok = root >= 0 && fstat(root, &st) == 0;
    if (ok && if_needed && is_done(&st, group))
        return 0;
    ok = ok && (!S_ISDIR(st.st_mode) || tree_walk(root, change_entry, &group)) && change(root, &st, group);
    return ok ? 0 : err_set_errno(err, "set the group of %s", path);
}
