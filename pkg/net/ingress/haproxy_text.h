/*
 * Writes users' text into haproxy's configuration. Pure. Each function appends a space and one word, in which
 * every character that the parser would interpret is escaped. Nothing else may write such text.
 */
#ifndef KATENA_INGRESS_HAPROXY_TEXT_H
#define KATENA_INGRESS_HAPROXY_TEXT_H

#include "base/buf.h"

#include <jansson.h>

/* The text must not be empty. */
void haproxy_put_word(struct buf *out, const char *text);

/* For arguments that are format strings: a text, or a template (filter/template.h). The variables of a
 * template read txn.proto, txn.host, txn.authority and txn.client. */
void haproxy_put_literal(struct buf *out, const char *text);
void haproxy_put_template(struct buf *out, const json_t *template);

/* An expression: a variable, in which the first match of a pattern is replaced by `prefix` and a replacement.
 * Both come from filter/template.h; the replacement may be NULL. */
void haproxy_put_substitution(struct buf *out, const char *variable, const char *pattern, const char *prefix,
                              const json_t *replacement);

/* The strings of an array with commas between them, or "-" if there are none. */
void haproxy_put_list(struct buf *out, const json_t *strings);

#endif
