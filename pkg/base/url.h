/* Parts of URLs. Pure. */
#ifndef KATENA_BASE_URL_H
#define KATENA_BASE_URL_H

#include "base/buf.h"

/* Appends text as one segment of a path or one value of a query: all but letters, digits and -._~ as %XX. */
void url_put_encoded(struct buf *out, const char *text);

#endif
