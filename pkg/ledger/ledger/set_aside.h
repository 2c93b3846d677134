/* Makes way for a new store in the directory of a ledger that is not open. Any thread. */
#ifndef KATENA_LEDGER_SET_ASIDE_H
#define KATENA_LEDGER_SET_ASIDE_H

#include "base/err.h"

#include <stdbool.h>
#include <stddef.h>

/* As blockstore_set_aside. For the blocks whose transactions become orphans it also saves marks (marks.h), so
 * that their objects are rewritten only if they come back in an older version. */
int ledger_set_aside(const char *dir, bool damaged, char *path, size_t path_size, struct err *err);

#endif
