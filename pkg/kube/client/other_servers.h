/*
 * The controllers' interface to aggregated API servers. The aggregator implements it.
 *
 * Their objects are not in the chain, so what is known of them may be stale. Only an object's identity and
 * ownership matter: name, namespace, uid, resourceVersion, owners, finalizers and deletionTimestamp.
 *
 * Threads: any. Only `empty` and the client's requests wait for a server.
 */
#ifndef KATENA_CLIENT_OTHER_SERVERS_H
#define KATENA_CLIENT_OTHER_SERVERS_H

#include "client/client.h"

/* As client_watch_fn, on any thread. CLIENT_SYNCED: the kind has come, and all of its objects were told. */
typedef void (*other_servers_fn)(void *arg, const struct schema_kind *kind, enum client_event event,
                                 const json_t *object);

struct other_servers {
    /* Gets, patches (by merge) and deletes objects of these kinds, and lists them by owner. ERR_NOT_FOUND
     * only when the server says so of the object. */
    struct client client;

    /* Deletes what they have in a namespace. Returns the objects that are still there, {"RESOURCE.GROUP":
     * […]}, the caller's. Why a server could not be emptied is appended to failures. One that is down counts
     * only if this node knows it to have something that can be deleted. */
    json_t *(*empty)(struct other_servers *self, const char *namespace, json_t *failures);

    /* Whether a group version is sent to one of them. */
    bool (*serve)(struct other_servers *self, const char *group, const char *version);

    /* Has the kinds watched that can be read, watched and deleted, each in one version. fn NULL: no longer,
     * and the former one is not called again. */
    void (*follow)(struct other_servers *self, other_servers_fn fn, void *arg);
    /* Tells fn of all objects that are known now, as CLIENT_ADDED, on this thread. */
    void (*tell)(struct other_servers *self, other_servers_fn fn, void *arg);
    /* The next of these kinds, from *cursor = 0 on; NULL: there is no more. A kind has its names and its
     * scope, and stays valid as long as self. */
    const struct schema_kind *(*next_kind)(struct other_servers *self, size_t *cursor);
    /* Whether a server, or the list of a kind, has neither come nor failed yet. Each gets 30 s at most. */
    bool (*awaited)(struct other_servers *self);
};

#endif
