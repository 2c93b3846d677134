/*
 * The events after which a node backs up its volumes before the next round is due: a drain has stopped the
 * pods of its claims, a replicated volume has moved to it, or a claim has got other data there.
 */
#ifndef KATENA_BACKUP_TRIGGERS_H
#define KATENA_BACKUP_TRIGGERS_H

#include "reconcile/reconciler.h"

struct backup_triggers;

/* They use the reconciler's watches. What is passed in outlives them. fn is called on the thread of a watch,
 * and must not block. */
struct backup_triggers *backup_triggers_start(struct reconciler *reconciler, const char *node,
                                              void (*fn)(void *arg), void *arg);
void backup_triggers_stop(struct backup_triggers *triggers); /* NULL is fine */

#endif
