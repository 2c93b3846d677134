/*
 * A directory as a backup target. It is never created here, and is reopened for each call: a disk can be
 * unplugged and plugged in again, and nothing is written to its empty mount point. Links, modes and owners
 * are not needed, as FAT has none.
 *
 * A FAT32 directory is full at about 13,000 of our names. Further files of DIR then go to DIR+2, DIR+3 and so
 * on, which are never removed, so that the first missing one ends a search.
 *
 * Several processes may use one directory at a time, without locks, which not every file server has.
 */
#include "backup/target.h"

#include "base/mem.h"
#include "base/rand.h"
#include "blockstore/dir.h"
#include "pack/flow.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#define READ_PIECE (64u << 10)
#define NAMES_PER_PROGRESS 256
#define ROOM_FOR_DIRECTORY (1u << 20)
#define TEMPORARY ".new"
#define TEMPORARY_LETTERS 8
#define TEMPORARY_MAX_S 86400 /* an older file is left from a crash */
#define PUT_ATTEMPTS 5
#define RESERVE_SHARE 10
#define RESERVE_MAX (UINT64_C(10) << 30)

struct folder {
    struct target target;
    const char *path;
    void (*progress)(void);
};

static char *path_of(const struct target *target, const char *name, struct err *err)
{
    const char *root = ((const struct folder *)target)->path;
    if (!access(root, F_OK))
        return mem_printf("%s/%s", root, name);
    err_set_errno(err, "cannot use the directory %s (create it, or mount its disk)", root);
    return NULL;
}

/* Those that are named from `from` on. */
static int make_folders(char *path, size_t from, struct err *err)
{
    int rc = 0;
    for (char *slash = strchr(path + from, '/'); slash && !rc; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        rc = dir_make(path, err);
        *slash = '/';
    }
    return rc;
}

static void tell_progress(const struct target *target)
{
    const struct folder *folder = (const struct folder *)target;
    if (folder->progress)
        folder->progress();
}

/* ---- directories that continue a full one ---- */

/* The path of a file, or of "DIR/", in the nth directory, from 1. The caller frees it. */
static char *continued(const char *path, int n)
{
    const char *slash = strrchr(path, '/');
    return n == 1 ? mem_strdup(path) : mem_printf("%.*s+%d%s", (int)(slash - path), path, n, slash);
}

/* The same; NULL when there is no such directory. */
static char *next_place(const char *path, int n)
{
    mem_auto char *place = continued(path, n),
                  *dir = mem_strndup(place, (size_t)(strrchr(place, '/') - place));
    return n == 1 || !access(dir, F_OK) ? mem_strdup(place) : NULL;
}

static bool disk_has_room(const struct target *target, size_t len)
{
    struct statvfs st;
    return !statvfs(((const struct folder *)target)->path, &st) &&
           (!st.f_blocks || (uint64_t)st.f_bavail * st.f_frsize > len + ROOM_FOR_DIRECTORY);
}

/* From the directories before the nth. */
static int remove_before(const char *path, int limit, struct err *err)
{
    for (int n = 1; n < limit; n++) {
        mem_auto char *place = next_place(path, n);
        if (!place)
            break;
        if (unlink(place) != 0 && errno != ENOENT)
            return err_set_errno(err, "cannot remove %s", place);
    }
    return 0;
}

/* ---- the calls ---- */

/* ERR_TOO_LARGE: there is no room. ERR_NOT_FOUND: the directory is gone. */
static int cannot_write(const char *path, struct err *err)
{
    int rc = errno == ENOSPC ? ERR_TOO_LARGE : errno == ENOENT ? ERR_NOT_FOUND : ERR_IO;
    err_set_errno(err, "cannot write %s", path);
    return rc;
}

static int write_synced(const char *path, const struct buf *bytes, struct err *err)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return cannot_write(path, err);
    size_t done = 0;
    for (ssize_t n; done < bytes->len && (n = write(fd, bytes->data + done, bytes->len - done)) > 0;)
        done += (size_t)n;
    int rc = done == bytes->len && !fdatasync(fd) ? 0 : err_set_errno(err, "cannot write %s", path);
    close(fd);
    return rc;
}

/* ERR_TOO_LARGE: the directory takes no further name. */
static int put_at(const char *path, const struct buf *bytes, struct err *err)
{
    char letters[TEMPORARY_LETTERS + 1];
    rand_suffix(letters, TEMPORARY_LETTERS);
    const char *slash = strrchr(path, '/');
    mem_auto char *beside = mem_printf("%.*s/" TEMPORARY "%s", (int)(slash - path), path, letters);
    int rc = write_synced(beside, bytes, err);
    if (!rc && rename(beside, path) != 0)
        rc = cannot_write(path, err);
    if (rc)
        unlink(beside);
    return rc ? rc : dir_sync_parent(path, err);
}

/* Whoever removes the last file of a directory also removes the directory, even if we have just made it. */
static int make_and_put(char *path, size_t from, const struct buf *bytes, struct err *err)
{
    int rc = ERR_NOT_FOUND;
    for (int i = 0; rc == ERR_NOT_FOUND && i < PUT_ATTEMPTS; i++)
        rc = make_folders(path, from, err) ?: put_at(path, bytes, err);
    return rc;
}

static int put(struct target *target, const char *name, const struct buf *bytes, struct err *err)
{
    mem_auto char *path = path_of(target, name, err);
    if (!path)
        return ERR_IO;
    for (int n = 1;; n++) {
        mem_auto char *known = next_place(path, n), *place = continued(path, n);
        int rc = make_and_put(place, strlen(path) - strlen(name), bytes, err);
        if (!rc)
            return remove_before(path, n, err); /* a reader would find what it replaces */
        if (!known)
            rmdir(dirname(place));
        if (rc != ERR_TOO_LARGE || !known || !disk_has_room(target, bytes->len))
            return ERR_IO;
    }
}

static int read_file(const struct target *target, const char *path, struct buf *out, struct err *err)
{
    flow_auto_fd int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    struct stat st;
    if (fd < 0 && errno == ENOENT)
        return ERR_NOT_FOUND;
    if (fd < 0 || fstat(fd, &st) != 0)
        return err_set_errno(err, "cannot read %s", path);
    if (!S_ISREG(st.st_mode) || st.st_size > TARGET_FILE_MAX)
        return err_set(err, ERR_CORRUPT, "%s is not a backup file", path);
    char piece[READ_PIECE];
    ssize_t n = 0;
    while (out->len < (size_t)st.st_size && (n = read(fd, piece, sizeof(piece))) > 0) {
        buf_append(out, piece, (size_t)n);
        tell_progress(target);
    }
    return n < 0 ? err_set_errno(err, "cannot read %s", path) : 0;
}

static int get(struct target *target, const char *name, struct buf *out, struct err *err)
{
    mem_auto char *path = path_of(target, name, err);
    int rc = path ? ERR_NOT_FOUND : ERR_IO;
    for (int n = 1; rc == ERR_NOT_FOUND; n++) {
        mem_auto char *place = next_place(path, n);
        if (!place)
            return err_set(err, ERR_NOT_FOUND, "%s is missing", path);
        rc = read_file(target, place, out, err);
    }
    return rc;
}

static int remove_file(struct target *target, const char *name, struct err *err)
{
    mem_auto char *path = path_of(target, name, err);
    if (!path || remove_before(path, INT_MAX, err))
        return ERR_IO;
    rmdir(dirname(path)); /* with its last file */
    return 0;
}

static void remove_if_abandoned(DIR *dir, const char *name)
{
    struct stat st;
    if (!strncmp(name, TEMPORARY, strlen(TEMPORARY)) &&
        !fstatat(dirfd(dir), name, &st, AT_SYMLINK_NOFOLLOW) && st.st_mtime < time(NULL) - TEMPORARY_MAX_S)
        unlinkat(dirfd(dir), name, 0);
}

static int list_at(const struct target *target, const char *path, json_t *names, struct err *err)
{
    DIR *dir = opendir(path);
    if (!dir)
        return errno == ENOENT ? 0 : err_set_errno(err, "cannot read %s", path);
    for (const struct dirent *entry; errno = 0, (entry = readdir(dir));) {
        remove_if_abandoned(dir, entry->d_name);
        if (*entry->d_name != '.' && !strchr(entry->d_name, '+'))
            json_object_set_new(names, entry->d_name, json_true());
        if (json_object_size(names) % NAMES_PER_PROGRESS == 0)
            tell_progress(target);
    }
    int rc = errno ? err_set_errno(err, "cannot read %s", path) : 0;
    closedir(dir);
    return rc;
}

static int list(struct target *target, const char *folder, json_t *names, struct err *err)
{
    mem_auto char *path = path_of(target, folder, err);
    int rc = path ? 0 : ERR_IO;
    for (int n = 1; !rc && (n == 1 || *folder); n++) {
        mem_auto char *place = next_place(path, n);
        if (!place)
            break;
        rc = list_at(target, place, names, err);
    }
    return rc;
}

static int check_reserve(struct target *target, struct err *err)
{
    const char *path = ((const struct folder *)target)->path;
    struct statvfs st;
    if (statvfs(path, &st) != 0 || (uint64_t)st.f_bavail * st.f_frsize >=
                                       MIN((uint64_t)st.f_blocks * st.f_frsize / RESERVE_SHARE, RESERVE_MAX))
        return 0;
    return err_set(err, ERR_TOO_LARGE, "the disk of %s is nearly full, and the rest is reserved for servers",
                   path);
}

static void close_folder(struct target *target)
{
    free(target);
}

struct target *target_folder(const char *path, void (*progress)(void))
{
    struct folder *folder = mem_alloc(sizeof(*folder));
    *folder =
        (struct folder){{put, get, remove_file, list, close_folder, NULL, check_reserve}, path, progress};
    return &folder->target;
}
