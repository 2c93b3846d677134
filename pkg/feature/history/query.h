/* The answers to `katena get --at` and `katena diff --since`, as far as a user may see them (history.h). */
#ifndef KATENA_HISTORY_QUERY_H
#define KATENA_HISTORY_QUERY_H

#include "history/history.h"

struct history_query {
    const struct api_user *user;
    int64_t time_us;
    /* As the user typed them; "": any. The namespace is ignored for a cluster-scoped resource. */
    const char *resource, *namespace, *name;
    bool all;     /* also statuses, Events, and what only controllers changed */
    bool summary; /* without the objects */
};

/* Appends one object as it was at that time. */
int history_query_object(struct history *history, const struct history_query *query, struct buf *out,
                         struct err *err);

/* Appends {"items": [...]}: each object that differs from what it was at that time, by namespace, resource
 * and name. docs/concepts/history.md describes the members. ERR_TOO_LARGE: there are too many. */
int history_query_diff(struct history *history, const struct history_query *query, struct buf *out,
                       struct err *err);

#endif
