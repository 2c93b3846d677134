/*
 * A parser for the subset of TOML in containerd's hosts.toml: tables, dotted keys, strings, booleans, arrays
 * and inline tables. Numbers and dates become 0, and escapes in strings other than \" and \\ stay as they are
 * written: it only serves to validate a file that containerd reads. Pure.
 */
#ifndef KATENA_CRI_TOML_H
#define KATENA_CRI_TOML_H

#include "base/buf.h"
#include "base/err.h"

#include <jansson.h>

/* An object, the caller's. NULL: ERR_INVALID, with the line and none of its text, which may be a password. */
json_t *toml_parse(const char *text, struct err *err);

/* Appends any text as a string, with its quotes. */
void toml_put_string(struct buf *out, const char *text);

#endif
