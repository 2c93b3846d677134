/* See volume_payload.h. */
#include "volume/volume_payload.h"

#include "base/buf.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/tree_remove.h"
#include "volume/volume.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PATH_DEPTH_MAX 100
#define FILE_BYTES 256 /* of a file beside its path and contents */
#define PAGE_BYTES 4096
#define LARGE_BYTES ((size_t)2 << 20)

/* Held for a payload of more than LARGE_BYTES: each pod has a thread, and replicas start together. */
static pthread_mutex_t large_lock = PTHREAD_MUTEX_INITIALIZER;

static size_t file_bytes(const struct payload *payload, const char *path, size_t len)
{
    size_t bytes = FILE_BYTES + strlen(path) + len;
    for (const char *slash = path; (slash = strchr(slash, '/')); slash++)
        bytes += PAGE_BYTES; /* each directory may be a new one */
    return bytes + (payload->in_memory ? (PAGE_BYTES - len % PAGE_BYTES) % PAGE_BYTES : 0);
}

/* Without empty elements and dots, so that its first element is the name of a link. The caller's. */
static char *clean_path(const char *path)
{
    mem_auto char *text = mem_strdup(path);
    struct buf clean = BUF_INIT;
    for (char *rest = text, *element; (element = strsep(&rest, "/"));)
        if (*element && strcmp(element, ".") != 0)
            buf_printf(&clean, "%s%s", clean.len ? "/" : "", element);
    return clean.len ? buf_steal(&clean) : mem_strdup("");
}

int payload_add(struct payload *payload, const char *given, const void *data, size_t len, unsigned mode,
                int64_t user, struct err *err)
{
    mem_auto char *path = clean_path(given);
    size_t bytes = file_bytes(payload, path, len);
    if (!payload_path_valid(path))
        return err_set(err, ERR_INVALID, "invalid path \"%s\"", given);
    if (payload->bytes + bytes > PAYLOAD_BYTES_MAX)
        return err_set(
            err, ERR_TOO_LARGE,
            "the files of the pod's configMap, secret, downwardAPI and projected volumes take more "
            "than %zu MiB",
            PAYLOAD_BYTES_MAX >> 20);
    if (payload->held <= LARGE_BYTES && payload->held + bytes > LARGE_BYTES)
        pthread_mutex_lock(&large_lock);
    payload->bytes += bytes;
    payload->held += bytes;
    payload->files = mem_reallocarray(payload->files, payload->count + 1, sizeof(*payload->files));
    payload->files[payload->count++] =
        (struct payload_file){mem_strdup(path), mem_dup(data, len ? len : 1), len, mode, user};
    return 0;
}

void payload_free(struct payload *payload)
{
    for (size_t i = 0; i < payload->count; i++) {
        free(payload->files[i].path);
        free(payload->files[i].data);
    }
    free(payload->files);
    payload->files = NULL;
    payload->count = 0;
    if (payload->held > LARGE_BYTES)
        pthread_mutex_unlock(&large_lock);
    payload->bytes -= payload->held;
    payload->held = 0;
}

bool payload_path_valid(const char *path)
{
    int depth = 0;
    if (*path == '/' || *path == '\0')
        return false;
    for (const char *part = path; part; part = strchr(part, '/')) {
        if (depth++ > PATH_DEPTH_MAX)
            return false;
        part += *part == '/';
        if (strncmp(part, "..", 2) == 0 && (part[2] == '/' || part[2] == '\0' || part == path))
            return false;
    }
    return true;
}

static bool same_file(const char *path, const struct payload_file *file)
{
    struct stat st;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0)
        return false;
    bool same =
        fstat(fd, &st) == 0 && (size_t)st.st_size == file->len && (st.st_mode & 0777) == (file->mode & 0777);
    char *data mem_auto = mem_alloc(file->len + 1);
    same =
        same && read(fd, data, file->len) == (ssize_t)file->len && memcmp(data, file->data, file->len) == 0;
    close(fd);
    return same;
}

static size_t count_files(const char *dir)
{
    size_t count = 0;
    DIR *d = opendir(dir);
    for (struct dirent *entry; d && (entry = readdir(d));) {
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
            continue;
        char *path mem_auto = mem_printf("%s/%s", dir, entry->d_name);
        count += entry->d_type == DT_DIR ? count_files(path) : 1;
    }
    if (d)
        closedir(d);
    return count;
}

static bool same_payload(const char *dir, const struct payload *payload)
{
    char *data mem_auto = mem_printf("%s/..data", dir);
    if (access(data, F_OK) != 0)
        return false;
    for (size_t i = 0; i < payload->count; i++) {
        char *path mem_auto = mem_printf("%s/%s", data, payload->files[i].path);
        if (!same_file(path, &payload->files[i]))
            return false;
    }
    char *real mem_auto = realpath(data, NULL);
    return real && count_files(real) == payload->count;
}

static int write_file(const char *dir, const struct payload_file *file, int64_t group, struct err *err)
{
    char *path mem_auto = mem_printf("%s/%s", dir, file->path);
    char *parent mem_auto = mem_strndup(path, (size_t)(strrchr(path, '/') - path));
    int rc = volume_make_dirs(parent, 0755, err);
    if (rc)
        return rc;
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0)
        return err_set_errno(err, "create %s", path);
    bool ok = write(fd, file->data, file->len) == (ssize_t)file->len && fchmod(fd, file->mode & 0777) == 0;
    if (ok && (group >= 0 || file->user >= 0))
        ok = fchown(fd, file->user >= 0 ? (uid_t)file->user : (uid_t)-1,
                    group >= 0 ? (gid_t)group : (gid_t)-1) == 0;
    rc = ok ? 0 : err_set_errno(err, "write %s", path);
    close(fd);
    return rc;
}

/* Links each first part of a name to "..data/part", and removes links of names that are gone. */
static int link_names(const char *dir, const struct payload *payload, struct err *err)
{
    for (size_t i = 0; i < payload->count; i++) {
        char *name mem_auto = mem_strndup(payload->files[i].path, strcspn(payload->files[i].path, "/"));
        char *path mem_auto = mem_printf("%s/%s", dir, name);
        char *target mem_auto = mem_printf("..data/%s", name);
        if (symlink(target, path) != 0 && errno != EEXIST)
            return err_set_errno(err, "link %s", path);
    }
    DIR *d = opendir(dir);
    for (struct dirent *entry; d && (entry = readdir(d));) {
        char *path mem_auto = mem_printf("%s/%s", dir, entry->d_name);
        if (strncmp(entry->d_name, "..", 2) != 0 && entry->d_type == DT_LNK && access(path, F_OK) != 0)
            unlink(path);
    }
    if (d)
        closedir(d);
    return 0;
}

/* Whether each name that is listed in one directory can be opened in the other. */
static bool has_names_of(const char *dir, const char *listed)
{
    DIR *d = opendir(listed);
    bool has = d != NULL;
    for (const struct dirent *entry; has && (entry = readdir(d));) {
        mem_auto char *path = mem_printf("%s/%s", dir, entry->d_name);
        has = !access(path, F_OK);
    }
    if (d)
        closedir(d);
    return has;
}

bool payload_is_intact(const char *dir)
{
    mem_auto char *data = mem_printf("%s/..data", dir);
    return has_names_of(dir, data) && has_names_of(dir, dir);
}

int payload_write(const char *dir, const struct payload *payload, struct err *err)
{
    if (same_payload(dir, payload))
        return link_names(dir, payload, err);
    char old[512] = "";
    char *data mem_auto = mem_printf("%s/..data", dir);
    char *next mem_auto = mem_printf("%s/..data_tmp", dir);
    char *name mem_auto = mem_printf("..%lld", (long long)clock_wall_us());
    char *version mem_auto = mem_printf("%s/%s", dir, name);
    ssize_t old_len = readlink(data, old, sizeof(old) - 1);
    old[old_len > 0 ? old_len : 0] = '\0';
    int rc = volume_make_dirs(version, 0755, err);
    for (size_t i = 0; rc == 0 && i < payload->count; i++)
        rc = write_file(version, &payload->files[i], payload->group, err);
    if (rc) {
        tree_remove(version);
        return rc;
    }
    unlink(next);
    if (symlink(name, next) != 0 || rename(next, data) != 0)
        return err_set_errno(err, "switch %s", data);
    if (*old && strcmp(old, name) != 0) {
        char *gone mem_auto = mem_printf("%s/%s", dir, old);
        tree_remove(gone);
    }
    return link_names(dir, payload, err);
}
