/*
 * Per-tenant limits on the node's pools (enum http_pool, context/tenant.h), so that no tenant can lock the
 * others out. base/fair_share.h has the rule. Administrators are exempt from it, and a sixteenth of each pool
 * is reserved for them.
 *
 * A connection is charged to the tenant who last authenticated on it. What a request holds is charged to the
 * user that it acts as, so a request that another node forwards is charged to its original sender.
 */
#ifndef KATENA_HTTP_SHARE_H
#define KATENA_HTTP_SHARE_H

#include "http/http_internal.h"

/* Counts the request's connection for its authenticated user; on the connection's thread. ERR_TOO_MANY in
 * request->err: the tenant has its share, and the connection is closed after the answer. */
int http_share_take(struct http_request *request);
/* The connection counts for nobody any more. http->lock is held. */
void http_share_release(struct api_http *http, struct http_connection *connection);

/* Sets how much of a pool the request holds; on the thread that works on it. ERR_TOO_MANY in request->err: it
 * holds what it held before. Holding less cannot fail. */
int http_share_hold(struct http_request *request, enum http_pool pool, size_t amount);
/* For a request that needs descriptors and threads beside its connection: it counts as four connections. */
int http_share_hold_stream(struct http_request *request);
/* Returns all that the request holds, when it has ended. */
void http_share_end(struct http_request *request);

#endif
