/*
 * Threads that several reconcilers share, as the controllers of a manager do. The key that is due first goes
 * first. A thread that waits for a webhook does not count (client/worker_group.h). Any thread.
 */
#ifndef KATENA_RECONCILE_GROUP_H
#define KATENA_RECONCILE_GROUP_H

#include "reconcile/reconciler.h"

struct reconcile_group_options {
    const char *name; /* outlives the group */
    int workers;
    bool resident; /* as in struct reconciler_options */
    const char
        *deadline; /* the task (base/deadline.h) that is late when a key takes ten minutes; NULL: none */
};

struct reconcile_group *reconcile_group_new(const struct reconcile_group_options *options);
/* Waits for the work in progress, and starts no more. reconciler_stop of any member does that too. */
void reconcile_group_stop(struct reconcile_group *g);
void reconcile_group_free(struct reconcile_group *g); /* after its members */

/* While a reconciler is paused, its keys stay queued. */
void reconciler_set_paused(struct reconciler *r, bool paused);

/* Waits until no key is due or in progress. False: until_us, of clock_mono_us, has come first. */
bool reconcile_group_await_idle(struct reconcile_group *g, int64_t until_us);

#endif
