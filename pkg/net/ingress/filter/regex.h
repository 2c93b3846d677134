/*
 * Users' regular expressions have Go's syntax (RE2), as with Traefik, and haproxy runs them with PCRE2. That
 * has many more constructs, and with some of them a match can end before it begins, which crashes haproxy. So
 * an expression is parsed, and written anew from the parts that Go has. Pure.
 */
#ifndef KATENA_INGRESS_FILTER_REGEX_H
#define KATENA_INGRESS_FILTER_REGEX_H

#include "base/buf.h"

/* Appends the expression in PCRE2's syntax, as printable ASCII without spaces and apostrophes. Its groups are
 * balanced. Returns NULL, or the place in the expression from which it is not Go's syntax in ASCII. */
const char *ingress_regex_translate(struct buf *out, const char *expression);

#endif
