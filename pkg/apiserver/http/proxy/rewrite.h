/* A server behind a proxy names its pages from its own root. Here they get the proxy's path in front. Pure.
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
