/*
 * The binaries that automatic upgrades have fetched, in <data-dir>/programs/DIGEST/katena. The installed
 * binary is never changed: each start goes through it, and it decides which one runs. So a rollback does not
 * depend on a binary that fails.
 *
 * Binaries of different versions share state.json there:
 *
 *   installed   size and time of the installed binary; if it has been replaced, the new one runs itself
 *   current     {"digest", "signed"}: the binary that has passed its trial
 *   trial       the same, with "order" (its uid), "us" (how long it must run), "seconds" (its timeout),
 *               "peers" that were live before, and "begun" once it was started
 *   failed      {"order", "why"}
 *
 * One thread at a time.
 */
#ifndef KATENA_AUTOUPGRADE_BINARIES_H
#define KATENA_AUTOUPGRADE_BINARIES_H

#include "base/buf.h"
#include "base/err.h"

#include <jansson.h>

json_t *binaries_state(const char *data_dir); /* the caller's; never NULL */

/* The next start tries this program. Durable, as all changes here. */
int binaries_offer(const char *data_dir, const struct buf *program, json_t *trial, struct err *err);
/* Takes back an offer that was not begun. */
void binaries_withdraw(const char *data_dir, const char *why);

/* For the installed program: the path of the one that is to run, the caller's; NULL: it does itself. With
 * `starts`, a trial begins, and SIGALRM ends the process unless it is passed in time; or one that was begun
 * has failed. */
char *binaries_choose(const char *data_dir, bool starts);

bool binaries_on_trial(const json_t *state);
int binaries_pass(const char *data_dir, struct err *err);

#endif
