/*
 * Measures the items of a long protobuf list, whose total length precedes the first item. They are encoded
 * and buffered until the last one is done, in memory that all such lists share. Items that do not fit are
 * only measured.
 *
 * Nothing is sent meanwhile, so a second thread of the pool helps if the user has one to spare. Otherwise it
 * belongs to one thread at a time.
 */
#ifndef KATENA_HTTP_MEASURE_H
#define KATENA_HTTP_MEASURE_H

#include "http/http_internal.h"

struct http_measure;

/* All is borrowed until http_measure_rest returns. */
struct http_measure_source {
    struct api_http *http;
    const char *user;
    const struct represent *represent;
    struct api_list *list;
    /* Of the list; by one thread at a time, and not again after false. */
    bool (*next)(void *arg, struct buf *item);
    void *arg;
};

/* Takes all items that are left, on a thread of the pool. *len: of all. *marked: those behind the list's mark
 * are not kept. */
struct http_measure *http_measure_rest(const struct http_measure_source *source, size_t *len, bool *marked);
/* The next bytes of what is kept; 0 at its end. */
size_t http_measure_read(struct http_measure *measure, char *out, size_t max);
bool http_measure_has_more(struct http_measure *measure);
void http_measure_free(struct http_measure *measure); /* takes NULL */

#endif
