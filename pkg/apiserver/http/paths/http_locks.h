/*
 * GET /katena/v1/locks: the locked objects, optionally by namespace and uid. Every user may ask, and sees
 * those that they may list; with a uid, also one that they may get.
 */
#ifndef KATENA_HTTP_LOCKS_H
#define KATENA_HTTP_LOCKS_H

#include "http/http_internal.h"

enum MHD_Result http_locks_run(struct http_request *request);

#endif
