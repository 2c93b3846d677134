/*
 * The forms in which paths are compared. Pure. haproxy_routing.c has haproxy compute them for a request.
 *
 * The normal form is what RFC 3986 makes equal: decoded, without "." and empty segments, and encoded again,
 * all but letters, digits, "/" and "-._~". An encoded slash is no separator; it is written like a backslash.
 *
 * The folded form is what some servers make equal besides: encoded slashes and backslashes separate segments,
 * and neither parameters (";a=b") nor the case count.
 */
#ifndef KATENA_INGRESS_PATH_H
#define KATENA_INGRESS_PATH_H

#include "base/buf.h"

/* Appends the normal form of a path of len bytes. */
void ingress_path_put_normal(struct buf *out, const char *path, size_t len);

/* The folded form of a route (plan.h), or of its part behind the scheme. The caller frees it. */
char *ingress_path_folded(const char *route);

/* How many bytes at the beginning of a path are literal if it is read as a regular expression or a glob. */
size_t ingress_path_literal(const char *path);

#endif
