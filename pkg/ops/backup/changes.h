/*
 * The changes that people made, which a backup keeps after the chain has pruned them. Only irreversible
 * blocks are copied, so no reorg affects them.
 *
 *   changes/TIME = entries of whole blocks, from the block of that time on
 *   entry        = rv u64 | height u64 | index u32 | transaction | for each output the JSON that it replaced
 *
 * Transactions and JSON have a varint length; the JSON is empty for a Secret, or if it is unknown. Releases
 * before 0.7.0 neither write nor read these files. Threads and errors: as in repository.h.
 */
#ifndef KATENA_BACKUP_CHANGES_H
#define KATENA_BACKUP_CHANGES_H

#include "backup/repository.h"
#include "history/history.h"

/* Zeroed or reset, it continues after the last change that the target has. */
struct changes_writer {
    uint64_t next_height;
    struct buf file;
    int64_t file_us;
    bool unwritten;
};
int changes_write(struct changes_writer *writer, struct repository *vault, struct ledger *ledger,
                  struct err *err);
void changes_reset(struct changes_writer *writer);

/* The newest file that begins no later than until_us. *time_us 0: there is none. */
int changes_load(struct repository *vault, int64_t until_us, struct buf *file, int64_t *time_us,
                 struct err *err);
/* Visits the entries of a file, newest first. Pure. */
int changes_visit(const struct buf *file, history_visit_fn visit, void *arg, struct err *err);

/* Removes the files whose changes are all older than keep_us and than the oldest run. */
int changes_prune(struct repository *vault, int64_t keep_us, struct err *err);

#endif
