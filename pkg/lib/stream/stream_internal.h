/* Shared by the files of the streams. */
#ifndef KATENA_STREAM_INTERNAL_H
#define KATENA_STREAM_INTERNAL_H

#include "base/buf.h"
#include "base/err.h"
#include "stream/stream.h"
#include "stream/websocket.h"

#include <stdbool.h>

/* Connects to one of the stream's URLs at the runtime and upgrades to SPDY; *rest gets what came behind its
 * answer. Returns the socket, or a negative code. */
int stream__connect(const struct stream_request *stream, const char *url, const char *subprotocol,
                    struct buf *rest, struct err *err);

/* The same for an attachment whose stderr comes by stderr_url (attach.c). The socket is the caller's to
 * close; after that, *out, which is NULL on failure, is to be given to stream__detach. */
struct stream__attachment;
int stream__attach(struct stream__attachment **out, const struct stream_request *request,
                   const char *subprotocol, struct err *err);
void stream__detach(struct stream__attachment *attachment);

#define STREAM_CHUNK 65536
/* While so much waits for one side, the other is not read. */
#define STREAM_BACKLOG (256 * 1024)

/* One side of a relay: a socket, what waits to be sent to it, and what it sent last. */
struct stream__end {
    int fd;
    struct buf out;
    bool wanted; /* there is room for what it sends */
    char *in;    /* STREAM_CHUNK bytes, of which the last step has filled got */
    size_t got;
    bool eof;  /* it sends no more, and all of it was read */
    bool gone; /* it has hung up; there may be more to read */
    bool deaf; /* it takes no more; what it sent last, such as how a command ended, may still wait */
    bool has_output_buffer;  /* it is a runtime's socket with the large receive buffer */
    bool is_paused;          /* such a socket is not read, and its low-water mark is raised */
    const atomic_bool *stop; /* of a client: as in its request */
};

/* The socket stays the caller's. */
void stream__end_init(struct stream__end *end, int fd);
void stream__end_free(struct stream__end *end);

#define STREAM_ENDS_MAX 3

/* Waits until one side can go on, sends what waits, and reads from each side that is wanted. False when
 * the first side, the client's, has hung up and nothing moves any more. */
bool stream__step(struct stream__end *ends, size_t count);

/* Sends the client what is left for it, however long it takes to read that. reader: NULL without WebSocket.
 */
void stream__linger(struct stream__end *client, struct websocket_reader *reader);

/* Sends the runtime what a client that has left had sent, as long as it takes some and *stop is false. */
void stream__deliver(struct stream__end *runtime, const atomic_bool *stop);

/* Bytes unchanged in both directions, but for exit_guard.h. */
void stream__relay(const struct stream_request *request, int upstream_fd, const struct buf *rest);

/* SPDY bytes carried in the binary messages of a WebSocket. Here and below, the client's frames are read with
 * the caller's reader, who goes on with it. */
void stream__tunnel(const struct stream_request *request, struct websocket_reader *reader, int upstream_fd,
                    const struct buf *rest);

/* Channels of a WebSocket joined with streams of SPDY. */
void stream__translate(const struct stream_request *request, struct websocket_reader *reader, int upstream_fd,
                       const struct buf *rest);

/* A log in the messages of a WebSocket, until it ends. */
void stream__send_log(const struct stream_request *request, struct websocket_reader *reader);

#endif
