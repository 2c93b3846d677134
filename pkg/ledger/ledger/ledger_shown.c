/*
 * The newest position (resourceVersion) that this node had shown to clients when it left a branch. No list
 * may be served until the head is beyond it, even if the reorg was published early or the process ended in
 * the middle of it. For the latter case the position is kept in a file, which is not synced. The marks
 * (marks.h) have a file that is synced, and that gives the position too.
 */
#include "ledger/ledger_internal.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "blockstore/dir.h"
#include "blockstore/salvage_log.h"
#include "chain/wire.h"
#include "ledger/set_aside.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define SHOWN_US (60 * 1000 * 1000) /* a node that cannot write is to serve reads in the end */

uint64_t ledger_reachable_rv(const struct ledger *ledger)
{
    return block_rv(ledger_clock_us(ledger) + LEDGER_AHEAD_MAX_US, 0);
}

void ledger_shown_renew(struct ledger *ledger)
{
    atomic_store(&ledger->shown_until_us, clock_mono_us() + SHOWN_US);
}

uint64_t ledger_shown_rv(const struct ledger *ledger)
{
    uint64_t rv = atomic_load(&ledger->shown_rv);
    bool counts = rv && clock_mono_us() < atomic_load(&ledger->shown_until_us);
    return counts && rv <= ledger_reachable_rv(ledger) ? rv : 0;
}

void ledger_shown_note(struct ledger *ledger)
{
    struct err err;
    buf_auto struct buf bytes = BUF_INIT;
    ledger_shown_renew(ledger);
    if (ledger->told_rv <= ledger_shown_rv(ledger))
        return;
    atomic_store(&ledger->shown_rv, ledger->told_rv);
    wire_put_u64(&bytes, ledger->told_rv);
    if (file_replace(ledger->shown_path, bytes.data, bytes.len, &err))
        log_warn("ledger", "%s", err.message);
}

/* The file is appended to, since small switches may follow a large one. */
static int append_durably(const char *path, const struct buf *bytes, struct err *err)
{
    int fd = open(path, O_WRONLY | O_APPEND | O_CLOEXEC);
    bool fresh = fd < 0;
    if (fresh)
        fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return err_set_errno(err, "cannot open %s", path);
    off_t before = lseek(fd, 0, SEEK_END);
    int rc = 0;
    if (write(fd, bytes->data, bytes->len) != (ssize_t)bytes->len || fdatasync(fd) != 0)
        rc = err_set(err, ERR_UNAVAILABLE, "cannot write %s: the disk is full or failing", path);
    if (rc && ftruncate(fd, before) != 0)
        rc = err_set_errno(err, "cannot write %s", path);
    close(fd);
    return !rc && fresh ? dir_sync_parent(path, err) : rc;
}

static void save_marks(const char *path, const struct buf *bytes)
{
    struct err err;
    if (bytes->len && append_durably(path, bytes, &err))
        log_warn("ledger", "%s", err.message);
}

void ledger_shown_save_marks(struct ledger *ledger)
{
    buf_auto struct buf bytes = BUF_INIT;
    marks_encode(&ledger->marks, &bytes);
    save_marks(ledger->marks_path, &bytes);
}

static void add_marks(void *marks, const struct block *block)
{
    marks_add_block(marks, block);
}

static bool file_ends_with(const char *path, const struct buf *end)
{
    struct err err;
    buf_auto struct buf bytes = BUF_INIT;
    return !file_read(&bytes, path, &err) && bytes.len >= end->len &&
           !memcmp(bytes.data + bytes.len - end->len, end->data, end->len);
}

/* A node that cannot move its store comes here at every start, and the file must not grow with each. */
static void mark_log(const char *dir)
{
    struct marks marks = {0};
    buf_auto struct buf bytes = BUF_INIT;
    mem_auto char *path = mem_printf("%s/" MARKS_FILE, dir);
    salvage_log_blocks(dir, add_marks, &marks);
    marks_encode(&marks, &bytes);
    marks_clear(&marks);
    if (bytes.len && !file_ends_with(path, &bytes))
        save_marks(path, &bytes);
}

/* The marks come first: if the store then stays, they are found in place. */
int ledger_set_aside(const char *dir, bool damaged, char *path, size_t path_size, struct err *err)
{
    if (damaged)
        mark_log(dir);
    return blockstore_set_aside(dir, damaged, path, path_size, err);
}

/* Marks that come back after a power cut are found in place. */
static void cut_marks(const struct ledger *ledger, size_t len)
{
    if (truncate(ledger->marks_path, (off_t)len) != 0)
        log_debug("ledger", "cannot truncate %s", ledger->marks_path);
}

void ledger_shown_drop_marks(struct ledger *ledger)
{
    cut_marks(ledger, 0);
}

void ledger_shown_load(struct ledger *ledger)
{
    struct err err;
    buf_auto struct buf position = BUF_INIT;
    buf_auto struct buf marks = BUF_INIT;
    uint64_t rv = 0;
    if (!file_read(&position, ledger->shown_path, &err) && position.len == sizeof(uint64_t))
        rv = wire_load_u64((const uint8_t *)position.data);
    if (!file_read(&marks, ledger->marks_path, &err) && marks.len)
        cut_marks(ledger, marks_decode(&ledger->marks, &marks, &rv));
    atomic_store(&ledger->shown_rv, rv);
    ledger_shown_renew(ledger);
}

bool ledger_head_is_backward(const struct ledger *ledger)
{
    return block_head_rv(consensus_head(ledger->core)) < ledger_shown_rv(ledger) &&
           atomic_load(&ledger->keeps_versions) && !consensus_is_switching(ledger->core);
}
