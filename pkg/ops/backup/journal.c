/* See journal.h. */
#include "backup/journal.h"

#include "backup/changes.h"
#include "backup/key.h"
#include "backup/run.h"
#include "backup/spool.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/worker.h"
#include "blockstore/blockstore.h"
#include "codec/base64.h"
#include "codec/json.h"
#include "ledger/ledger.h"
#include "ledger/restored.h"

#include <dirent.h>
#include <errno.h>
#include <string.h>

#define SECOND_US INT64_C(1000000)
#define GATHER_US (4 * SECOND_US)
#define LOOK_US (60 * SECOND_US) /* whether the target still has the run: disks are exchanged */
#define RETRY_MAX_US (10 * SECOND_US)
#define RUN_US (86400 * SECOND_US)
#define WAITING_MAX (16u << 20)
#define BASE_PART (1u << 20)
/* A smaller part is written again with the next changes, or a month would be half a million files. */
#define PART_FULL (64u << 10)

struct journal {
    const struct backup_setup *setup;
    journal_told_fn told;
    void *arg;
    struct worker worker;

    /* The thread's. */
    struct repository vault;
    int64_t run, number; /* of the part at hand; run 0: none */
    json_t *head;        /* as the target has it */
    struct buf part;
    bool unwritten;
    struct changes_writer changes;
    int64_t begun_us, looked_us, next_us, retry_us;

    pthread_mutex_t lock; /* for what follows */
    pthread_cond_t answered;
    bool is_hurried;
    struct deadline *deadline; /* NULL: it has stopped */
    struct buf waiting;
    bool follows; /* no change since the base was dropped */
    int64_t time_us;
    uint64_t asked, done; /* counts of journal_sync */
    struct err result;
};

/* Under the lock. */
static int64_t next_time(struct journal *j)
{
    int64_t now_us = clock_wall_us();
    return j->time_us = now_us > j->time_us ? now_us : j->time_us + 1;
}

static int64_t time_after(struct journal *j, int64_t earlier_us)
{
    pthread_mutex_lock(&j->lock);
    j->time_us = earlier_us > j->time_us ? earlier_us : j->time_us;
    int64_t time_us = next_time(j);
    pthread_mutex_unlock(&j->lock);
    return time_us;
}

int64_t journal_time(struct journal *j)
{
    return time_after(j, 0);
}

static void on_block(void *arg, uint64_t height, uint64_t head_rv, const struct state_change *changes,
                     size_t count)
{
    struct journal *j = arg;
    (void)height;
    (void)head_rv;
    pthread_mutex_lock(&j->lock);
    bool first = j->follows && count && !j->waiting.len;
    if (count && !j->waiting.len && j->deadline)
        deadline_tighten(j->deadline, clock_mono_us() + JOURNAL_LATE_US);
    int64_t time_us = next_time(j);
    for (size_t i = 0; i < count && j->follows; i++) {
        run_put_entry(&j->waiting, time_us, changes[i].type == STATE_DELETED, &changes[i].object);
        j->follows = j->waiting.len <= WAITING_MAX;
    }
    if (!j->follows)
        buf_free(&j->waiting);
    bool many = j->waiting.len > BASE_PART;
    pthread_mutex_unlock(&j->lock);
    if (first || many)
        worker_wake(&j->worker);
}

/* ---- a base ---- */

static int add_file(json_t *files, const char *data_dir, const char *name, struct err *err)
{
    mem_auto char *path = mem_printf("%s/%s", data_dir, name);
    buf_auto struct buf bytes = BUF_INIT, text = BUF_INIT;
    if (file_read(&bytes, path, err))
        return errno == EISDIR || errno == ENOENT ? 0 : ERR_IO;
    base64_encode(&text, buf_str(&bytes), bytes.len);
    json_set_str(files, name, buf_str(&text));
    return 0;
}

/* Not the node's own signing key: a restored node is never taken for the old one. */
static int add_keys(json_t *files, const char *data_dir, struct err *err)
{
    mem_auto char *path = mem_printf("%s/pki", data_dir);
    DIR *dir = opendir(path);
    if (!dir)
        return err_set_errno(err, "cannot read %s", path);
    int rc = 0;
    for (const struct dirent *entry; !rc && (entry = readdir(dir));) {
        mem_auto char *name = mem_printf("pki/%s", entry->d_name);
        rc = *entry->d_name == '.' ? 0 : add_file(files, data_dir, name, err);
    }
    closedir(dir);
    return rc;
}

/* Before the objects at hand count: they may be sealed with a key that is newer than the run. */
static int write_head(struct journal *j, struct err *err)
{
    json_auto_t *head = json_copy(j->head), *files = json_object();
    json_object_set(head, "files", files);
    int rc =
        add_keys(files, j->setup->data_dir, err) ?: add_file(files, j->setup->data_dir, "node.json", err);
    rc = rc ?: add_file(files, j->setup->data_dir, "image-pulls.json", err);
    if (!rc && !json_equal(head, j->head))
        rc = repository_put_json(&j->vault, repository_numbered(RUN_HEADS, j->run).text, head, err);
    if (!rc)
        json_object_set(j->head, "files", files);
    return rc;
}

/* Changes are kept from before the snapshot on. One that is in both does no harm. */
static int spool_state(struct journal *j, struct spool *spool, json_t *head, struct err *err)
{
    struct ledger *ledger = j->setup->ledger;
    const struct state_store_ops *ops = ledger_store_ops(ledger);
    buf_auto struct buf part = BUF_INIT;
    struct state_object object;
    uint64_t branch = ledger_branch(ledger);
    pthread_mutex_lock(&j->lock);
    buf_free(&j->waiting);
    j->follows = true;
    pthread_mutex_unlock(&j->lock);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(ledger));
    struct state_iter *iter = ops->iter_begin(snapshot, "", 0, NULL, 0);
    int rc = branch % 2 || branch != ledger_branch(ledger)
                 ? err_set(err, ERR_UNAVAILABLE, "the node is in the middle of a reorg")
                 : blockstore_verify_range(snapshot, "", 0, err);
    while (!rc && ops->iter_next(iter, &object)) {
        if (part.len >= BASE_PART) {
            rc = spool_add(spool, part.data, part.len, err);
            buf_clear(&part);
        }
        run_put_entry(&part, 0, false, &object);
    }
    json_set_int(head, "rv", (int64_t)ops->snapshot_rv(snapshot));
    ops->iter_end(iter);
    ops->snapshot_end(snapshot);
    return rc ? rc : spool_add(spool, buf_str(&part), part.len, err);
}

static int put_base_part(void *arg, const void *bytes, size_t len, struct err *err)
{
    struct journal *j = arg;
    return repository_put(&j->vault, run_part_name(j->run, j->number++).text, bytes, len, err);
}

/* The uid of kube-system names a cluster: it outlives resets, restores and new certificates. */
char *journal_cluster(const struct backup_setup *setup, struct err *err)
{
    const struct state_store_ops *ops = ledger_store_ops(setup->ledger);
    const struct resource_key key = {"", "namespaces", "", "kube-system"};
    struct state_object object;
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(setup->ledger));
    char *uid = ops->get(snapshot, &key, &object, err) ? NULL : mem_strdup(object.uid);
    ops->snapshot_end(snapshot);
    if (!uid)
        err_set(err, ERR_UNAVAILABLE, "the namespace kube-system does not exist yet");
    return uid;
}

static int write_base(struct journal *j, struct err *err)
{
    const struct backup_setup *s = j->setup;
    spool_auto struct spool spool = {.dir = s->data_dir};
    numbers_auto struct numbers runs = {0};
    json_t *head = j->head;
    json_auto_t *restored = NULL;
    struct block_header genesis;
    mem_auto char *cluster = journal_cluster(s, err);
    if (!cluster || restored_load(&restored, s->data_dir, err) || repository_claim(&j->vault, cluster, err) ||
        repository_numbers(&j->vault, RUN_HEADS, &runs, err) ||
        blockstore_header_at(ledger_store(s->ledger), 0, &genesis, err) || spool_state(j, &spool, head, err))
        return err->code;
    j->run = time_after(j, numbers_until(&runs, INT64_MAX));
    int rc = spool_read(&spool, put_base_part, j, err);
    json_set_int(head, "base", j->number - 1);
    json_set_int(head, "flags", genesis.flags & BLOCK_SETTINGS);
    if (json_object_size(restored))
        json_object_set(head, "restored", restored);
    if (!rc)
        return write_head(j, err);
    struct err ignored; /* what stays is pruned after the next whole run */
    while (--j->number && !repository_remove(&j->vault, run_part_name(j->run, j->number).text, &ignored))
        ;
    return rc;
}

static int begin_run(struct journal *j, struct err *err)
{
    json_decref(j->head);
    j->head = json_object();
    buf_free(&j->part);
    changes_reset(&j->changes); /* the disk may be another one */
    j->unwritten = false;
    j->number = 1;
    j->begun_us = j->looked_us = clock_mono_us();
    int rc = write_base(j, err);
    if (rc)
        j->run = 0;
    return rc;
}

/* ---- changes ---- */

static int write_part(struct journal *j, struct err *err)
{
    if (!j->unwritten)
        return 0;
    int rc = write_head(j, err)
                 ?: repository_put(&j->vault, run_part_name(j->run, j->number).text, j->part.data,
                                   j->part.len, err);
    j->unwritten = rc;
    if (!rc && j->part.len >= PART_FULL) {
        buf_free(&j->part);
        j->number++;
    }
    return rc;
}

/* ERR_EXPIRED: some were dropped. */
static int write_changes(struct journal *j, struct err *err)
{
    int rc = write_part(j, err);
    if (rc)
        return rc;
    pthread_mutex_lock(&j->lock);
    buf_auto struct buf taken = j->waiting;
    j->waiting = (struct buf)BUF_INIT;
    bool follows = j->follows;
    pthread_mutex_unlock(&j->lock);
    buf_append(&j->part, buf_str(&taken), taken.len);
    j->unwritten = taken.len;
    return follows ? write_part(j, err) : ERR_EXPIRED;
}

static int look_for_run(struct journal *j, struct err *err)
{
    buf_auto struct buf head = BUF_INIT;
    j->looked_us = clock_mono_us();
    int rc = repository_get(&j->vault, repository_numbered(RUN_HEADS, j->run).text, &head, err);
    if (rc)
        return rc == ERR_NOT_FOUND || rc == ERR_CORRUPT ? ERR_EXPIRED : rc;
    rc = repository_get(&j->vault, run_damage_name(j->run).text, &head, err);
    if (rc && rc != ERR_CORRUPT)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    log_warn("backup", "the backup of objects is damaged, so all of them are copied again");
    return ERR_EXPIRED;
}

static int catch_up(struct journal *j, bool changed, bool doubts, struct err *err)
{
    int64_t now_us = clock_mono_us();
    int rc = j->run ? 0 : ERR_EXPIRED;
    if (!rc && (doubts || now_us - j->looked_us > LOOK_US))
        rc = look_for_run(j, err);
    if (!rc)
        rc = write_changes(j, err);
    bool old = !rc && changed && now_us - j->begun_us > RUN_US;
    return rc == ERR_EXPIRED || old ? begin_run(j, err) : rc;
}

/* What waits still has come since the attempt began. */
static void note_caught_up(struct journal *j, int64_t begun_us)
{
    pthread_mutex_lock(&j->lock);
    deadline_set(j->deadline, j->waiting.len || !j->follows ? begun_us + JOURNAL_LATE_US : DEADLINE_NONE);
    pthread_mutex_unlock(&j->lock);
}

static int64_t pass(void *arg)
{
    struct journal *j = arg;
    struct err err = {0};
    pthread_mutex_lock(&j->lock);
    uint64_t asked = j->asked;
    bool awaited = asked != j->done, changed = j->waiting.len || !j->follows,
         many = j->waiting.len > BASE_PART;
    pthread_mutex_unlock(&j->lock);
    if (!awaited && !changed && !j->retry_us)
        return WORKER_NEVER;
    int64_t now_us = clock_mono_us(), early_us = j->next_us - now_us;
    if (!awaited && early_us > 0 && (j->retry_us || !many))
        return early_us;
    err.code = backup_key_check(j->setup, &err) ?: catch_up(j, changed, awaited || j->retry_us, &err);
    if (!err.code) {
        note_caught_up(j, now_us);
        err.code = changes_write(&j->changes, &j->vault, j->setup->ledger, &err);
    }
    /* A base that fails has cost the disk a copy of the state. */
    j->retry_us = err.code ? worker_backoff(j->retry_us, SECOND_US, j->run ? RETRY_MAX_US : LOOK_US) : 0;
    j->next_us = clock_mono_us() + (j->retry_us ?: GATHER_US);
    j->told(j->arg, err.code ? &err : NULL);
    pthread_mutex_lock(&j->lock);
    j->result = err;
    j->done = asked;
    pthread_cond_broadcast(&j->answered);
    pthread_mutex_unlock(&j->lock);
    return 0;
}

int journal_sync(struct journal *j, int timeout_s, struct err *err)
{
    const struct timespec deadline = {clock_mono_us() / SECOND_US + (timeout_s ?: INT32_MAX / 2), 0};
    pthread_mutex_lock(&j->lock);
    uint64_t mine = ++j->asked;
    worker_wake(&j->worker);
    while (j->done < mine && j->deadline && (timeout_s || !j->is_hurried) &&
           !pthread_cond_timedwait(&j->answered, &j->lock, &deadline))
        ;
    *err = j->result;
    if (j->done < mine)
        err_set(err, ERR_TIMEOUT, "%s did not respond in time", j->setup->options->target);
    pthread_mutex_unlock(&j->lock);
    return err->code;
}

void journal_hurry(struct journal *j)
{
    pthread_mutex_lock(&j->lock);
    j->is_hurried = true;
    pthread_cond_broadcast(&j->answered);
    pthread_mutex_unlock(&j->lock);
}

struct journal *journal_start(const struct backup_setup *setup, const atomic_bool *give_up,
                              struct deadline *deadline, journal_told_fn told, void *arg)
{
    struct journal *j = mem_alloc(sizeof(*j));
    pthread_condattr_t monotonic;
    *j = (struct journal){.setup = setup, .told = told, .arg = arg, .deadline = deadline};
    deadline_set(deadline, clock_mono_us() + JOURNAL_LATE_US);
    pthread_mutex_init(&j->lock, NULL);
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(&j->answered, &monotonic);
    repository_open(&j->vault, setup->options, setup->node_name, give_up);
    worker_init(&j->worker, pass, j);
    ledger_subscribe(setup->ledger, on_block, j);
    worker_start(&j->worker, "backup-objects");
    return j;
}

void journal_stop(struct journal *j)
{
    worker_stop(&j->worker);
    pthread_mutex_lock(&j->lock);
    j->deadline = NULL;
    pthread_cond_broadcast(&j->answered);
    pthread_mutex_unlock(&j->lock);
}

void journal_free(struct journal *j)
{
    worker_free(&j->worker);
    repository_close(&j->vault);
    json_decref(j->head);
    buf_free(&j->part);
    buf_free(&j->waiting);
    changes_reset(&j->changes);
    pthread_cond_destroy(&j->answered);
    pthread_mutex_destroy(&j->lock);
    free(j);
}
