/*
 * Holds a request back, before it is authenticated, until this server has every write that was acknowledged
 * before the request began (ledger/read_barrier.h). On the connection's thread.
 */
#ifndef KATENA_HTTP_HTTP_BARRIER_H
#define KATENA_HTTP_HTTP_BARRIER_H

#include "http/http_internal.h"

/* True: the request goes on. False: its connection is suspended; ask again when it is resumed. */
bool http_barrier_pass(struct http_request *request);

/* The same before a response that no acknowledged transaction stands behind, such as a read or a refusal:
 * until a later request through any server sees what it reveals. */
bool http_barrier_pass_response(struct http_request *request);

#endif
