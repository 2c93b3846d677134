/*
 * Replay of writes that lock an object or that its key holders have signed. They are never merged by field:
 * the protected fields apply as they were signed, with the free fields of the current object, or not at all.
 * For the thread of replayer.c.
 */
#ifndef KATENA_MERGE_REPLAYER_LOCK_H
#define KATENA_MERGE_REPLAYER_LOCK_H

#include "merge/replayer_internal.h"

/* Appends the part's authorization as the request parameter "lock". False: it has none. */
bool orphan_lock_parameter(struct buf *out, const struct orphan_part *part);

/* Decides about a part that has an authorization. current is NULL if the object is gone, and state is not
 * read then. Returns why the write is lost, a constant; NULL: *out has the decision. */
const char *orphan_lock_decide(struct api_server *server, struct replay_decision *out,
                               const struct orphan_part *part, const json_t *current,
                               const struct state_object *state);

#endif
