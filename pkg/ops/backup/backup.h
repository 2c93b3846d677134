/*
 * The continuous backup of a node (docs/operations/backup-restore.md). One thread follows the changes of
 * objects (journal.h), another copies volumes and images in rounds (point.h), so a large volume delays no
 * change. While either fails or misses its deadline (base/deadline.h), the Node has the condition BackupLate.
 *
 * Without a target there is no thread and no work.
 */
#ifndef KATENA_BACKUP_BACKUP_H
#define KATENA_BACKUP_BACKUP_H

#include "backup/repository.h"
#include "client/client.h"

/* What it points to lasts until backup_stop, the texts of the options as long as the process. An agent has
 * no server, ledger or relay. */
struct backup_setup {
    const struct backup_options *options;
    struct api_server *server;
    struct ledger *ledger;
    struct client *client;
    struct peer_rpc *rpc;
    struct backup_relay *relay;
    json_t *(*servers)(void *arg); /* on an agent: a new object with the live ones as its members */
    void *arg;
    const char *data_dir, *node_name;
    const char *runtime; /* its socket; NULL: the node runs no pods */
};

struct backup;

/* Whether a node has to call backup_start: it has a target, or had one before. */
bool backup_concerns(const struct backup_options *options, const char *data_dir);
/* NULL: there is no target. */
struct backup *backup_start(const struct backup_setup *setup);
/* Gives the last changes some seconds to reach the target, and waits for nothing that hangs. Both take NULL.
 */
void backup_stop(struct backup *backup);
void backup_free(struct backup *backup); /* when the ledger's subscriptions have ended */

/* {"target", "keep", "every", "late": why, "lastCopy": the end of the last complete round}, the caller's. */
json_t *backup_state(struct backup *backup);
/* Waits some seconds for the latest changes of objects to reach the target. */
int backup_flush(struct backup *backup, struct err *err);
/* How far the backup's times, which never decrease, are ahead of a clock that was set back. */
int64_t backup_ahead_us(struct backup *backup);

/* For a shutdown, after the pods have exited: backs up the volumes a last time, and logs those that it could
 * not. It returns by until_us, a time of clock_mono_us. No round follows. */
void backup_finish(struct backup *backup, int64_t until_us);

#endif
