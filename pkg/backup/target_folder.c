/*
 * A folder as a target. It is never made here, and opened anew for each call: a disk can be pulled and
 * plugged in again, and nothing fills the place where it was mounted. Links, modes and owners are not needed,
 * as FAT has none.
 */
#include "backup/target.h"

#include "base/file.h"
#include "base/mem.h"
#include "blockstore/dir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct folder {
    struct target target;
    const char *path;
};

static char *path_of(const struct target *target, const char *name, struct err *err)
{
    const char *root = ((const struct folder *)target)->path;
    if (!access(root, F_OK))
        return mem_printf("%s/%s", root, name);
    err_set_errno(err, "cannot use the folder %s (make it, or mount its disk)", root);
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

static int write_synced(const char *path, const struct buf *bytes, struct err *err)
{
    unlink(path); /* what lies there may be a link of somebody's who shares the folder */
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return err_set_errno(err, "cannot write %s", path);
    size_t done = 0;
    for (ssize_t n; done < bytes->len && (n = write(fd, bytes->data + done, bytes->len - done)) > 0;)
        done += (size_t)n;
    int rc = done == bytes->len && !fdatasync(fd) ? 0 : err_set_errno(err, "cannot write %s", path);
    close(fd);
    return rc;
}

static int put(struct target *target, const char *name, const struct buf *bytes, struct err *err)
{
    mem_auto char *path = path_of(target, name, err);
    if (!path || make_folders(path, strlen(path) - strlen(name), err))
        return ERR_IO;
    /* One name for each folder, so that power cuts leave no more than that. */
    const char *slash = strrchr(path, '/');
    mem_auto char *beside = mem_printf("%.*s/.new", (int)(slash - path), path);
    int rc = write_synced(beside, bytes, err);
    if (!rc && rename(beside, path) != 0)
        rc = err_set_errno(err, "cannot write %s", path);
    if (rc)
        unlink(beside);
    return rc ? rc : dir_sync_parent(path, err);
}

static int get(struct target *target, const char *name, struct buf *out, struct err *err)
{
    mem_auto char *path = path_of(target, name, err);
    struct stat st;
    if (!path)
        return ERR_IO;
    if (stat(path, &st) != 0)
        return errno == ENOENT ? err_set(err, ERR_NOT_FOUND, "%s is missing", path)
                               : err_set_errno(err, "cannot read %s", path);
    if (!S_ISREG(st.st_mode) || st.st_size > TARGET_FILE_MAX)
        return err_set(err, ERR_CORRUPT, "%s is no file of a backup", path);
    return file_read(out, path, err);
}

static int remove_file(struct target *target, const char *name, struct err *err)
{
    mem_auto char *path = path_of(target, name, err);
    if (!path)
        return ERR_IO;
    if (unlink(path) != 0 && errno != ENOENT)
        return err_set_errno(err, "cannot remove %s", path);
    rmdir(dirname(path)); /* with its last file */
    return 0;
}

static int list(struct target *target, const char *folder, json_t *names, struct err *err)
{
    mem_auto char *path = path_of(target, folder, err);
    if (!path)
        return ERR_IO;
    DIR *dir = opendir(path);
    if (!dir)
        return errno == ENOENT ? 0 : err_set_errno(err, "cannot read %s", path);
    for (const struct dirent *entry; errno = 0, (entry = readdir(dir));)
        if (*entry->d_name != '.')
            json_object_set_new(names, entry->d_name, json_true());
    int rc = errno ? err_set_errno(err, "cannot read %s", path) : 0;
    closedir(dir);
    return rc;
}

static void close_folder(struct target *target)
{
    free(target);
}

struct target *target_folder(const char *path)
{
    struct folder *folder = mem_alloc(sizeof(*folder));
    *folder = (struct folder){{put, get, remove_file, list, close_folder}, path};
    return &folder->target;
}
