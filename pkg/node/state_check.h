/*
 * An integrity check of the state on disk: LMDB has no checksums, and a node that lacks some objects would
 * harm the whole cluster. So each start verifies the state (katena chain verify --state), in a separate
 * process while the node runs.
 */
#ifndef KATENA_NODE_STATE_CHECK_H
#define KATENA_NODE_STATE_CHECK_H

#include "base/err.h"

#include <stdbool.h>
#include <stdint.h>

struct state_check;

/* Begins. damaged is called at most once, on a thread of the check's own; it returns whether that is for the
 * waiting to know. */
int state_check_start(struct state_check **out, const char *data_dir,
                      bool (*damaged)(void *arg, const char *why), void *arg, struct err *err);

/* Waits for the result, so long at most; true when the state is damaged and `damaged` returned true. */
bool state_check_wait(struct state_check *check, int64_t timeout_us);

/* Ends it, done or not; takes NULL. */
void state_check_stop(struct state_check *check);

#endif
