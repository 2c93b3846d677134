/*
 * API Priority and Fairness in the HTTP layer: a fully received request gets a seat (fairness/seats.h) before
 * it executes. It keeps the seat while an HTTP thread computes it and while its block is produced. Its other
 * waits (a webhook, the worker pool, events) have their own limits, and must not block other requests.
 *
 * Everything runs on the connection's thread.
 */
#ifndef KATENA_HTTP_HTTP_FAIRNESS_H
#define KATENA_HTTP_HTTP_FAIRNESS_H

#include "http/http_internal.h"

struct http_fairness *http_fairness_new(void);
void http_fairness_free(struct http_fairness *fairness);
void http_fairness_metrics(struct api_http *http, struct buf *out);

/* True: the request goes on, be it with 429 in request->err. False: its connection is suspended; ask again
 * when it is resumed. */
bool http_turn_take(struct http_request *request);
/* Gives its seat up, if it has one. */
void http_turn_leave(struct http_request *request);
/* Tells the client by which schema and level it was served. */
void http_turn_tell(const struct http_request *request, struct MHD_Response *response);
void http_turn_free(struct http_request *request);

#endif
