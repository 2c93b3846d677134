/*
 * Verifies the store on disk, in a separate process while the node runs, since damage can crash its reader:
 * the state at each start, and all of it periodically (docs/internals/datastore.md#corruption).
 */
#ifndef KATENA_NODE_STATE_CHECK_H
#define KATENA_NODE_STATE_CHECK_H

#include "base/err.h"

#include <stdbool.h>
#include <stdint.h>

#define STATE_SCRUB_COMMAND "scrub"              /* of katena, with a data directory */
#define STATE_CHECK_CRASHES "reading it crashes" /* in the message, if so */

/* Each includes those before it. */
enum state_check_kind { STATE_CHECK_OBJECTS, STATE_CHECK_TABLES, STATE_CHECK_SCRUB };

/* Called on a thread of the check's own. why has the code ERR_CORRUPT, or ERR_GONE if only the block log is
 * damaged. Returns whether that is for state_check_wait to know. */
typedef bool state_damaged_fn(void *arg, const struct err *why);

struct state_check;

/* Begins. damaged is called at most once. */
int state_check_start(struct state_check **out, const char *data_dir, enum state_check_kind kind,
                      state_damaged_fn *damaged, void *arg, struct err *err);

/* Waits for the result, so long at most; true when the state is damaged and `damaged` returned true. */
bool state_check_wait(struct state_check *check, int64_t timeout_us);
bool state_check_is_done(struct state_check *check);

/* Ends it, done or not; takes NULL. */
void state_check_stop(struct state_check *check);

/* Waits for a whole check. Returns whether it has found damage, and why says which. */
bool state_check_finds_damage(const char *data_dir, enum state_check_kind kind, struct err *why);

/* Starts a scrub an hour after the start, and then every six hours. data_dir outlives it. */
struct scrubber;
struct scrubber *scrubber_start(const char *data_dir, state_damaged_fn *damaged, void *arg);
/* Something suggests damage: it scrubs now, but at most once in ten minutes. Any thread; does not block. */
void scrubber_hurry(struct scrubber *scrubber);
/* It can still be hurried afterwards, in vain. Both take NULL. */
void scrubber_stop(struct scrubber *scrubber);
void scrubber_free(struct scrubber *scrubber);

#endif
