/*
 * While a record of the log becomes durable, nobody may see what it says, though LMDB may have it already,
 * and it has to go again when the sync fails. What LMDB wrote is never taken for durable when the disk did
 * not take it. fdatasync and sync_file_range are ours here: they can be watched, and fail.
 */
#include "unit.h"
#include "scratch.h"
#include "store_steps.h"

#include "base/mem.h"
#include "blockstore/blocklog_segment.h"
#include "blockstore/blockstore_internal.h"
#include "blockstore/checkpoint.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

static _Atomic int failures; /* of fdatasync that are to come */
static void (*_Atomic watch)(void);
static _Thread_local uint64_t waited_for; /* bytes that were written out piece by piece */
static _Thread_local off_t largest_piece;

/* A write that the disk refuses, of this file. As with the kernel's own calls, whoever asks first is told,
 * and whoever asks again is not. */
enum refusal { NONE, AT_WRITE_OUT, AT_SYNC };
static _Atomic enum refusal refusal;
static const char *refused_name = "/data.mdb";

static bool is_refused(int fd, enum refusal by)
{
    char link[64], path[4096];
    snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
    ssize_t n = readlink(link, path, sizeof(path));
    path[n > 0 && n < (ssize_t)sizeof(path) ? n : 0] = '\0';
    enum refusal expected = by;
    return strstr(path, refused_name) && atomic_compare_exchange_strong(&refusal, &expected, NONE);
}

int sync_file_range(int fd, off_t offset, off_t len, unsigned flags)
{
    if (is_refused(fd, AT_WRITE_OUT)) {
        errno = EIO;
        return -1;
    }
    if (flags & SYNC_FILE_RANGE_WAIT_AFTER) {
        waited_for += (uint64_t)len;
        largest_piece = MAX(largest_piece, len);
    }
    return (int)syscall(SYS_sync_file_range, fd, offset, len, flags);
}

int fdatasync(int fd)
{
    if (is_refused(fd, AT_SYNC)) {
        errno = EIO;
        return -1;
    }
    void (*seen)(void) = atomic_exchange(&watch, NULL);
    if (seen)
        seen();
    if (failures > 0) {
        failures--;
        errno = EIO;
        return -1;
    }
    return (int)syscall(SYS_fdatasync, fd);
}

static struct blockstore *open_at(const char *path)
{
    struct blockstore_options options = {.dir = path, .first_segment = 64u << 10};
    struct blockstore *store = NULL;
    struct err err;
    if (blockstore_open(&store, &options, &err))
        fail_msg("%s", err.message);
    return store;
}

static int put(struct tx_fixture *f, struct blockstore *store, const char *name, bool tentative,
               struct err *err)
{
    struct tx *tx = store_fixture_pod(f, store, name, "1", NULL);
    return store_fixture_commit(f, store, &tx, 1, tentative, err);
}

static bool has_pod(struct state_snapshot *snapshot, const char *name)
{
    struct resource_key key = tx_fixture_key_of("pods", "default", name);
    struct state_object object;
    return blockstore_ops()->get(snapshot, &key, &object, NULL) == 0;
}

/* ---- what others see meanwhile ---- */

enum { READERS = 40 };

static struct blockstore *watched;
static uint64_t rv_before;
static pthread_t reader;
static _Atomic int readers_waiting;

static void look_at_block(void)
{
    struct state_snapshot *snapshot = blockstore_ops()->snapshot_begin(watched);
    bool unseen = blockstore_ops()->snapshot_rv(snapshot) == rv_before && !has_pod(snapshot, "b");
    blockstore_ops()->snapshot_end(snapshot);
    assert_true(unseen);
}

/* More snapshots than there are of the state before: the last ones wait for the state after. A thread of its
 * own, where cmocka's assertions do not work. */
static void *take_many(void *arg)
{
    (void)arg;
    const struct state_store_ops *ops = blockstore_ops();
    struct state_snapshot *all[READERS];
    bool seen = false;
    for (int i = 0; i < READERS; i++) {
        readers_waiting = i;
        all[i] = ops->snapshot_begin(watched);
        bool is_new = ops->snapshot_rv(all[i]) < rv_before;
        assert(is_new || !seen); /* never back again */
        assert(has_pod(all[i], "b") != is_new);
        seen = is_new;
    }
    assert(seen);
    for (int i = 0; i < READERS; i++)
        ops->snapshot_end(all[i]);
    return NULL;
}

/* Whether LMDB has the rewind, and hides it. */
static bool has_unseen(struct blockstore *store)
{
    MDB_envinfo info;
    pthread_mutex_lock(&store->pool_lock);
    mdb_env_info(store->env, &info);
    bool has = store->concealed && info.me_last_txnid > store->shown;
    pthread_mutex_unlock(&store->pool_lock);
    return has;
}

static void look_at_rewind(void)
{
    assert_true(has_unseen(watched));
    pthread_create(&reader, NULL, take_many, NULL);
    usleep(100000);
    assert_true(readers_waiting < READERS - 1);
}

static bool is_there(struct blockstore *store, const char *name, uint64_t *rv)
{
    struct state_snapshot *snapshot = blockstore_ops()->snapshot_begin(store);
    bool has = has_pod(snapshot, name);
    *rv = blockstore_ops()->snapshot_rv(snapshot);
    blockstore_ops()->snapshot_end(snapshot);
    return has;
}

static void test_unseen_until_durable(void **state)
{
    (void)state;
    struct scratch dir;
    struct tx_fixture f;
    struct err err;
    uint64_t rv;
    scratch_make(&dir);
    tx_fixture_begin(&f);
    struct blockstore *store = watched = open_at(dir.path);
    assert_int_equal(store_fixture_genesis(&f, store, &err), 0);
    assert_int_equal(put(&f, store, "a", true, &err), 0);
    assert_true(is_there(store, "a", &rv_before));
    watch = look_at_block;
    assert_int_equal(put(&f, store, "b", true, &err), 0);
    assert_null(watch);
    assert_true(is_there(store, "b", &rv_before));
    watch = look_at_rewind;
    assert_int_equal(blockstore_rewind(store, 1, &err), 0);
    assert_null(watch);
    pthread_join(reader, NULL);
    assert_false(is_there(store, "b", &rv));
    assert_true(rv < rv_before);
    blockstore_close(store);
    scratch_remove(&dir);
    tx_fixture_end(&f);
}

/* ---- a sync that fails ---- */

enum what { BLOCK, TENTATIVE, REWIND, RECORD };

static int fail_at(enum what what, struct tx_fixture *f, struct blockstore *store, struct err *err)
{
    switch (what) {
    case BLOCK:
    case TENTATIVE:
        return put(f, store, "lost", what == TENTATIVE, err);
    case REWIND:
        return blockstore_rewind(store, 1, err);
    default:
        return blockstore_put_record(store, "lost", 4, err);
    }
}

static void check_failure(enum what what, int times, bool checkpoint)
{
    struct scratch dir;
    struct tx_fixture f;
    struct err err;
    buf_auto struct buf before = BUF_INIT, found = BUF_INIT;
    scratch_make(&dir);
    tx_fixture_begin(&f);
    struct blockstore *store = open_at(dir.path);
    assert_int_equal(store_fixture_genesis(&f, store, &err), 0);
    assert_int_equal(put(&f, store, "a", false, &err), 0);
    assert_int_equal(put(&f, store, "b", true, &err), 0);
    if (checkpoint)
        assert_int_equal(blockstore_checkpoint(store, &err), 0);
    assert_int_equal(put(&f, store, "c", true, &err), 0);
    store_steps_show(&before, store);
    failures = times;
    assert_int_equal(fail_at(what, &f, store, &err), ERR_IO);
    failures = 0;
    store_steps_show(&found, store);
    assert_string_equal(buf_str(&found), buf_str(&before));
    /* Nothing is written any more, and reads go on. */
    assert_int_equal(put(&f, store, "d", false, &err), ERR_IO);
    assert_int_equal(blockstore_finalize(store, 2, &err), 0);
    assert_int_equal(blockstore_checkpoint(store, &err), 0);
    store_steps_show(&found, store);
    blockstore_close(store);
    store = open_at(dir.path);
    store_steps_show(&found, store);
    assert_string_equal(buf_str(&found), buf_str(&before));
    assert_int_equal(put(&f, store, "d", false, &err), 0);
    blockstore_close(store);
    scratch_remove(&dir);
    tx_fixture_end(&f);
}

static void test_failed_sync(void **state)
{
    (void)state;
    for (enum what what = BLOCK; what <= RECORD; what++)
        for (int times = 1; times <= 2; times++)
            for (int checkpoint = 0; checkpoint < 2; checkpoint++)
                check_failure(what, times, checkpoint);
}

/* ---- a state that the disk does not take ---- */

/* data.mdb as it is on the disk: what is written later does not get there. */
static void keep(const struct scratch *dir, struct buf *out)
{
    mem_auto char *path = mem_printf("%s/data.mdb", dir->path);
    char bytes[65536];
    ssize_t n;
    int fd = open(path, O_RDONLY);
    assert_true(fd >= 0);
    while ((n = read(fd, bytes, sizeof(bytes))) > 0)
        buf_append(out, bytes, (size_t)n);
    close(fd);
}

/* The kernel forgets the pages: the file has what the disk has. That may be the newest meta pages. */
static void forget(const struct scratch *dir, const struct buf *kept)
{
    enum { METAS = 2 * 4096 };
    mem_auto char *path = mem_printf("%s/data.mdb", dir->path);
    struct stat st;
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(truncate(path, METAS), 0);
    assert_int_equal(truncate(path, st.st_size), 0);
    int fd = open(path, O_WRONLY);
    size_t len = kept->len - METAS;
    assert_int_equal(pwrite(fd, kept->data + METAS, len, METAS), len);
    close(fd);
}

/* `full`: nor is there room for a new checkpoint that says so. */
static void check_refusal(enum refusal at, bool full)
{
    struct scratch dir;
    struct tx_fixture f;
    struct err err;
    buf_auto struct buf before = BUF_INIT, found = BUF_INIT, kept = BUF_INIT;
    scratch_make(&dir);
    tx_fixture_begin(&f);
    struct blockstore *store = open_at(dir.path);
    assert_int_equal(store_fixture_genesis(&f, store, &err), 0);
    assert_int_equal(put(&f, store, "a", false, &err), 0);
    assert_int_equal(blockstore_checkpoint(store, &err), 0);
    keep(&dir, &kept);
    for (int i = 0; i < 40; i++)
        assert_int_equal(
            put(&f, store, (char[]){'b', (char)('a' + i % 26), (char)('a' + i / 26), 0}, false, &err), 0);
    assert_int_equal(lmdb_batch_settle(store, &err), 0);
    store_steps_show(&before, store);
    mem_auto char *in_the_way = mem_printf("%s/checkpoint.tmp", dir.path);
    if (full) {
        unlink(in_the_way);
        assert_int_equal(mkdir(in_the_way, 0700), 0);
    }
    refusal = at;
    assert_int_equal(blockstore_checkpoint(store, &err), 0);
    assert_int_equal(refusal, NONE);
    /* Later attempts would succeed. */
    assert_int_equal(blockstore_checkpoint(store, &err), 0);
    assert_int_equal(put(&f, store, "c", false, &err), ERR_IO);
    assert_non_null(strstr(err.message, "restart the node"));
    store_steps_show(&found, store);
    assert_string_equal(buf_str(&found), buf_str(&before));
    blockstore_close(store);
    forget(&dir, &kept);
    if (full)
        assert_int_equal(rmdir(in_the_way), 0);
    store = open_at(dir.path);
    store_steps_show(&found, store);
    assert_string_equal(buf_str(&found), buf_str(&before));
    assert_int_equal(put(&f, store, "c", false, &err), 0);
    blockstore_close(store);
    scratch_remove(&dir);
    tx_fixture_end(&f);
}

static void test_refused_state(void **state)
{
    (void)state;
    for (int full = 0; full < 2; full++) {
        check_refusal(AT_WRITE_OUT, full);
        check_refusal(AT_SYNC, full);
    }
}

/* Without room for a checkpoint there is the one before. */
static void test_no_room_for_a_checkpoint(void **state)
{
    (void)state;
    struct scratch dir;
    struct tx_fixture f;
    struct err err;
    scratch_make(&dir);
    tx_fixture_begin(&f);
    struct blockstore *store = open_at(dir.path);
    assert_int_equal(store_fixture_genesis(&f, store, &err), 0);
    assert_int_equal(lmdb_batch_settle(store, &err), 0);
    assert_int_equal(blockstore_checkpoint(store, &err), 0);
    const char *in_the_way = scratch_file(&dir, "checkpoint.tmp");
    unlink(in_the_way);
    assert_int_equal(mkdir(in_the_way, 0700), 0);
    assert_int_equal(put(&f, store, "b", false, &err) ?: lmdb_batch_settle(store, &err), 0);
    assert_true(blockstore_checkpoint(store, &err) < 0);
    assert_int_equal(rmdir(in_the_way), 0);
    assert_int_equal(put(&f, store, "a", false, &err), 0);
    blockstore_close(store);
    scratch_remove(&dir);
    tx_fixture_end(&f);
}

/* Nobody has heard yet that the disk did not take what a killed process wrote. */
static void test_refused_before(void **state)
{
    (void)state;
    struct scratch dir;
    struct tx_fixture f;
    struct err err;
    buf_auto struct buf kept = BUF_INIT;
    int status;
    uint64_t rv;
    scratch_make(&dir);
    tx_fixture_begin(&f);
    struct blockstore *store = open_at(dir.path);
    assert_int_equal(store_fixture_genesis(&f, store, &err), 0);
    assert_int_equal(put(&f, store, "a", false, &err), 0);
    blockstore_close(store);
    keep(&dir, &kept);
    pid_t pid = fork();
    if (!pid) {
        store = open_at(dir.path);
        _exit(put(&f, store, "b", false, &err) || lmdb_batch_settle(store, &err));
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
    forget(&dir, &kept);
    refusal = AT_SYNC;
    store = open_at(dir.path);
    assert_int_equal(refusal, NONE);
    assert_true(is_there(store, "a", &rv));
    assert_true(is_there(store, "b", &rv));
    blockstore_close(store);
    scratch_remove(&dir);
    tx_fixture_end(&f);
}

/* The log of a killed process has what only the kernel knows: it is written again before anything follows it.
 */
static void test_refused_log(void **state)
{
    (void)state;
    struct scratch dir;
    struct tx_fixture f;
    struct err err;
    struct stat before, after;
    uint64_t rv;
    scratch_make(&dir);
    tx_fixture_begin(&f);
    struct blockstore *store = open_at(dir.path);
    assert_int_equal(store_fixture_genesis(&f, store, &err), 0);
    assert_int_equal(put(&f, store, "a", false, &err), 0);
    blockstore_close(store);
    mem_auto char *path = mem_printf("%s/log-00000001.seg", dir.path);
    assert_int_equal(stat(path, &before), 0);
    refused_name = "/log-00000001.seg";
    refusal = AT_SYNC;
    store = open_at(dir.path);
    refused_name = "/data.mdb";
    assert_int_equal(refusal, NONE);
    assert_int_equal(stat(path, &after), 0);
    assert_memory_not_equal(&after.st_mtim, &before.st_mtim, sizeof(after.st_mtim));
    assert_true(is_there(store, "a", &rv));
    assert_int_equal(put(&f, store, "b", false, &err), 0);
    blockstore_close(store);
    scratch_remove(&dir);
    tx_fixture_end(&f);
}

/* Otherwise LMDB would open a state of which only some pages are on the disk. */
static void test_restoring_a_checkpoint_fails_if_it_cannot_be_written(void **state)
{
    (void)state;
    struct scratch dir;
    struct checkpoint checkpoint = {0};
    struct rlimit usual;
    struct err err;
    scratch_make_in_memory(&dir);
    blockstore_close(open_at(dir.path));
    int dir_fd = open(dir.path, O_RDONLY | O_DIRECTORY);
    assert_int_equal(checkpoint_load(&checkpoint, dir_fd, &err), 0);
    /* With a file size limit of zero, each write fails and each sync succeeds. */
    signal(SIGXFSZ, SIG_IGN);
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &usual), 0);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){0, usual.rlim_max}), 0);
    int rc = checkpoint_restore(&checkpoint, dir_fd, &err);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &usual), 0);
    assert_true(rc < 0);
    assert_int_equal(checkpoint_restore(&checkpoint, dir_fd, &err), 0);
    checkpoint_free(&checkpoint);
    close(dir_fd);
    scratch_remove(&dir);
}

/* A commit's sync would wait behind all that the disk is given at once. */
static void test_segment_in_pieces(void **state)
{
    (void)state;
    enum { SIZE = 4 << 20 };
    struct scratch dir;
    struct err err;
    scratch_make(&dir);
    int dir_fd = open(dir.path, O_RDONLY | O_DIRECTORY);
    refused_name = "/log-next.tmp";
    refusal = AT_WRITE_OUT;
    assert_int_equal(segment_make(dir_fd, 1, SIZE, &err), ERR_IO);
    refused_name = "/data.mdb";
    assert_false(segment_exists(dir_fd, 1));
    waited_for = largest_piece = 0;
    assert_int_equal(segment_make(dir_fd, 1, SIZE, &err), 0);
    assert_int_equal(waited_for, SIZE);
    assert_int_equal(largest_piece, WRITE_OUT_PIECE);
    close(dir_fd);
    scratch_remove(&dir);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_segment_in_pieces),
    cmocka_unit_test(test_unseen_until_durable),
    cmocka_unit_test(test_failed_sync),
    cmocka_unit_test(test_refused_state),
    cmocka_unit_test(test_refused_before),
    cmocka_unit_test(test_refused_log),
    cmocka_unit_test(test_restoring_a_checkpoint_fails_if_it_cannot_be_written),
    cmocka_unit_test(test_no_room_for_a_checkpoint),
};

UNIT_MAIN(tests)
