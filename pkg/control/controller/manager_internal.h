/* What the controllers share with their manager. */
#ifndef KATENA_CONTROLLER_MANAGER_INTERNAL_H
#define KATENA_CONTROLLER_MANAGER_INTERNAL_H

#include "client/event.h"
#include "client/kube.h"
#include "controller/manager.h"
#include "object/registry.h"

#include <pthread.h>

/* Kinds that controllers of other kinds look at. Its own a controller knows as self->own. */
enum kind_id {
    KIND_OTHER,
    KIND_POD,
    KIND_NODE,
    KIND_SERVICE,
    KIND_ENDPOINTS,
    KIND_ENDPOINTSLICE,
    KIND_NAMESPACE,
    KIND_CONFIGMAP,
    KIND_SECRET,
    KIND_SERVICEACCOUNT,
    KIND_EVENT,
    KIND_LEASE,
    KIND_DEPLOYMENT,
    KIND_REPLICASET,
    KIND_CLUSTERROLE,
    KIND_PERSISTENTVOLUME,
    KIND_STORAGECLASS,
};

#define NEEDS(id) (UINT64_C(1) << (id))

/* A kind that the manager watches. Those that are built in stay as long as the manager; others go when they
 * are served no more. */
struct watched {
    struct manager *manager;
    const struct schema_kind *kind;
    enum kind_id id;
    unsigned number; /* in the order in which they came */
    struct client_resource resource;
    char api_version[256]; /* "apps/v1" */
    struct client_watch *watch;
    bool synced;
    bool passed_over; /* it was not, when everything was told once more */
};

/* What every controller begins with. */
struct controller {
    const struct controller_type *type;
    struct manager *manager;
    struct client *client;
    const struct manager_options *options;
    const struct watched *own;     /* the kind that its type is for; NULL: it is for all */
    bool disabled;                 /* it gets no events and no keys */
    struct event_recorder *events; /* NULL when the type has no component name */
    struct reconciler *reconciler;
};

/* What became of making or removing a pod. */
struct pod_change {
    const char *verb; /* "create" or "delete" */
    const char *pod;  /* its name; "" where it has got none */
    const struct err *err;
};

struct sync_in {
    const char *key;
    int64_t now_us; /* wall clock */
};

struct controller_type {
    const char *name;                   /* "deployment" */
    const char *component;              /* of its events, "deployment-controller"; NULL: it records none */
    size_t size;                        /* of its struct, which begins with a struct controller */
    const struct client_resource *kind; /* whose objects its keys are about: nodes that serve it share the
                                           work. NULL: they are about all kinds */
    const struct client_resource *keys; /* whose objects its keys name, if not those of kind */
    bool metadata_only; /* is all that event and again read of its kind, whose objects are large */
    bool outlines;      /* are enough of the pods that it owns and makes (codec/json_lean.h) */
    /* The service account of kube-system as which it writes, with rules in api/bootstrap/controllers. NULL:
     * it writes as the manager. */
    const char *account;
    /* NEEDS of the kinds beside its own of which it must have heard all before it decides anything. */
    uint64_t needs;
    void (*start)(struct controller *self);
    void (*stop)(struct controller *self);
    /* A change, on the dispatcher's thread: queues keys, must not block or call the client. */
    void (*event)(struct controller *self, const struct watched *kind, enum client_event event,
                  const json_t *object);
    /* Reconciles a key, on a worker's thread; never two of the same key at once. *again_us: come back after
     * so long (0: not unless something changes). An error makes it come back after a back-off. */
    int (*sync)(struct controller *self, const struct sync_in *in, int64_t *again_us, struct err *err);
    /* An object that exists, told once more since the nodes that share the work are others now: queues the
     * keys of whatever may still have to be done about it. What event learned stays true. On the
     * dispatcher's thread. NULL: event does just that when it is told of it as CLIENT_ADDED. */
    void (*again)(struct controller *self, const struct watched *kind, const json_t *object);
    /* Whether every node works on this key, since it leads to nothing but other keys. NULL: none is such. */
    bool (*shared)(const char *key);
    /* Where a key has its namespace, or else its name, up to a '/' or '|'. NULL: at its beginning. */
    const char *(*scope)(const char *key);
    /* Records an event about it, where its words are not those of most controllers (pod_control.h). */
    void (*tell)(struct controller *self, const json_t *owner, const struct pod_change *change);
    /* A key that is another node's was left out, on a worker's thread; NULL: nothing to do. */
    void (*left_out)(struct controller *self, const char *key);
};

/* Asks for a key now, or after a delay. Any thread. */
void controller_add(struct controller *self, const char *key);
void controller_add_after(struct controller *self, const char *key, int64_t delay_us);
/* Asks for the key of an object. */
void controller_add_object(struct controller *self, const json_t *object);

/* A new reference to an object of the controller's own kind, as who controls another. */
json_t *controller_reference(const struct controller *self, const json_t *owner);
/* Records an event about such an object: controller_record(self, object, type, reason, format, …). */
#define controller_record(self, object, ...) \
    event_record_kind((self)->events, (self)->own->api_version, (self)->own->kind->kind, object, __VA_ARGS__)

enum kind_id kind_id_of(const struct schema_kind *kind);

/* The kinds that were watched at one time, for who works on a key: a copy, so that others can come meanwhile.
 */
struct watched_copy {
    struct watched *items;
    size_t count;
    const struct kind_set *kinds;
};
struct watched_copy manager_watched(struct manager *manager);
void watched_copy_free(struct watched_copy *copy);
#define watched_auto __attribute__((cleanup(watched_copy_free)))

extern const struct controller_type garbage_controller;
/* Its event and again for objects of other servers: each is an other_servers_fn, whose arg is the controller.
 */
void garbage_event_elsewhere(void *self, const struct schema_kind *kind, enum client_event event,
                             const json_t *object);
void garbage_again_elsewhere(void *self, const struct schema_kind *kind, enum client_event event,
                             const json_t *object);
/* Those that kind files name: made from api/. */
extern const struct controller_type *const controller__types[];
extern const size_t controller__type_count;

#endif
