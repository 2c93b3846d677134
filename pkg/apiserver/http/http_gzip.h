/*
 * Response compression, for slow or metered links (RFC 9110, 8.4.1.3): a response that is larger than one
 * block is compressed for clients that accept gzip, as those of Kubernetes do.
 */
#ifndef KATENA_HTTP_GZIP_H
#define KATENA_HTTP_GZIP_H

#include "base/buf.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* Whether an Accept-Encoding (may be NULL) names gzip. */
bool http_gzip_accepted(const char *accept_encoding);

/* Compresses a whole body in its place. */
void http_gzip_whole(struct buf *body);

/* A source of bytes, as libmicrohttpd reads one: the number of bytes given, or a negative number at the end.
 */
struct http_gzip_source {
    ssize_t (*read)(void *cls, uint64_t position, char *out, size_t max);
    void (*free)(void *cls);
    void *cls;
};

/* The compressed bytes of a source, which it owns: a source itself, with http_gzip_read and http_gzip_free.
 */
struct http_gzip;
struct http_gzip *http_gzip_new(const struct http_gzip_source *source);
ssize_t http_gzip_read(void *gzip, uint64_t position, char *out, size_t max);
void http_gzip_free(void *gzip);

#endif
