/* The difference between two texts, in the unified format of diff -u. Pure. */
#ifndef KATENA_BASE_LINE_DIFF_H
#define KATENA_BASE_LINE_DIFF_H

#include "base/buf.h"

/* Appends the hunks, with three lines of context and without file headers. Both texts consist of whole lines.
 * The result is minimal up to 1,024 added and removed lines. Beyond that, all lines from the first to the
 * last difference are replaced. */
void line_diff(struct buf *out, const char *before, const char *after);

#endif
