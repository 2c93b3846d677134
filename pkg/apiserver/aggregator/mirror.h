/*
 * A metadata cache of all objects of one resource of an aggregated API server ("ties" in
 * client/other_servers.h), kept up to date by a thread that lists and watches. After any failure it lists
 * again, and reports the difference.
 *
 * Threads: any; start, stop and free by one at a time.
 */
#ifndef KATENA_AGGREGATOR_MIRROR_H
#define KATENA_AGGREGATOR_MIRROR_H

#include "aggregator/aggregator_internal.h"

enum mirror_state {
    MIRROR_STOPPED,
    MIRROR_AWAITED, /* the first list is under way */
    MIRROR_FAILED,  /* no list has come yet */
    MIRROR_FILLED,
};

struct mirror {
    struct api_server *server;
    struct schema_kind kind;
    json_t *names; /* owns the texts of kind */
    other_servers_fn fn;
    void *arg;
    _Atomic enum mirror_state state;
    _Atomic int64_t started_us; /* monotonic */
    atomic_bool available;      /* its server is, for discovery */
    atomic_bool ended;          /* makes the thread give up, within a second */

    pthread_mutex_t lock;
    json_t *objects; /* by uid */
    json_t *owned;   /* the same, by the uid of each owner first */

    /* The thread's. */
    struct worker worker;
    char *version; /* from which to watch; NULL: a list comes first */
    struct buf events;
    int64_t pause_us;
};

/* names: {"group", "version", "resource", "kind", "namespaced"}. It is stopped at first. */
struct mirror *mirror_new(struct api_server *server, const json_t *names, other_servers_fn fn, void *arg);
void mirror_start(struct mirror *m);
/* Waits for the thread, and tells all objects as deleted. One that is stopped: nothing. */
void mirror_stop(struct mirror *m);
void mirror_free(struct mirror *m); /* stops it, too */

/* Copies of the objects that name an owner; namespace NULL: in all. The caller's. */
json_t *mirror_owned(struct mirror *m, const char *namespace, const char *owner_uid);
/* An object was seen to be there: its end is told, even if no list and no watch has had it. */
void mirror_saw(struct mirror *m, const json_t *object);
/* Tells fn of all objects as added. */
void mirror_tell(struct mirror *m, other_servers_fn fn, void *arg);

#endif
