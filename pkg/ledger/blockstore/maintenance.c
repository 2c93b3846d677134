/*
 * The maintenance thread: runs alongside the commits, makes checkpoints, prepares log segments, prunes them
 * and removes their blocks from LMDB. It sleeps without a timer while nothing changes, so an idle node has no
 * writes and no wake-ups.
 *
 * Locks, in this order: checkpoint_lock, commit_lock, maintenance_lock.
 */
#include "base/thread.h"
#include "blockstore/blocklog_segment.h"
#include "blockstore/blockstore_internal.h"

#include "base/clock.h"
#include "base/deadline.h"
#include "base/log.h"
#include "base/mem.h"
#include "blockstore/hold.h"

#include <assert.h>
#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>

#define GROWTH_MAX (16u << 20)
#define WRITE_OUT_PASSES 8
#define WRITE_OUT_LITTLE_US 10000
#define FORGET_PAUSE_US 2000 /* between two steps, for the commits that wait */
#define CHORE_LIMIT_US INT64_C(600000000)
#define RETRY_US 5000000 /* after a failure, such as a full disk */

/* Starts the pin of a new checkpoint and copies what the file needs. No commit is going on. */
static int capture(struct blockstore *store, struct checkpoint *checkpoint, MDB_txn **pin, struct err *err)
{
    assert(!store->ahead && !store->lost); /* such a state must not survive a restart */
    MDB_stat stat;
    mdb_env_stat(store->env, &stat);
    store->page_size = stat.ms_psize;
    int rc = mdb_txn_begin(store->env, NULL, MDB_RDONLY, pin);
    if (rc)
        return lmdb_error(err, rc, "begin a checkpoint");
    struct lmdb_head head = {0};
    rc = lmdb_head_get(store, *pin, &head, err);
    if (rc == ERR_NOT_FOUND)
        rc = 0; /* before the genesis */
    if (!rc)
        rc = checkpoint_capture(checkpoint, store->dir_fd, stat.ms_psize, err);
    if (rc < 0) {
        mdb_txn_abort(*pin);
        return rc;
    }
    checkpoint->txn_id = mdb_txn_id(*pin);
    checkpoint->height = head.height;
    checkpoint->log_segment = head.end.segment;
    checkpoint->log_offset = head.end.offset;
    return 0;
}

/* Writes what is dirty by now out, a piece at a time, and returns how long that took; -1 (errno) when the
 * disk did not take all. */
static int64_t write_out_pass(struct blockstore *store, int fd)
{
    struct stat st;
    int64_t begun = clock_mono_us();
    if (fstat(fd, &st) < 0)
        return -1;
    for (off_t at = 0; at < st.st_size && !store->stopping; at += WRITE_OUT_PIECE)
        if (!segment_write_out(fd, (uint64_t)at, WRITE_OUT_PIECE, true))
            return -1;
    return clock_mono_us() - begun;
}

/* Before the sync, in small pieces, and what becomes dirty meanwhile once more until that is little: all at
 * once it would hold up the log's own syncs behind it in the disk's queue, a quarter of a second for 100 MB,
 * in which no commit ends. With pieces of 1 MiB, one commit in a hundred still took 4 ms instead of 2. A
 * pass over a large file takes long even where nothing is dirty, so they also end when they get no shorter.
 */
static int write_out_gently(struct blockstore *store)
{
    mdb_filehandle_t fd;
    int rc = mdb_env_get_fd(store->env, &fd);
    int64_t before = INT64_MAX;
    for (int pass = 0; !rc && pass < WRITE_OUT_PASSES; pass++) {
        int64_t took = write_out_pass(store, fd);
        rc = took < 0 ? errno : 0;
        if (took <= WRITE_OUT_LITTLE_US || took > before / 4 * 3)
            break;
        before = took;
    }
    return rc;
}

int maintenance_check(struct blockstore *store, struct err *err)
{
    return store->lost
               ? err_set(err, ERR_IO,
                         "a write of the state store did not reach the disk; check the disk and restart the "
                         "node, which rebuilds the state from its last checkpoint and the block log")
               : 0;
}

/* Makes what LMDB has written durable. The kernel tells of a page that the disk did not take once, and has it
 * for written from then on: a second attempt would succeed without it. So there is none. */
static int sync_state(struct blockstore *store, bool gently, struct err *err)
{
    int rc = gently ? write_out_gently(store) : 0;
    if (!rc)
        rc = mdb_env_sync(store->env, 1);
    if (!rc)
        return 0;
    store->lost = true;
    return lmdb_error(err, rc, "sync the state store to disk");
}

/* Takes the file's pages out of this process's memory map; they stay in the kernel's cache, and come back
 * when they are read. Otherwise all that a burst of writes has touched would count as this process's memory.
 */
static void forget_pages(struct blockstore *store)
{
    MDB_envinfo info;
    mdb_env_info(store->env, &info);
    store->pin_pages = info.me_last_pgno;
    if (store->map)
        madvise(store->map, (info.me_last_pgno + 1) * store->page_size, MADV_DONTNEED);
}

static void replace_pin(struct blockstore *store, MDB_txn *pin, uint64_t height)
{
    assert(!store->lost); /* the next start needs the pages of the previous checkpoint */
    if (store->pin)
        mdb_txn_abort(store->pin);
    lmdb_pool_release(store, mdb_txn_id(pin));
    store->pin = pin;
    store->pin_height = height;
    forget_pages(store);
}

/* What became final since the last commit. No commit is going on. */
static int save_final(struct blockstore *store, struct err *err)
{
    uint64_t final = store->final_height, here = store->head.height;
    final = final < here ? final : here;
    return final > store->head.final ? lmdb_commit_final(store, final, err) : 0;
}

/* Whether a checkpoint that could not be made durable took its place all the same. The disk has this one
 * then, or the one before: LMDB must keep the pages of both. */
static bool is_in_place(struct blockstore *store, const struct checkpoint *checkpoint)
{
    struct checkpoint found = {0};
    bool same = !checkpoint_load(&found, store->dir_fd, NULL) && found.txn_id == checkpoint->txn_id;
    checkpoint_free(&found);
    return same;
}

/* What is captured becomes the checkpoint, and its pin the store's. */
static int complete(struct blockstore *store, const struct checkpoint *checkpoint, MDB_txn *pin,
                    struct err *err)
{
    /* A reader of another process that was killed would hold its pages for ever. */
    int dead;
    mdb_reader_check(store->env, &dead);
    int rc = sync_state(store, true, err);
    if (!rc && (rc = checkpoint_save(checkpoint, store->dir_fd, err)) < 0)
        store->lost = is_in_place(store, checkpoint);
    if (rc < 0)
        mdb_txn_abort(pin);
    else
        replace_pin(store, pin, checkpoint->height);
    return rc;
}

/* A checkpoint of what was captured; when the disk has lost a part of it, the one before is what counts from
 * the next start on. */
static int complete_or_distrust(struct blockstore *store, const struct checkpoint *checkpoint, MDB_txn *pin,
                                struct err *err)
{
    int rc = complete(store, checkpoint, pin, err);
    if (!store->lost)
        return rc;
    struct err why;
    log_error("blockstore", "%s", err ? err->message : "the state is lost");
    maintenance_check(store, &why);
    log_error("blockstore", "%s", why.message);
    return checkpoint_distrust(store->dir_fd, err);
}

/* Whether the last checkpoint has all that LMDB has. No commit is going on. */
static bool is_pinned(struct blockstore *store)
{
    MDB_envinfo info;
    mdb_env_info(store->env, &info);
    return store->pin && mdb_txn_id(store->pin) == info.me_last_txnid;
}

int blockstore_checkpoint(struct blockstore *store, struct err *err)
{
    struct checkpoint checkpoint = {0};
    MDB_txn *pin;
    pthread_mutex_lock(&store->checkpoint_lock);
    pthread_mutex_lock(&store->commit_lock);
    pthread_mutex_lock(&store->maintenance_lock);
    bool due = store->dirty, ahead = store->ahead || store->lost;
    store->dirty = false;
    store->dirty_bytes = 0;
    store->urgent = false;
    pthread_mutex_unlock(&store->maintenance_lock);
    int rc = due && !ahead ? save_final(store, err) : 0;
    if (due && !ahead && is_pinned(store)) { /* the changes are still in the batch */
        forget_pages(store);
        due = false;
    }
    if (due && !ahead && !rc)
        rc = capture(store, &checkpoint, &pin, err);
    pthread_mutex_unlock(&store->commit_lock);
    if (due && !rc)
        rc = ahead ? checkpoint_distrust(store->dir_fd, err)
                   : complete_or_distrust(store, &checkpoint, pin, err);
    if (rc < 0) {
        pthread_mutex_lock(&store->maintenance_lock);
        store->dirty = true;
        store->dirty_since_us = clock_mono_us();
        pthread_mutex_unlock(&store->maintenance_lock);
    }
    pthread_mutex_unlock(&store->checkpoint_lock);
    checkpoint_free(&checkpoint);
    return rc;
}

int maintenance_pin_first(struct blockstore *store, bool saved, struct err *err)
{
    struct checkpoint checkpoint = {0};
    MDB_txn *pin;
    int rc = capture(store, &checkpoint, &pin, err);
    if (rc < 0)
        return rc;
    if (!saved) {
        rc = sync_state(store, false, err);
        if (!rc)
            rc = checkpoint_save(&checkpoint, store->dir_fd, err);
        else
            checkpoint_distrust(store->dir_fd, NULL); /* if there is one */
    }
    if (rc < 0)
        mdb_txn_abort(pin);
    else
        replace_pin(store, pin, checkpoint.height);
    checkpoint_free(&checkpoint);
    return rc;
}

/* The time of the newest block of the chain in a log segment older than the current, or a later time;
 * INT64_MAX when it cannot be told, or when something in it is needed however old it is. */
static int64_t segment_newest_us(struct blockstore *store, uint32_t segment)
{
    struct state_snapshot *snapshot = lmdb_snapshot_begin(store);
    int64_t newest = INT64_MAX;
    if (segment < lmdb_oldest_needed(store, snapshot->txn))
        newest = lmdb_segment_begun_us(store, snapshot->txn, segment + 1);
    lmdb_snapshot_end(snapshot);
    return newest;
}

static void note_oldest(struct blockstore *store, uint32_t segment)
{
    struct state_snapshot *snapshot = lmdb_snapshot_begin(store);
    int64_t begun_us = lmdb_segment_begun_us(store, snapshot->txn, segment);
    lmdb_snapshot_end(snapshot);
    if (begun_us != INT64_MAX)
        store->pruned_us = begun_us;
}

/* A recovery reads what the checkpoint's state refers to, and the bodies whose ids it has not indexed. */
static bool checkpoint_needs(struct blockstore *store, uint32_t segment)
{
    struct lmdb_block first;
    pthread_mutex_lock(&store->checkpoint_lock);
    uint64_t indexed = lmdb_number_get(store, store->pin, "indexed");
    bool needed =
        lmdb_oldest_needed(store, store->pin) <= segment ||
        (!lmdb_block_get(store, store->pin, indexed + 1, &first, NULL) && first.pos.segment <= segment);
    pthread_mutex_unlock(&store->checkpoint_lock);
    return needed;
}

/* Removes a segment that the current state does not need, after a new checkpoint if the last one needs it. */
static int remove_segment(struct blockstore *store, uint32_t segment, struct err *err)
{
    int rc = 0;
    if (checkpoint_needs(store, segment))
        rc = lmdb_batch_settle(store, err) ?: blockstore_checkpoint(store, err);
    if (!rc && checkpoint_needs(store, segment)) /* after an I/O error, no new checkpoint is made */
        rc = err_set(err, ERR_UNAVAILABLE, "the last checkpoint needs segment %u of the block log", segment);
    return rc ?: blocklog_remove(store->log, segment, err);
}

/* Removes segments all of whose bodies are older than twice the retention. What later changes need of them
 * was copied by keep_undo in lmdb_commit.c. */
static void prune(struct blockstore *store)
{
    int64_t keep_us = 2 * (int64_t)store->options.retention_us + blockstore_margin_us(store);
    for (;;) {
        uint32_t oldest = blocklog_oldest(store->log);
        note_oldest(store, oldest);
        pthread_mutex_lock(&store->checkpoint_lock);
        struct lmdb_head pinned = {0};
        int rc = lmdb_head_get(store, store->pin, &pinned, NULL);
        pthread_mutex_unlock(&store->checkpoint_lock);
        int64_t newest = INT64_MAX;
        if (!rc && oldest && oldest < pinned.end.segment)
            newest = segment_newest_us(store, oldest);
        if (newest != INT64_MAX && newest + blockstore_margin_us(store) >= blockstore_held_us(store))
            newest = INT64_MAX;
        struct err err;
        if (newest == INT64_MAX || newest + keep_us >= store->head_time_us ||
            remove_segment(store, oldest, &err) < 0) {
            /* When it cannot be told yet (the segment is in use or held, or no checkpoint is past it), look
             * again later. */
            store->prune_at_us =
                newest == INT64_MAX ? store->head_time_us + keep_us / 8 : newest + keep_us + 1;
            return;
        }
        log_info("blockstore", "pruned segment %u of the block log", oldest);
    }
}

/* How much the file has grown since the last checkpoint. Pages that were freed since then cannot be used
 * again before the next one, so under load it is this that bounds the file. */
static uint64_t grown_bytes(struct blockstore *store)
{
    MDB_envinfo info;
    mdb_env_info(store->env, &info);
    uint64_t pages = store->pin_pages;
    return info.me_last_pgno > pages ? (info.me_last_pgno - pages) * store->page_size : 0;
}

void maintenance_note_commit(struct blockstore *store, uint64_t log_bytes)
{
    uint64_t grown = grown_bytes(store);
    bool work = blocklog_wants_next(store->log) || store->head_time_us >= store->prune_at_us;
    pthread_mutex_lock(&store->maintenance_lock);
    bool wake = !store->dirty;
    if (!store->dirty)
        store->dirty_since_us = clock_mono_us();
    store->dirty = true;
    store->dirty_bytes += log_bytes;
    store->urgent |= store->dirty_bytes >= store->options.checkpoint_bytes || grown >= GROWTH_MAX;
    wake |= store->urgent || (work && !store->work);
    store->work |= work;
    if (wake)
        deadline_tighten(store->maintenance_deadline, clock_mono_us() + CHORE_LIMIT_US);
    pthread_mutex_unlock(&store->maintenance_lock);
    if (wake)
        pthread_cond_signal(&store->maintenance_wake);
}

void maintenance_note_failure(struct blockstore *store)
{
    pthread_mutex_lock(&store->maintenance_lock);
    store->dirty = store->urgent = true;
    pthread_mutex_unlock(&store->maintenance_lock);
    pthread_cond_signal(&store->maintenance_wake);
}

/* Waits until something may be due: without limit when all is clean. */
static void maintenance_sleep(struct blockstore *store, int64_t until_us)
{
    if (until_us == INT64_MAX) {
        pthread_cond_wait(&store->maintenance_wake, &store->maintenance_lock);
        return;
    }
    struct timespec until = {.tv_sec = until_us / 1000000, .tv_nsec = until_us % 1000000 * 1000};
    pthread_cond_timedwait(&store->maintenance_wake, &store->maintenance_lock, &until);
}

/* When a burst of writes is over, what it took of the heap goes back as well, whichever threads and
 * components that was for: each thread's part of the heap would keep it. The lock is held, and released
 * meanwhile. */
static void give_memory_back(struct blockstore *store)
{
    if (store->dirty || store->stopping)
        return;
    pthread_mutex_unlock(&store->maintenance_lock);
    mem_trim();
    pthread_mutex_lock(&store->maintenance_lock);
}

/* The keeper's chores. Each is done without maintenance_lock, and returns the time before which it is not
 * done again. */

static int64_t tend_log(struct blockstore *store)
{
    struct err err = {0};
    bool failed = blocklog_wants_next(store->log) && blocklog_prepare_next(store->log, &err) < 0;
    if (failed)
        log_warn("blockstore", "%s", err.message);
    if (store->head_time_us >= store->prune_at_us) {
        lmdb_batch_settle(store, NULL); /* what may go is decided by what LMDB has */
        prune(store);
        lmdb_forget_plan(store);
        store->prune_again = true;
    }
    return failed ? clock_mono_us() + RETRY_US : 0;
}

static int64_t tend_checkpoint(struct blockstore *store)
{
    struct err err = {0};
    if (blockstore_checkpoint(store, &err)) {
        log_warn("blockstore", "no checkpoint: %s", err.message);
        return clock_mono_us() + RETRY_US;
    }
    /* The checkpoint before may have kept segments that were due, as after catching up on old blocks. */
    if (store->prune_again) {
        store->prune_again = false;
        prune(store);
        lmdb_forget_plan(store);
    }
    return 0;
}

static int64_t tend_indexes(struct blockstore *store)
{
    struct err err = {0};
    if (lmdb_forget_step(store, &err) < 0)
        log_warn("blockstore", "%s", err.message);
    return clock_mono_us() + FORGET_PAUSE_US;
}

static int64_t unlocked(struct blockstore *store, int64_t (*chore)(struct blockstore *))
{
    pthread_mutex_unlock(&store->maintenance_lock);
    int64_t not_before = chore(store);
    pthread_mutex_lock(&store->maintenance_lock);
    return not_before;
}

static int64_t checkpoint_due(const struct blockstore *store, int64_t not_before)
{
    if (!store->dirty)
        return INT64_MAX;
    int64_t due = store->urgent ? 0 : store->dirty_since_us + (int64_t)store->options.checkpoint_us;
    return due > not_before ? due : not_before;
}

static void *maintenance_run(void *arg)
{
    struct blockstore *store = arg;
    int64_t work_not_before = 0, checkpoint_not_before = 0, step_not_before = 0;
    pthread_mutex_lock(&store->maintenance_lock);
    while (!store->stopping) {
        int64_t now = clock_mono_us(), checkpoint_at = checkpoint_due(store, checkpoint_not_before);
        int64_t step_at = store->forgetting.stage == FORGET_NOTHING ? INT64_MAX : step_not_before;
        int64_t work_at = store->work ? work_not_before : INT64_MAX;
        int64_t next = MIN(work_at, MIN(checkpoint_at, step_at));
        deadline_set(store->maintenance_deadline,
                     next == INT64_MAX ? DEADLINE_NONE : MAX(next, now) + CHORE_LIMIT_US);
        if (work_at <= now) {
            store->work = false;
            work_not_before = unlocked(store, tend_log);
        } else if (checkpoint_at <= now) {
            checkpoint_not_before = unlocked(store, tend_checkpoint);
            give_memory_back(store);
        } else if (step_at <= now) {
            step_not_before = unlocked(store, tend_indexes);
        } else {
            maintenance_sleep(store, next);
        }
    }
    pthread_mutex_unlock(&store->maintenance_lock);
    return NULL;
}

int maintenance_start(struct blockstore *store, struct err *err)
{
    note_oldest(store, blocklog_oldest(store->log));
    store->prune_at_us = INT64_MIN; /* looked at after the first commit */
    int rc = thread_start(&store->keeper, THREAD("store-keeper"), maintenance_run, store, err);
    store->maintenance_started = !rc;
    return rc;
}

void maintenance_stop(struct blockstore *store)
{
    if (!store->maintenance_started)
        return;
    pthread_mutex_lock(&store->maintenance_lock);
    store->stopping = true;
    pthread_cond_signal(&store->maintenance_wake);
    pthread_mutex_unlock(&store->maintenance_lock);
    pthread_join(store->keeper, NULL);
    store->maintenance_started = false;
}
