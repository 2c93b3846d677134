/* Appends a report (report.h) as text. Pure. */
#ifndef KATENA_BILLING_RENDER_H
#define KATENA_BILLING_RENDER_H

#include "base/buf.h"

#include <jansson.h>

/* Safe for a terminal. */
void report_render_table(struct buf *out, const json_t *report);
/* Quoted as in RFC 4180, and without any text that a spreadsheet would take for a formula. */
void report_render_csv(struct buf *out, const json_t *report);

#endif
