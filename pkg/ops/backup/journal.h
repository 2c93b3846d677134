/*
 * The incremental backup of objects: writes the runs (run.h) of a node. It writes a base at startup and on
 * each day on which something changes, and in between the changes, some seconds' worth at a time. While the
 * target is unavailable they are buffered in memory; when there are too many they are dropped, and a new base
 * follows. It also records who made the changes (changes.h).
 *
 * It has a thread; any other may call.
 */
#ifndef KATENA_BACKUP_JOURNAL_H
#define KATENA_BACKUP_JOURNAL_H

#include "backup/backup.h"
#include "base/deadline.h"

#define JOURNAL_LATE_US INT64_C(60000000)

struct journal;

/* What is passed in outlives it. told is called on its thread after each attempt; failure NULL: it went well.
 * Until journal_stop, the deadline is JOURNAL_LATE_US after the oldest change that the target lacks. */
typedef void (*journal_told_fn)(void *arg, const struct err *failure);
struct journal *journal_start(const struct backup_setup *setup, const atomic_bool *give_up,
                              struct deadline *deadline, journal_told_fn told, void *arg);

/* Waits until the target has all changes so far. timeout_s 0: however long, or until journal_stop. */
int journal_sync(struct journal *journal, int timeout_s, struct err *err);
/* For a shutdown: from now on, calls without a timeout do not wait. */
void journal_hurry(struct journal *journal);

/* What repository_claim takes for the node's cluster, the caller's; NULL: ERR_UNAVAILABLE. */
char *journal_cluster(const struct backup_setup *setup, struct err *err);

/* Now, but later than all that the backup has, whatever the clock says. */
int64_t journal_time(struct journal *journal);

void journal_stop(struct journal *journal);
void journal_free(struct journal *journal); /* when the ledger's subscriptions have ended */

#endif
