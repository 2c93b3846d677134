/*
 * Streams between a client (kubectl exec, attach, port-forward) and the container runtime's streaming
 * server: SPDY/3.1 is passed through (but see exit_guard.h); WebSocket (v5.channel.k8s.io, v4.channel.k8s.io,
 * …) is translated to SPDY, since runtimes speak no v5. Logs can come over a WebSocket, too.
 */
#ifndef KATENA_STREAM_STREAM_H
#define KATENA_STREAM_STREAM_H

#include "base/buf.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>

enum stream_protocol { STREAM_SPDY, STREAM_WEBSOCKET };

enum stream_use { STREAM_COMMAND /* exec, attach */, STREAM_PORTS, STREAM_LOG };

/* In place of a log's bytes: frames that somebody else makes, whenever log_fd can be read. */
struct stream_frames {
    bool (*put)(void *arg, struct buf *out); /* appends them; false: they were the last */
    void *arg;
    int64_t until_us; /* monotonic */
};

struct stream_request {
    enum stream_protocol protocol;
    enum stream_use use;
    const char *subprotocol;     /* as negotiated with the client, e.g. "v5.channel.k8s.io"; "": none */
    const char *url;             /* of the runtime's streaming server; not for logs */
    const char *stderr_url;      /* of an attachment to stderr alone, which url then is without; NULL: none */
    int log_fd;                  /* where a log comes from; not closed here */
    struct stream_frames frames; /* all zero: none */
    const int *ports;            /* to forward, for WebSocket clients that do not name them in SPDY */
    size_t port_count;
    /* What was asked for, as the runtime was asked; exec and attach only. */
    bool stdin_, stdout_, stderr_, tty;
    const atomic_bool *stop; /* once it is true, input does not outlast its client; may be NULL */
    int client_fd;           /* plain bytes after the client's 101; not closed here */
    const void *early;       /* bytes that came with the upgrade request */
    size_t early_len;
};

/* The best subprotocol of the comma-separated offer that is supported; NULL when there is none. A WebSocket
 * client may offer nothing: "". The result is static. */
const char *stream_negotiate(enum stream_protocol protocol, const char *offer, enum stream_use use);

/* The Sec-WebSocket-Accept for a key (RFC 6455, 4.2.2): 28 characters and a NUL. */
void stream_websocket_accept(char out[29], const char *key);

/* Serves one client until either side ends. Blocks; run it on a thread of its own. */
void stream_serve(const struct stream_request *request);

#endif
