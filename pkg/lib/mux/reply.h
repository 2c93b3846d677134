/* The reply with which a stream of mux.h begins: a JSON result or an error. Any thread; the calls block. */
#ifndef KATENA_MUX_REPLY_H
#define KATENA_MUX_REPLY_H

#include "base/err.h"

#include <jansson.h>
#include <stdint.h>

/* Sends err if rc is not 0, else the result, which may be NULL. */
void mux_reply(int fd, int rc, const json_t *result, const struct err *err);

/* Returns the other side's error, or ERR_IO if the stream ends or is silent for timeout_s. *result is the
 * caller's, and NULL if there is none. With result NULL, timeout_s limits the whole reply. */
int mux_read_reply(int fd, int timeout_s, json_t **result, struct err *err);

/* Copies from a descriptor to a stream until either ends. */
void mux_copy(int stream, int from);
/* The same in both directions, with a socket. */
void mux_join(int stream, int socket);

#endif
