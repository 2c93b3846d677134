/*
 * Multiplexes one connection, for both ends alike: ordered JSON messages, packets that may be dropped, and
 * streams with flow control. Each end of a stream is a socket.
 *
 * Threads: one calls mux_run. The other functions may be called by any, and do not block. Arguments are
 * borrowed, also those of callbacks.
 */
#ifndef KATENA_MUX_MUX_H
#define KATENA_MUX_MUX_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* For the sockets that carry the connection: what they buffer of a download delays all else. */
#define MUX_SEND_BUFFER 16384

struct mux;

struct mux_tuning {
    int64_t interval_us; /* a keepalive is sent after so long without any frame */
    int64_t timeout_us;  /* so much silence ends the connection */
    bool compress;       /* messages and requests, each by itself */
};

struct mux_options {
    int fd;     /* becomes the mux's */
    bool dials; /* true at one end. The other limits the memory that messages and requests take */
    struct mux_tuning tuning;
    unsigned streams_max; /* that the other end may have open; further ones are closed at once */
    void *arg;
    /* On the thread of mux_run. */
    void (*message)(void *arg, const json_t *message);
    void (*packet)(void *arg, const void *bytes, size_t len);
    /* Before each wait; may be NULL. Returns the latest monotonic time for the next call. */
    int64_t (*tick)(void *arg);
    /* On a new thread for each stream that the other end opens. The stream ends when it returns. */
    void (*serve)(void *arg, const json_t *request, int fd);
};

struct mux *mux_new(const struct mux_options *options);
/* Before mux_run: gives it a descriptor of the TCP connection that carries fd, or -1. Data that arrives there
 * and cannot be read yet then defers the timeout (transport.h). The descriptor becomes the mux's. */
void mux_set_transport(struct mux *mux, int tcp_fd);
/* Works until the connection ends, and breaks off all streams. Sets err to the reason: ERR_TIMEOUT for
 * silence. */
void mux_run(struct mux *mux, struct err *err);
/* Makes mux_run return. */
void mux_close(struct mux *mux);
/* After mux_run. Both wait for the calls of serve. */
void mux_await_streams(struct mux *mux);
void mux_free(struct mux *mux);

/* Only from the message callback, so that earlier silence does not count against a shorter timeout. */
void mux_tune(struct mux *mux, const struct mux_tuning *tuning);

/* Causes a call of tick. */
void mux_wake(struct mux *mux);
/* Whether so much is waiting to be sent that messages should be held back. */
bool mux_is_congested(struct mux *mux);

/* The connection ends if 32 MiB are waiting to be sent. */
void mux_send(struct mux *mux, const json_t *message);
/* The same without compression, whose result would reveal something of the content by its length. */
void mux_send_secret(struct mux *mux, const json_t *message);
void mux_send_packet(struct mux *mux, const void *bytes, size_t len);

/* Opens a stream, and returns a blocking socket that the caller closes; -1: the connection has ended. Unless
 * it is duplex, it is only for reading, which fails with ECONNRESET if the stream is broken off. */
int mux_open(struct mux *mux, const json_t *request, bool duplex);

#endif
