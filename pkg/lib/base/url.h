/* Parts of URLs. Pure. */
#ifndef KATENA_BASE_URL_H
#define KATENA_BASE_URL_H

#include "base/buf.h"

/* Appends text as one segment of a path or one value of a query: all but letters, digits and -._~ as %XX. */
void url_put_encoded(struct buf *out, const char *text);
/* Appends a path and query as a user wrote them. Escapes stay; what a URL can't hold is escaped, and so is a
 * percent sign in the path that begins no escape. A fragment is left out. */
void url_put_target(struct buf *out, const char *text);
/* Where the path of "SCHEME://HOST…" or "//HOST…" begins. Any other text is a path itself. */
const char *url_after_host(const char *url);

#endif
