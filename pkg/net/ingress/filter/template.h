/*
 * Templates and patterns of filters. A template is an array of strings, and of numbers that stand for parts
 * of the request. Pure. Results are the caller's, and NULL with ERR_INVALID if the text cannot be used.
 */
#ifndef KATENA_INGRESS_FILTER_TEMPLATE_H
#define KATENA_INGRESS_FILTER_TEMPLATE_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>

/* A pattern is matched only against so many bytes, and its replacement is at most seven times as long. */
#define INGRESS_SUBJECT_MAX 8192

enum ingress_variable {
    VARIABLE_SCHEME,
    VARIABLE_HOST,      /* in lower case, without a port */
    VARIABLE_AUTHORITY, /* the Host header */
    VARIABLE_HOSTNAME,  /* the same without a port */
    VARIABLE_PATH,
    VARIABLE_URI, /* path and query */
    VARIABLE_ESCAPED_URI,
    VARIABLE_CLIENT,
    VARIABLE_METHOD,
    VARIABLES,
};

/* The text as it is. */
json_t *ingress_template_literal(const char *text);

/* Of a text with nginx' variables, such as $host. */
json_t *ingress_template_nginx(const char *text, struct err *err);

/* The members scheme, host, port and target of a filter, for an absolute URL. With `variables`, host and
 * target may have those of nginx. */
json_t *ingress_template_url(const char *url, bool variables, struct err *err);

/* A pattern for haproxy: a user's regular expression (regex.h) between two texts in PCRE2's syntax. It is
 * compiled with the library that haproxy uses, and gives up after a fixed number of steps. */
json_t *ingress_pattern(const char *before, const char *expression, const char *after, struct err *err);

/* The members pattern and replacement of a filter. The replacement may refer to groups as $1, ${1} or
 * ${name}. Characters that a URL cannot have are percent-encoded, and so are those in `encode`. */
json_t *ingress_substitution(const char *before, const char *expression, const char *after,
                             const char *replacement, const char *encode, struct err *err);

#endif
