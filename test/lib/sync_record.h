/*
 * Records what would survive a power failure below one directory, and lets single syncs fail. Link with
 * --wrap=fsync,--wrap=fdatasync,--wrap=syncfs. No sync reaches the kernel, so a busy disk delays no test.
 *
 * Syncing a file records its contents, syncing a directory records its entries, and syncfs records both for
 * the whole tree. Whatever differs from its record is not durable.
 */
#ifndef KATENA_TEST_SYNC_RECORD_H
#define KATENA_TEST_SYNC_RECORD_H

#include "unit.h"

#include "base/file.h"
#include "base/fingerprint.h"
#include "base/mem.h"
#include "codec/json.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#define SYNC_HASHED_MAX (1 << 20) /* of a larger file, only the size is recorded */

static struct {
    pthread_mutex_t lock;
    char *root;               /* NULL: nothing is recorded */
    json_t *records;          /* by inode */
    const char *failing_call; /* NULL: any of the three */
    int until_failure;        /* 0: none fails */
    void (*before)(void);     /* called before each sync below the root, on its thread; may be NULL */
} syncs = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* The inodes of a directory's entries by name, or a hash of a file. */
static inline json_t *sync_state_of(const char *path, const struct stat *st)
{
    DIR *dir = S_ISDIR(st->st_mode) ? opendir(path) : NULL;
    if (dir) {
        json_t *entries = json_object();
        for (const struct dirent *entry; (entry = readdir(dir));)
            if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
                json_set_int(entries, entry->d_name, (int64_t)entry->d_ino);
        closedir(dir);
        return entries;
    }
    buf_auto struct buf bytes = BUF_INIT;
    char hash[FINGERPRINT_MAX];
    if (S_ISREG(st->st_mode) && st->st_size <= SYNC_HASHED_MAX)
        file_read(&bytes, path, NULL);
    fingerprint(hash, buf_str(&bytes), bytes.len);
    return json_sprintf("%jd %s", (intmax_t)st->st_size, hash);
}

static inline char *sync_key_of(const struct stat *st)
{
    return mem_printf("%ju", (uintmax_t)st->st_ino);
}

static inline void sync_record(const char *path, bool recursively)
{
    struct stat st;
    const char *name;
    json_t *inode;
    if (lstat(path, &st) != 0)
        return;
    mem_auto char *key = sync_key_of(&st);
    json_auto_t *state = sync_state_of(path, &st);
    json_object_set(syncs.records, key, state);
    json_object_foreach(recursively ? state : NULL, name, inode)
    {
        mem_auto char *below = mem_printf("%s/%s", path, name);
        sync_record(below, true);
    }
}

static inline int sync_call(const char *call, int fd)
{
    char link[32], path[PATH_MAX] = "";
    bool whole = !strcmp(call, "syncfs"), fails = false;
    snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
    if (readlink(link, path, sizeof(path) - 1) < 0)
        return -1;
    pthread_mutex_lock(&syncs.lock);
    if (syncs.root && !strncmp(path, syncs.root, strlen(syncs.root))) {
        if (syncs.before)
            syncs.before();
        if (syncs.until_failure && (!syncs.failing_call || !strcmp(syncs.failing_call, call)))
            fails = !--syncs.until_failure;
        if (!fails)
            sync_record(whole ? syncs.root : path, whole);
    }
    pthread_mutex_unlock(&syncs.lock);
    errno = fails ? EIO : 0;
    return fails ? -1 : 0;
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
int __wrap_fsync(int fd), __wrap_fdatasync(int fd), __wrap_syncfs(int fd);

int __wrap_fsync(int fd)
{
    return sync_call("fsync", fd);
}

int __wrap_fdatasync(int fd)
{
    return sync_call("fdatasync", fd);
}

int __wrap_syncfs(int fd)
{
    return sync_call("syncfs", fd);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* Begins anew, with all that is in the directory now as durable. NULL ends the recording. */
static inline void sync_watch(const char *root)
{
    pthread_mutex_lock(&syncs.lock);
    free(syncs.root);
    json_decref(syncs.records);
    syncs.root = root ? realpath(root, NULL) : NULL;
    syncs.records = root ? json_object() : NULL;
    syncs.until_failure = 0;
    syncs.before = NULL;
    if (syncs.root)
        sync_record(syncs.root, true);
    pthread_mutex_unlock(&syncs.lock);
}

/* The nth such call from now on fails with EIO. call NULL: any. */
static inline void sync_fail(const char *call, int nth)
{
    pthread_mutex_lock(&syncs.lock);
    syncs.failing_call = call;
    syncs.until_failure = nth;
    pthread_mutex_unlock(&syncs.lock);
}

/* Whether that call has come. If not, it will not fail any more. */
static inline bool sync_has_failed(void)
{
    pthread_mutex_lock(&syncs.lock);
    bool failed = !syncs.until_failure;
    syncs.until_failure = 0;
    pthread_mutex_unlock(&syncs.lock);
    return failed;
}

/* ---- questions, while no other thread writes there ---- */

/* Whether a file, or a directory with all that is in it, would survive. */
static inline bool is_durable(const char *path)
{
    struct stat st;
    const char *name;
    json_t *inode;
    if (lstat(path, &st) != 0)
        return false;
    mem_auto char *key = sync_key_of(&st);
    json_auto_t *state = sync_state_of(path, &st);
    if (!S_ISDIR(st.st_mode))
        return json_equal(state, json_object_get(syncs.records, key));
    json_object_foreach(state, name, inode)
    {
        mem_auto char *below = mem_printf("%s/%s", path, name);
        if (!json_equal(inode, json_at(syncs.records, key, name)) || !is_durable(below))
            return false;
    }
    return true;
}

/* Whether a directory would have an entry after a power failure, even if that has been removed since. */
static inline bool has_durable_entry(const char *dir, const char *name)
{
    struct stat st;
    mem_auto char *key = stat(dir, &st) ? NULL : sync_key_of(&st);
    return key && json_at(syncs.records, key, name);
}

#endif
