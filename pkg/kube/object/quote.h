/* Quotes strings as Go's %q does, so that error messages match those of Kubernetes. Pure. */
#ifndef KATENA_OBJECT_QUOTE_H
#define KATENA_OBJECT_QUOTE_H

#include "base/buf.h"

/* Appends text in double quotes. */
void quote_append(struct buf *out, const char *text);
void quote_append_n(struct buf *out, const char *text, size_t len); /* it may have U+0000 */

/* The quoted text; the caller frees it. */
char *quote_text(const char *text);

#endif
