/*
 * An in-memory API client, against which the scheduler's own reads and writes can be simulated. It supports
 * get, list without selectors, and update. Nothing is validated. One thread.
 */
#ifndef KATENA_SCHEDULER_SNAPSHOT_H
#define KATENA_SCHEDULER_SNAPSHOT_H

#include "client/client.h"

struct snapshot {
    struct client client;
    json_t
        *objects; /* by plural, then by key. Copies share the objects, which are replaced and never changed */
};

void snapshot_init(struct snapshot *s, const struct snapshot *like); /* like NULL: empty */
void snapshot_free(struct snapshot *s);

void snapshot_put(struct snapshot *s, const char *plural, json_t *object); /* counts it */
void snapshot_remove(struct snapshot *s, const char *plural, const json_t *object);
/* Borrowed; NULL: there is none. namespace may be NULL. */
json_t *snapshot_get(const struct snapshot *s, const char *plural, const char *namespace, const char *name);
json_t *snapshot_list(const struct snapshot *s, const char *plural, const char *namespace); /* a new list */

#endif
