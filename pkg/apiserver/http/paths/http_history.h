/*
 * GET /katena/v1/history/NAME (docs/concepts/history.md):
 *
 *   object, diff   history/query.h. Every user may ask; RBAC on the objects decides what the answer has
 *   clock, peer    for `katena chain`, which reads the store in a process of its own (history/blocks.h)
 */
#ifndef KATENA_HTTP_HISTORY_H
#define KATENA_HTTP_HISTORY_H

#include "http/http_internal.h"

/* Whether the request needs no permission for its path. */
bool http_history_authorizes(const struct http_request *request);
enum MHD_Result http_history_run(struct http_request *request);

#endif
