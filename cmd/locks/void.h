/* katena unlock --recover for a lock that does not allow it: voiding (docs/security/locks.md). */
#ifndef KATENA_CMD_LOCKS_VOID_H
#define KATENA_CMD_LOCKS_VOID_H

#include "signing.h"

/* Confirms with the node key of this host that the lock is void. If other servers have yet to do that, it
 * reports them and sets s->pending. */
int void_confirm(struct signing *s, const struct change *change, struct err *err);

#endif
