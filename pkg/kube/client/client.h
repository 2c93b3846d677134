/*
 * The API client of the node's components: the requests of Kubernetes' REST API as function calls, without
 * HTTP. The scheduler, the controllers, the kubelet and the service proxy use nothing else. The API server
 * implements it in process with the full pipeline (authorization, defaulting, admission, validation, the
 * chain).
 *
 * Ownership: a json_t passed in is borrowed; one passed out is the caller's (json_decref).
 *
 * Threads: any thread; calls block until the change is included in a block. Watch callbacks run on the
 * client's one dispatcher thread, in order, and must not block or call the client: they queue keys.
 *
 * Objects delivered in bulk may lack managedFields: those of watches, of lists by owner and of client_do_all.
 *
 * In a reorg, watches report only the difference between the old and the new head. No event would correct an
 * intermediate state that a caller had seen, so none is exposed: requests wait until the reorg is published
 * to watches, 40 s at most, and new watches begin then.
 */
#ifndef KATENA_CLIENT_CLIENT_H
#define KATENA_CLIENT_CLIENT_H

#include "base/err.h"
#include "object/kinds.h"

#include <jansson.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct client;

enum client_verb {
    CLIENT_GET,
    CLIENT_LIST,
    CLIENT_CREATE,
    CLIENT_UPDATE,
    CLIENT_PATCH,
    CLIENT_DELETE,
    CLIENT_DELETE_COLLECTION,
};

enum client_patch { CLIENT_PATCH_JSON, CLIENT_PATCH_MERGE, CLIENT_PATCH_STRATEGIC, CLIENT_PATCH_APPLY };

/* A resource of the API: group "" is core. */
struct client_resource {
    const char *group;
    const char *version;
    const char *resource; /* plural */
};

/* How much of an object an answer has to have (codec/json_lean.h). */
enum client_extent { CLIENT_WHOLE, CLIENT_LEAN, CLIENT_OUTLINE };

/* What a list is to have in the place of an object, which is borrowed: a new reference, or NULL for nothing.
 * It must not block or make calls. */
typedef json_t *(*client_pick_fn)(void *arg, json_t *object);

/* What a request does during a switch of branches. */
enum client_in_switch {
    CLIENT_WAIT,
    CLIENT_FAIL,  /* with ERR_UNAVAILABLE */
    CLIENT_GO_ON, /* with the chain as it is: for who asks again anyway, or whom the switch waits for */
};

struct client_request {
    enum client_verb verb;
    struct client_resource resource;
    const char *subresource; /* NULL: none */
    const char *namespace;   /* NULL: cluster scope, or all namespaces in a list */
    const char *name;
    const json_t *body; /* object, patch or delete options */
    enum client_patch patch;
    const char *field_manager; /* NULL: the client's user name */
    bool force;                /* server-side apply: take over conflicting fields */
    bool dry_run;
    const char *label_selector; /* list, deletecollection; NULL: all */
    const char *field_selector;
    const char *owner_uid; /* list: only objects with this owner (an index, not part of REST) */
    enum client_extent extent;
    enum client_in_switch in_switch;
    client_pick_fn pick; /* list, by the in-process client alone; NULL: all objects */
    void *pick_arg;
};

/* One request. *out (may be NULL) is the object, or for a list the whole List object. err->code says why not;
 * ERR_UNAVAILABLE also that the kind is not served, which may be so for a moment only. */
int client_do(struct client *client, const struct client_request *request, json_t **out, struct err *err);

/* One of several requests, with what comes of it. */
struct client_call {
    struct client_request request;
    bool no_out;    /* the object in the answer is not wanted */
    json_t *out;    /* the caller's; NULL after a failure */
    struct err err; /* code 0: it went well */
};
/* Makes several writes at once, which then share blocks and wait for the disk, and for other nodes, together.
 * In which order they take effect is open. */
void client_do_all(struct client *client, struct client_call *calls, size_t count);

int client_get(struct client *client, const struct client_resource *resource, const char *namespace,
               const char *name, json_t **out, struct err *err);
/* The same for who does not ask who owns a field. An update with such an object leaves that to the server. */
int client_get_lean(struct client *client, const struct client_resource *resource, const char *namespace,
                    const char *name, json_t **out, struct err *err);
/* What pick makes of the objects of all namespaces, which are lean and in memory one at a time. */
int client_list_picked(struct client *client, const struct client_resource *resource, client_pick_fn pick,
                       void *arg, json_t **items, struct err *err);
/* *items is the array of a list. */
int client_list(struct client *client, const struct client_resource *resource, const char *namespace,
                const char *label_selector, const char *field_selector, json_t **items, struct err *err);
int client_create(struct client *client, const struct client_resource *resource, const char *namespace,
                  const json_t *object, json_t **out, struct err *err);
/* The object's metadata names it; a resourceVersion in it is a precondition. subresource may be NULL. */
int client_update(struct client *client, const struct client_resource *resource, const char *subresource,
                  const json_t *object, json_t **out, struct err *err);
int client_patch(struct client *client, const struct client_resource *resource, const char *subresource,
                 const char *namespace, const char *name, enum client_patch type, const json_t *patch,
                 json_t **out, struct err *err);
/* options is a meta/v1 DeleteOptions, or NULL. */
int client_delete(struct client *client, const struct client_resource *resource, const char *namespace,
                  const char *name, const json_t *options, struct err *err);

/* A client that reads as this one does, and writes as a service account of kube-system (NULL: as this one,
 * too). It lives as long as the one that was made first. */
struct client *client_as(struct client *client, const char *account);
#define CLIENT_CONTROLLERS "system:katena:controllers" /* a group that only such clients are in */

/* How many objects a namespace has of each resource, "pods." or "jobs.batch", whether this program knows it
 * or not. Without a store to look into: none. */
json_t *client_contents(struct client *client, const char *namespace);

/* The kinds that the API serves now. The caller releases the set, and has its kinds until then. */
const struct kind_set *client_kinds(struct client *client);
/* Who hears when there are others: see kinds.h. */
void client_follow_kinds(struct client *client, struct kinds_follower *follower);
void client_leave_kinds(struct client *client, struct kinds_follower *follower);

enum client_event { CLIENT_ADDED, CLIENT_MODIFIED, CLIENT_DELETED, CLIENT_SYNCED };

/* object is borrowed for the call (see docs/internals/threads.md); NULL for CLIENT_SYNCED. */
typedef void (*client_watch_fn)(void *arg, enum client_event event, const json_t *object);

struct client_watch;

/* List and watch: every existing object as CLIENT_ADDED, then CLIENT_SYNCED once, then all changes, with no
 * gap, until stopped. namespace and field_selector may be NULL. After client_watch_stop returns, fn is not
 * called again. */
struct client_watch *client_watch_start(struct client *client, const struct client_resource *resource,
                                        const char *namespace, const char *field_selector, client_watch_fn fn,
                                        void *arg);
/* The same over all namespaces for who looks only at kind, apiVersion and metadata, and not at managedFields:
 * the objects may lack the rest, and while changes keep coming they may be told some 20 ms late. */
struct client_watch *client_watch_start_metadata(struct client *client,
                                                 const struct client_resource *resource, client_watch_fn fn,
                                                 void *arg);
/* The same for who wants to know of new objects only what ties them to others. Of those with no owner that
 * are not being deleted, one of a namespace may stand for all that are there at first, or made together. */
struct client_watch *client_watch_start_ties(struct client *client, const struct client_resource *resource,
                                             client_watch_fn fn, void *arg);
void client_watch_stop(struct client_watch *watch);

/* ---- with other nodes ----
 *
 * Work that one node does for all is divided by names: each name belongs to one live node that can do it
 * (rendezvous hashing), so a node that goes or comes moves only the work that was or becomes its own. Two
 * nodes may both own a name for a moment; the chain orders what they do. A client without other nodes owns
 * everything. */

/* Whether work under this name is this node's. kind is what it is on, so that only nodes do it whose programs
 * serve that; NULL: it is on all kinds, and for those that serve the most. Cheap; any thread. */
bool client_owns(struct client *client, const struct client_resource *kind, const void *work, size_t len);

/* Whether some node of the cluster does not know a kind and lets a namespace go all the same while objects of
 * it are there, as the first release does. kind NULL: whether there is such a node. Cheap; any thread. */
bool client_overlooks(struct client *client, const struct client_resource *kind);

enum client_liveness {
    CLIENT_LIVENESS_UNKNOWN, /* it takes no part in the chain, so nothing is known here */
    CLIENT_LIVE,
    CLIENT_DOWN, /* it takes part, and cannot be reached from here */
};
enum client_liveness client_liveness(struct client *client, const char *node);

/* fn is called after each change of what the two functions above answer. It must only wake somebody. At most
 * one per client; NULL ends it, and returns when no call is under way. Any thread. */
typedef void (*client_members_fn)(void *arg);
void client_on_members(struct client *client, client_members_fn fn, void *arg);

/* What an implementation provides; the functions above are made of these. */
struct client_ops {
    int (*request)(struct client *client, const struct client_request *request, json_t **out,
                   struct err *err);
    /* NULL: request does, for one after the other. */
    void (*request_all)(struct client *client, struct client_call *calls, size_t count);
    struct client *(*as)(struct client *client, const char *account);  /* NULL: there are no users */
    json_t *(*contents)(struct client *client, const char *namespace); /* NULL: there is no store */
    struct kinds *(*kinds)(struct client *client);                     /* NULL: always the built-in ones */
    struct client_watch *(*watch_start)(struct client *client, const struct client_resource *resource,
                                        const char *namespace, const char *field_selector, client_watch_fn fn,
                                        void *arg);
    /* NULL: watch_start does. */
    struct client_watch *(*watch_start_metadata)(struct client *client,
                                                 const struct client_resource *resource, bool ties,
                                                 client_watch_fn fn, void *arg);
    void (*watch_stop)(struct client_watch *watch);
    /* NULL, all of these: there are no other nodes. */
    bool (*owns)(struct client *client, const struct client_resource *kind, const void *work, size_t len);
    bool (*overlooks)(struct client *client, const struct client_resource *kind);
    enum client_liveness (*liveness)(struct client *client, const char *node);
    void (*on_members)(struct client *client, client_members_fn fn, void *arg);
    const struct client_partition_ops *partition; /* client/partition.h */
};

/* The first member of every implementation's client; a watch begins with its client pointer. */
struct client {
    const struct client_ops *ops;
    const char *user; /* "system:kube-controller-manager", … */
};
struct client_watch {
    struct client *client;
};

#endif
