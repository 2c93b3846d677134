/*
 * A binding was made for the role that its branch had. If the merge has dropped that version of the role, or
 * the binding's reference to it, replay would give its subjects rights that nobody has given them.
 *
 * For the thread of replayer.c. It reads the open draft, and writes nothing. Arguments are borrowed.
 */
#ifndef KATENA_MERGE_REPLAYER_GRANT_H
#define KATENA_MERGE_REPLAYER_GRANT_H

#include "merge/replayer_branch.h"

/* The role that a part's binding names; *out borrows from the part. False: it writes no binding. */
bool orphan_granted_role(struct resource_key *out, const struct orphan_part *part);

/* Why the part must be dropped (static); NULL: it grants no more than on its branch. branch may be NULL. */
const char *orphan_grants_more(struct api_server *server, struct branch *branch,
                               const struct orphan_part *part);

#endif
