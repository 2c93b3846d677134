/* See log_check.h. */
#include "blockstore/log_check.h"

#include "blockstore/blockstore_internal.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

bool blockstore_has_writer(struct blockstore *store)
{
    int fd = openat(store->dir_fd, "lock", O_RDONLY | O_CLOEXEC);
    bool running = fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) < 0;
    if (fd >= 0)
        close(fd);
    return running;
}

/* Recovery overwrites what it cannot read at the head's end. */
static bool ends_at_head(const struct blocklog_record *record, const struct lmdb_head *head)
{
    const struct blocklog_pos end = blocklog_behind(record->pos, record->len);
    return record->seq + 1 == head->next_seq && end.segment == head->end.segment &&
           end.offset == head->end.offset;
}

/* A record that LMDB knows of has to be whole in the log: otherwise files were lost or mixed. */
static int check_record(struct blockstore *store, struct blocklog_pos pos, bool is_newest, struct err *err)
{
    buf_auto struct buf bytes = BUF_INIT;
    struct blocklog_record found;
    if (!pos.segment)
        return 0;
    int rc = blocklog_read(store->log, pos, &found, &bytes, err);
    if (!rc && is_newest && !ends_at_head(&found, &store->head))
        rc = ERR_CORRUPT;
    if (rc == ERR_GONE || rc == ERR_CORRUPT)
        rc = err_set(err, ERR_CORRUPT,
                     "the block log in %s is older than the state store: the record of block %llu is missing "
                     "or damaged (segment %u, offset %u); restore the whole data directory from a backup, or "
                     "rejoin the node to the cluster",
                     store->dir, (unsigned long long)store->head.height, pos.segment, pos.offset);
    return rc;
}

int blockstore_check_head_records(struct blockstore *store, struct err *err)
{
    return check_record(store, store->head.newest, true, err)
               ?: check_record(store, store->head.note, false, err);
}

int blockstore_check_log(struct blockstore *store, struct err *err)
{
    if (!store->options.read_only || blockstore_has_writer(store))
        return 0;
    if (store->tail_rc < 0)
        return err_set(err, ERR_CORRUPT, "the block log cannot be replayed after block %llu: %s",
                       (unsigned long long)store->head_height, store->tail_err.message);
    return blockstore_check_head_records(store, err)
               ?: blocklog_recover(store->log, store->head.end, store->head.next_seq, NULL, NULL, err);
}
