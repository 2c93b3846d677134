/*
 * Holds a request back, before it is authenticated, until this server has every write that was acknowledged
 * before the request began (ledger/read_barrier.h). On the connection's thread.
 *
 * Each http_barrier_pass function returns true if the request goes on. False: its connection is suspended;
 * ask again when it is resumed.
 */
#ifndef KATENA_HTTP_HTTP_BARRIER_H
#define KATENA_HTTP_HTTP_BARRIER_H

#include "http/http_internal.h"

bool http_barrier_pass(struct http_request *request);

/* Whether the request watches objects that this server stores. */
bool http_is_own_watch(const struct http_request *request);

/* Once the resource is known: refuses what a server that is left behind (ledger/readiness.h) cannot serve. */
int http_barrier_check_server(struct http_request *request);

/* Once the user and the resource are known, or the request has failed. If the first barrier has not reached a
 * quorum, the request waits for one until this server is cut off (context/consistency.h). A program
 * (context/programs.h) then still needs the majority. Without what it needs, request->err is set. */
bool http_barrier_pass_quorum(struct http_request *request);

/* Before a response that no acknowledged transaction stands behind, such as a read or a refusal: until a
 * later request through any server sees what it reveals. It may set request->unconfirmed, and request->err
 * then replaces the response. */
bool http_barrier_pass_response(struct http_request *request);

/* For a response with that status which comes from the state of a server that is cut off. The caller frees
 * it; NULL: there is none, or the response has it already. */
char *http_barrier_warning(struct http_request *request, int status);

#endif
