/* Reads snippets of nginx' configuration language, which annotations may contain. Pure. */
#ifndef KATENA_INGRESS_FILTER_SNIPPET_H
#define KATENA_INGRESS_FILTER_SNIPPET_H

#include "ingress/filter/filter.h"

/* Appends a filter for each statement that sets or removes a header. False: there are others, too. */
bool ingress_snippet_read(json_t *filters, const char *snippet);

/* Whether it only sets headers, sizes and timeouts. Any other statement might turn clients away. */
bool ingress_snippet_is_harmless(const char *snippet);

/* Whether it sets a request header that forward authentication does not send anyway. */
bool ingress_snippet_sets_other_headers(const char *snippet);

#endif
