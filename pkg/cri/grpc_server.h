/*
 * The least of a gRPC server, by nghttp2: one method with an empty answer, on a Unix socket. A connection is
 * good for one call, and its client is told so; gRPC connects anew for the next.
 *
 * Threads: any.
 */
#ifndef KATENA_CRI_GRPC_SERVER_H
#define KATENA_CRI_GRPC_SERVER_H

#include "base/err.h"

#include <stdbool.h>
#include <stddef.h>

/* Whether somebody listens at a path. */
bool grpc_server_is_at(const char *path);

/* *fd does not block, and is the caller's. */
int grpc_server_listen(int *fd, const char *path, struct err *err);

struct grpc_server {
    const char *method; /* "/package.Service/Method" */
    /* The client is told the message of an error. */
    int (*fn)(void *arg, const void *request, size_t len, struct err *err);
    void *arg;
    int cancel_fd; /* serving ends when it can be read; -1: none */
};

/* Serves a connection, which stays the caller's, for some seconds at most. */
void grpc_server_serve(const struct grpc_server *server, int fd);

#endif
