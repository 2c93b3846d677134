/*
 * A minimal gRPC server on nghttp2: unary methods on a Unix socket. A connection serves one call, and the
 * client is notified of that; gRPC reconnects for the next.
 *
 * Threads: any.
 */
#ifndef KATENA_CRI_GRPC_SERVER_H
#define KATENA_CRI_GRPC_SERVER_H

#include "base/buf.h"
#include "base/err.h"

#include <stdbool.h>
#include <stddef.h>

/* Whether somebody listens at a path. */
bool grpc_server_is_at(const char *path);

/* *fd does not block, and is the caller's. */
int grpc_server_listen(int *fd, const char *path, struct err *err);

struct grpc_served {
    void *arg;
    const void *request;
    size_t len;
    struct buf *answer; /* to append the message to */
    struct err *err;    /* the client is told its message */
};

struct grpc_server_method {
    const char *path; /* "/package.Service/Method"; NULL ends a list */
    int (*fn)(const struct grpc_served *call);
};

struct grpc_server {
    const struct grpc_server_method *methods;
    void *arg;
    int cancel_fd; /* serving ends when it can be read; -1: none */
};

/* Serves a connection, which stays the caller's, for some seconds at most. */
void grpc_server_serve(const struct grpc_server *server, int fd);

#endif
