/*
 * Makes a SPDY client of exec or attach notice a broken connection.
 *
 * client-go takes an error stream that ends without a byte for success, also when the connection is lost. A
 * node that dies can send nothing more. So a space is sent on that stream as soon as it is open: JSON allows
 * it before the Status that v4.channel.k8s.io ends with, and alone it fails to parse. Pure.
 */
#ifndef KATENA_STREAM_EXIT_GUARD_H
#define KATENA_STREAM_EXIT_GUARD_H

#include "stream/spdy.h"

#define EXIT_GUARD_HEAD 12 /* of a SYN_REPLY, up to its stream id */

struct exit_guard {
    bool active;        /* false: bytes only pass */
    struct spdy client; /* reads the client's frames until error_stream is known */
    uint32_t error_stream;
    uint8_t head[EXIT_GUARD_HEAD]; /* of the runtime's frame that is passing, … */
    size_t passed;                 /* … and how many of its bytes have */
};

/* It does nothing for a subprotocol that has no Status. */
void exit_guard_init(struct exit_guard *guard, const char *subprotocol);
void exit_guard_free(struct exit_guard *guard);

/* Shows it what the client has sent. */
void exit_guard_from_client(struct exit_guard *guard, const void *bytes, size_t len);
/* Appends what the runtime has sent to out, with the space in its place. */
void exit_guard_to_client(struct exit_guard *guard, const void *bytes, size_t len, struct buf *out);

#endif
