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

/* Once the user and the resource are known: a program (context/programs.h) needs the majority's confirmation,
 * where others do with this server's state. Without it, request->err is set. */
bool http_barrier_pass_program(struct http_request *request);

/* Before a response that no acknowledged transaction stands behind, such as a read or a refusal: until a
 * later request through any server sees what it reveals. For a program it may set request->err, which then
 * replaces the response. */
bool http_barrier_pass_response(struct http_request *request);

#endif
