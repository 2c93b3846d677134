/*
 * URL rewriting: a proxied server names its web pages from its own root, so the proxy's path is prepended.
 * Pure.
 */
#ifndef KATENA_HTTP_REWRITE_H
#define KATENA_HTTP_REWRITE_H

#include "base/buf.h"

struct rewrite {
    const char *prefix;   /* "/api/v1/namespaces/NS/pods/NAME/proxy" */
    const char *hosts[2]; /* by which the server may name itself: its address, and the API's */
};

/* Both append. What is relative, or leads elsewhere, stays as it is. */
void rewrite_url(struct buf *out, const struct rewrite *rewrite, const char *url);
void rewrite_html(struct buf *out, const struct rewrite *rewrite, const struct buf *page);

#endif
