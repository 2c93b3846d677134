/*
 * An HTTP/2 client connection without TLS, on nghttp2, for one POST at a time.
 *
 * Threads: one at a time, except for h2_interrupt.
 */
#ifndef KATENA_CRI_H2_H
#define KATENA_CRI_H2_H

#include "base/err.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct h2;

/* address: the path of a Unix socket, or "ADDRESS:PORT". Does not wait for the other side. *out is the
 * caller's. */
int h2_open(struct h2 **out, const char *address, struct err *err);
void h2_close(struct h2 *h2);

/* Breaks the connection, from any thread. */
void h2_interrupt(struct h2 *h2);

/* Whether another request can follow: the last has ended, and the other side has not left since. */
bool h2_is_ready(struct h2 *h2);

/* All of it is borrowed until the answer has ended, or the connection is closed. */
struct h2_post {
    const char *path;
    const char *const *headers; /* names and values in turn, then NULL */
    const void *body;
    size_t len;
    void (*on_header)(void *arg, const char *name, const char *value); /* of the answer; trailers, too */
    void (*on_body)(void *arg, const void *data, size_t len);
    void *arg;
};

void h2_begin(struct h2 *h2, const struct h2_post *post);

/* Sends what it can, waits for the socket until then at most (monotonic), and hands on what has come.
 * ERR_UNAVAILABLE: the connection is lost, or the other side has dropped the request. */
int h2_advance(struct h2 *h2, int64_t until_us, struct err *err);
bool h2_has_ended(const struct h2 *h2); /* the answer */

#endif
