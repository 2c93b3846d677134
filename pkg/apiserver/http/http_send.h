/*
 * Write coalescing for the TLS records of a connection.
 *
 * libmicrohttpd sends the headers and the body of a response as two TLS records with a system call each, and
 * a waiting client wakes up for both. A sender that knows that a body follows at once holds back the record
 * with the headers, and both are sent together. Any later send includes the held bytes.
 *
 * A sender belongs to its connection, and is used by the thread that currently has the connection.
 */
#ifndef KATENA_HTTP_SEND_H
#define KATENA_HTTP_SEND_H

#include <gnutls/gnutls.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define HTTP_SEND_HELD_MAX 512 /* a longer head is not held */

struct http_sender {
    int fd;
    bool received; /* anything */
    bool hold_next;
    bool more; /* follows at once, so the kernel may wait for a whole segment */
    size_t held;
    uint8_t bytes[HTTP_SEND_HELD_MAX];
};

/* From here on the session, which is on the socket fd, sends through the sender; and who speaks no TLS on it
 * is told so. */
void http_send_start(struct http_sender *sender, gnutls_session_t session, int fd);

/* The next record is a head whose body follows at once. */
void http_send_hold(struct http_sender *sender);

/* What the session calls: as sendmsg, with errno. For tests. */
ssize_t http_send_push(gnutls_transport_ptr_t sender, const giovec_t *parts, int count);

#endif
