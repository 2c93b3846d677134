/*
 * What the dashboard's graphs show: resource usage, and the changes to mark on their time axis. Both may wait
 * for other nodes. The caller owns the results, which are NULL on error.
 */
#ifndef KATENA_DASHBOARD_VIEW_GRAPHS_H
#define KATENA_DASHBOARD_VIEW_GRAPHS_H

#include "usage/usage.h"

/* {start, step, points, sources, series}, as in usage/series.h. */
json_t *view_usage(struct api_server *server, const struct api_user *user, struct usage_query query,
                   struct err *err);

struct marks_query {
    int64_t since_us;
    const char *namespace; /* NULL: all, and the objects outside of namespaces */
    const char *objects;   /* such as "deployments/web,configmaps/settings"; NULL: all */
};

/* {items, incomplete}: the newest changes by people, deployers and autoscalers that the user may read.
 * incomplete says why older ones may be missing. */
json_t *view_marks(struct api_server *server, const struct api_user *user, const struct marks_query *query);

#endif
