/*
 * URL path normalization, for comparing paths. Pure. haproxy_routing.c has haproxy do the same for a request.
 *
 * The normal form unifies what RFC 3986 treats as equal: the path is decoded, stripped of "." and empty
 * segments, and encoded again, except for letters, digits, "/" and "-._~". An encoded slash is not a
 * separator; it is written like a backslash.
 *
 * The folded form also unifies what some servers treat as equal: encoded slashes and backslashes separate
 * segments, and parameters (";a=b") and case are ignored.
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
