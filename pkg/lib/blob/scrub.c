/* See scrub.h. */
#include "blob/scrub.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "blob/blob_internal.h"
#include "codec/json.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#define STEP_BYTES (1 << 20)
#define STEP_PAUSE_US 250000
#define FILE_COST (16 << 10) /* a small file takes the disk as long as so many bytes */
#define CYCLE_PAUSE_MIN_US (INT64_C(86400) * 1000000)
#define CYCLE_PAUSE_FACTOR 6 /* times the cycle's duration, so that large stores rest too */

struct blob_scrubber {
    struct task task;
    struct blobs *blobs;
    struct pool *pool;
    const char *const *prefixes;
    blob_scrubbed_fn fn;
    void *arg;
    atomic_bool scheduled;

    /* The task's. */
    json_t *shelves; /* that the cycle has not finished; the first is open as dir */
    DIR *dir;
    int64_t began_us;
};

/* The page cache may hide what the disk has, and is better used for other files. */
static bool is_damaged(int dir, const struct blob *blob)
{
    buf_auto struct buf bytes = BUF_INIT;
    flow_auto_fd int fd = openat(dir, blob->digest, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return errno == EIO;
    posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    struct sha256_ctx hash;
    ssize_t len;
    sha256_init(&hash);
    buf_reserve(&bytes, STEP_BYTES / 4);
    while ((len = read(fd, bytes.data, STEP_BYTES / 4)) > 0)
        sha256_update(&hash, (size_t)len, (const uint8_t *)bytes.data);
    if (len < 0)
        return errno == EIO;
    posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    return strcmp(blob__name_by(&hash, blob->size).digest, blob->digest) != 0;
}

/* Checks the next blobs of the open shelf, and adds their cost to *bytes. False: it has no more. */
static bool check_some(struct blob_scrubber *s, const char *shelf, int64_t *bytes)
{
    while (*bytes < STEP_BYTES) {
        const struct dirent *entry = readdir(s->dir);
        struct blob blob;
        struct stat st;
        if (!entry)
            return false;
        if (fstatat(dirfd(s->dir), entry->d_name, &st, 0) != 0 ||
            !blob_named(&blob, entry->d_name, st.st_size))
            continue;
        *bytes += MAX(st.st_size, FILE_COST);
        if (!is_damaged(dirfd(s->dir), &blob))
            continue;
        log_warn("storage", "blob %s in %s is damaged, and is removed", blob.digest, shelf);
        unlinkat(dirfd(s->dir), blob.digest, 0);
        s->fn(s->arg, shelf);
    }
    return true;
}

static void close_shelf(struct blob_scrubber *s)
{
    if (s->dir)
        closedir(s->dir);
    s->dir = NULL;
}

/* False: there is no shelf, until the next wake-up. */
static bool begin_cycle(struct blob_scrubber *s)
{
    s->scheduled = false;
    s->began_us = clock_mono_us();
    for (const char *const *prefix = s->prefixes; *prefix; prefix++) {
        json_auto_t *names = blob_shelves(s->blobs, *prefix);
        json_array_extend(s->shelves, names);
    }
    if (json_array_size(s->shelves))
        s->scheduled = true;
    return json_array_size(s->shelves);
}

static int64_t run(struct task *task)
{
    struct blob_scrubber *s = (struct blob_scrubber *)task;
    int64_t bytes = 0;
    if (!json_array_size(s->shelves) && !begin_cycle(s))
        return POOL_NEVER;
    const char *shelf = json_string_value(json_array_get(s->shelves, 0));
    mem_auto char *path = blob__path(s->blobs, shelf, "", "");
    s->dir = s->dir ?: opendir(path);
    if (!s->dir || !check_some(s, shelf, &bytes)) {
        close_shelf(s);
        s->fn(s->arg, shelf);
        json_array_remove(s->shelves, 0);
    }
    int64_t now_us = clock_mono_us();
    return now_us + (json_array_size(s->shelves)
                         ? bytes * STEP_PAUSE_US / STEP_BYTES
                         : MAX(CYCLE_PAUSE_MIN_US, (now_us - s->began_us) * CYCLE_PAUSE_FACTOR));
}

struct blob_scrubber *blob_scrubber_new(struct blobs *b, struct pool *pool, const char *const *prefixes,
                                        blob_scrubbed_fn fn, void *arg)
{
    struct blob_scrubber *s = mem_alloc(sizeof(*s));
    *s = (struct blob_scrubber){
        .blobs = b, .pool = pool, .prefixes = prefixes, .fn = fn, .arg = arg, .shelves = json_array()};
    task_init(&s->task, run, NULL);
    return s;
}

void blob_scrubber_wake(struct blob_scrubber *s)
{
    if (!atomic_exchange(&s->scheduled, true))
        pool_schedule(s->pool, &s->task, 0);
}

void blob_scrubber_free(struct blob_scrubber *s)
{
    close_shelf(s);
    json_decref(s->shelves);
    free(s);
}
