/*
 * The minority side of a partition: under the partition policy Strict, its API server refuses the decisions
 * of components (docs/internals/requests.md, "In a partition"). They postpone such work until the function
 * given to client_on_members is called. Any thread.
 */
#ifndef KATENA_HELPERS_MINORITY_H
#define KATENA_HELPERS_MINORITY_H

#include "client/partition.h"

#define MINORITY_REFUSAL "the partition policy Strict accepts writes only on the majority"

static inline bool minority_refuses(const struct partition_view *view)
{
    return view->policy == PARTITION_STRICT && !view->majority;
}

/* namespace NULL: of objects that have none. */
bool minority_is_read_only(struct client *client, const char *namespace);
bool minority_has_refused(const struct err *err);

#endif
