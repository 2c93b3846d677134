/*
 * Quarantine: an object that repeatedly crashes this node is skipped by the component that crashed, until the
 * object is changed or deleted (docs/reference/object-limits.md). Components wrap their work on an object:
 *
 *     quarantine_auto struct quarantine_mark mark = quarantine_begin(&(struct quarantine_work){…});
 *     if (mark.refused)
 *         return;
 *
 * On a node that has not crashed recently and has nothing in quarantine, that costs two atomic loads.
 *
 * The state is global to the process. Without quarantine_open nothing is recorded or refused. Any thread.
 */
#ifndef KATENA_QUARANTINE_H
#define KATENA_QUARANTINE_H

#include "client/client.h"

/* When refused work is tried again, if no watch event of its own object would bring it back. */
#define QUARANTINE_RETRY_US INT64_C(10000000)

struct quarantine_work {
    const char *component;                  /* "kubelet" */
    const struct client_resource *resource; /* NULL: key is the path of a file */
    const json_t *object;                   /* names it; or NULL, and … */
    const char *key;                        /* … this does: "namespace/name" or "name" */
    const char *family; /* equal for replicas, which are quarantined together; NULL: it has none */
};

struct quarantine_mark {
    bool refused;
    struct crash_slot *slot;
};

/* Both on one thread. A thread has one mark at a time. */
struct quarantine_mark quarantine_begin(const struct quarantine_work *work);
void quarantine_end(struct quarantine_mark *mark);
#define quarantine_auto __attribute__((cleanup(quarantine_end)))

/* Whether the object of this name is in quarantine for a component; NULL: for any. */
bool quarantine_has(const struct client_resource *resource, const json_t *object, const char *component);
/* The whole object as it is now, or NULL if it is gone. Lifts its quarantine if more than its status has
 * changed. Watches call this before their callbacks, so a component never skips the new version. */
void quarantine_observe(const struct client_resource *resource, const char *key, const json_t *object);

/* A new array of {component, group, resource, key, message}; resource is "" for a file. */
json_t *quarantine_list(void);

/* Before the node starts, and after it has stopped in order; no other thread is at work then. Open finds out
 * how the last run ended. Failures are logged: a node starts without this, too. */
void quarantine_open(const char *data_dir);
/* For a further process of the node, before the one that has the API calls quarantine_open. That one lifts
 * the quarantines, and this one follows its file. */
void quarantine_open_beside(const char *data_dir, const char *name);
void quarantine_close(void);

#endif
