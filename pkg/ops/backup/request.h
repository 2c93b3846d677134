/*
 * Requests for a backup round, from this process or another: a connection to a socket in the data directory.
 * The answer is "done" or an error message, and then, after a NUL, an array of gaps (gaps_plan.h) in JSON.
 *
 * Any thread.
 */
#ifndef KATENA_BACKUP_REQUEST_H
#define KATENA_BACKUP_REQUEST_H

#include "base/err.h"

#include <jansson.h>

/* It stays when the node ends, and so tells the next start that there was a backup. */
#define BACKUP_SOCKET "backup.sock"

/* A descriptor that does not block; -1, and errno: it failed. */
int backup_request_listen(const char *data_dir);
/* failure may be NULL. A client that does not read is given up after a second. */
void backup_request_answer(int fd, const struct err *failure, const json_t *gaps);

/* Has the node of a data directory make a round, and waits for it. It also fails if there are gaps, which are
 * added to that array (may be NULL). waiting may be NULL; it is called every second, and ends the wait with
 * its error. */
int backup_now(const char *data_dir, int (*waiting)(void *arg, struct err *err), void *arg, json_t *gaps,
               struct err *err);

#endif
