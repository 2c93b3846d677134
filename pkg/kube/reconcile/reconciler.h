/*
 * The reconcile runtime (docs/internals/controllers.md). A reconciler turns watch events into keys in a work
 * queue, and calls its component for each key that is due, never for one key twice at once. It owns the
 * watches, the threads, the back-off, the wait for the merge gate, the quarantine and the series workqueue_*.
 *
 * Threads start when a key is queued and end when none is, so a reconciler without work has none.
 *
 * Threads: any, unless noted. Adding a key never blocks, so watch callbacks may do it.
 */
#ifndef KATENA_RECONCILE_RECONCILER_H
#define KATENA_RECONCILE_RECONCILER_H

#include "base/buf.h"
#include "client/client.h"
#include "client/merge_gate.h"

#include <pthread.h>

/* What a pass returns, if not the time until the next one. */
#define RECONCILE_NEVER INT64_MAX
#define RECONCILE_FAILED (INT64_MAX - 1) /* again after the back-off */

struct reconciler;
struct reconcile_group;

enum reconcile_turn { RECONCILE_NOW, RECONCILE_LATER, RECONCILE_SKIP };

/* The texts and clients outlive the reconciler. */
struct reconciler_options {
    const char *name;       /* of its threads and its series */
    struct client *client;  /* for the gate, the members and the kinds */
    struct client *watcher; /* for the watches, so that they share another's thread; NULL: client */
    const char *node_name;  /* for sources with a node_field */
    void *arg;              /* of all callbacks */

    /* One of the two. A pass does all the work of its component, and returns in how many microseconds the
     * next is due. A sync is for one key: after an error it is logged and retried with a back-off; otherwise
     * *again_us, unless 0, says when the key is due again. */
    int64_t (*pass)(void *arg);
    int (*sync)(void *arg, const char *key, int64_t *again_us, struct err *err);

    /* Before a key is synced, in this order; all may be NULL. */
    enum reconcile_turn (*turn)(void *arg, const char *key);
    const char *gate;                           /* the scope for which the merge gate has to be open, … */
    char *(*scope)(void *arg, const char *key); /* … or what makes it of a key; the caller frees that */
    const struct client_resource *keys;         /* whose objects the keys name, for the quarantine */

    int64_t backoff_min_us, backoff_max_us; /* 0: 5 ms and 2 min */
    int keys_max;                           /* that are synced at once; 0: one */
    bool resident;                 /* one thread stays, for work that must go on when no new one can start */
    struct reconcile_group *group; /* whose threads it shares (group.h); NULL: it has its own */
};

/* Nothing happens until a key is added. */
struct reconciler *reconciler_new(const struct reconciler_options *options);
/* Waits for the work in progress, and ends the watches. No callback is made afterwards, and keys may still be
 * added. Not from a callback. */
void reconciler_stop(struct reconciler *r);
/* Its beginning, for work that may hang. False: some is still in progress at until_us, of clock_mono_us. */
bool reconciler_interrupt(struct reconciler *r, int64_t until_us);
void reconciler_free(struct reconciler *r); /* stops it first; takes NULL */

/* For a pass or *again_us: how long it is until a time of clock_mono_us, which may be RECONCILE_NEVER. */
int64_t reconcile_until(int64_t due_us);

/* For work that takes long: what is set, and what becomes readable, when reconciler_stop begins. */
const atomic_bool *reconciler_stopping(const struct reconciler *r);
int reconciler_stop_fd(struct reconciler *r);

/* The key is due after so long at the latest. A pass has the key "". */
void reconciler_add_after(struct reconciler *r, const char *key, int64_t delay_us);
void reconciler_add(struct reconciler *r, const char *key);
void reconciler_add_object(struct reconciler *r, const json_t *object); /* "namespace/name", or "name" */
/* Asks for a pass. It takes the reconciler as void *, so that it can be a callback. */
void reconciler_wake(void *r);

/* What is watched. An array of these ends with one that has no resource. */
struct reconcile_source {
    const struct client_resource *resource;
    client_watch_fn fn; /* as for client_watch_start; NULL: each event asks for a pass */
    bool metadata;      /* as client_watch_start_metadata, which takes none of the next three */
    const char *namespace, *selector;
    const char *node_field; /* instead of a selector: the field that has to be this node's name */
    void *arg;              /* of fn; NULL: the reconciler's */
};

/* The array is borrowed until it is unwatched, or until the stop. Each does nothing if the array is in that
 * state already. Not from a watch callback, and not both for one array at once. */
void reconciler_watch(struct reconciler *r, const struct reconcile_source *sources);
void reconciler_unwatch(struct reconciler *r, const struct reconcile_source *sources);

/* From now on, fn is called when the members change (client_on_members, so no other reconciler may follow
 * them with the same client), or the kinds that are served. NULL: that asks for a pass. Further calls do
 * nothing. Not from a watch callback. */
void reconciler_follow_members(struct reconciler *r, void (*fn)(void *arg));
void reconciler_follow_kinds(struct reconciler *r, void (*fn)(void *arg));

/* From a pass, or before the first: the next is also due when this descriptor, which stays the caller's, is
 * readable. -1: none. */
void reconciler_set_fd(struct reconciler *r, int fd);

/* Appends the series workqueue_* of all reconcilers of the process. */
void reconcile_metrics_put(struct buf *out);

#endif
