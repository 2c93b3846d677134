/* See sub_path.h. */
#include "volume/sub_path.h"

#include "base/mem.h"
#include "volume/volume.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static int open_below(int root, const char *path)
{
    struct open_how how = {.flags = O_PATH | O_CLOEXEC, .resolve = RESOLVE_BENEATH | RESOLVE_NO_MAGICLINKS};
    return (int)syscall(SYS_openat2, root, path, &how, sizeof(how));
}

/* As in Kubernetes it has the mode of the volume, whatever the umask says. */
static void set_mode(int root, int dir, const char *name)
{
    int fd = openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return;
    struct stat st;
    if (fstat(root, &st) == 0)
        fchmod(fd, st.st_mode & ALLPERMS);
    close(fd);
}

/* Makes the parts of a path that are missing, each in the directory that the way there leads to. */
static void make_below(int root, const char *path)
{
    char *part mem_auto = mem_strdup(path);
    int dir = open_below(root, ".");
    for (char *p = part; dir >= 0 && *p;) {
        char *end = p + strcspn(p, "/"), c = *end;
        *end = '\0';
        if (*p && mkdirat(dir, p, 0777) == 0)
            set_mode(root, dir, p);
        close(dir);
        dir = open_below(root, part);
        *end = c;
        p = c ? end + 1 : end;
    }
    if (dir >= 0)
        close(dir);
}

/* A directory or a file to mount on, as what is mounted is. */
static int make_place(const char *place, int fd, struct err *err)
{
    struct stat st;
    char *parent mem_auto = mem_strndup(place, (size_t)(strrchr(place, '/') - place));
    umount2(place, MNT_DETACH | UMOUNT_NOFOLLOW); /* of the container's former run */
    if (fstat(fd, &st) != 0)
        return err_set_errno(err, "stat a path in a volume");
    if (S_ISDIR(st.st_mode)) {
        unlink(place);
        return volume_make_dirs(place, 0755, err);
    }
    rmdir(place);
    int rc = volume_make_dirs(parent, 0755, err);
    int file = rc ? -1 : open(place, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (file >= 0)
        close(file);
    return rc ? rc : file < 0 ? err_set_errno(err, "create %s", place) : 0;
}

int sub_path_mount(const char *root, const char *sub, const char *place, struct err *err)
{
    char found[64];
    int root_fd = open(root, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int fd = root_fd < 0 ? -1 : open_below(root_fd, sub);
    if (fd < 0 && root_fd >= 0 && errno == ENOENT) {
        make_below(root_fd, sub);
        fd = open_below(root_fd, sub);
    }
    int error = errno;
    if (root_fd >= 0)
        close(root_fd);
    errno = error;
    if (fd < 0)
        return errno == EXDEV ? err_set(err, ERR_INVALID, "subPath \"%s\" leads out of the volume", sub)
                              : err_set_errno(err, "subPath \"%s\"", sub);
    int rc = make_place(place, fd, err);
    snprintf(found, sizeof(found), "/proc/self/fd/%d", fd);
    if (rc == 0 && mount(found, place, NULL, MS_BIND | MS_REC, NULL) != 0)
        rc = err_set_errno(err, "mount subPath \"%s\"", sub);
    close(fd);
    return rc;
}
