/*
 * An asynchronous client of the metrics APIs. A request takes a second, or as long as an adapter needs, so it
 * runs on its own thread, which exists only meanwhile. No controller's worker blocks, and callers that
 * request the same path at about the same time share one response. Any thread.
 */
#ifndef KATENA_CONTROLLER_METRICS_CLIENT_H
#define KATENA_CONTROLLER_METRICS_CLIENT_H

#include "base/err.h"

#include <jansson.h>
#include <stdint.h>

struct metrics_source {
    /* What a GET of this path and query of the API answers, the caller's. May wait, for a bounded time. NULL:
     * there are no metrics. */
    int (*get)(void *arg, const char *path, json_t **out, struct err *err);
    void *arg;
};

struct metrics_client;

struct metrics_client *metrics_client_new(const struct metrics_source *source,
                                          void (*ready)(void *arg, const char *key), void *arg);
/* Waits for those under way. */
void metrics_client_free(struct metrics_client *readings);

/* A reading that came at since_us (monotonic) or later: the answer, or a text that says why there is none.
 * The reference is the caller's, the value is shared. NULL: it is being taken, and ready will be called with
 * key. */
json_t *metrics_client_get(struct metrics_client *readings, const char *path, int64_t since_us,
                           const char *key);
/* Drops those that came before a time. */
void metrics_client_forget(struct metrics_client *readings, int64_t before_us);

#endif
