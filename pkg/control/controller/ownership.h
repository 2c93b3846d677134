/*
 * Controller references: adopts objects that match a selector and have no controller, and releases those that
 * no longer match. Objects without a controller (orphans) are cached from their watch, so no search is
 * needed.
 */
#ifndef KATENA_CONTROLLER_OWNERSHIP_H
#define KATENA_CONTROLLER_OWNERSHIP_H

#include "client/client.h"

#include <jansson.h>
#include <pthread.h>
#include <stdbool.h>

/* Objects without a controller: "namespace/name" to the text of its labels, which takes a fraction of their
 * memory. Any thread. */
struct orphans {
    pthread_mutex_t lock;
    json_t *labels;
};

void orphans_init(struct orphans *o);
void orphans_free(struct orphans *o);
/* Notes an object as it is now; true when it is an orphan that is new or has other labels. */
bool orphans_note(struct orphans *o, enum client_event event, const json_t *object);
/* A new array of the names of orphans in namespace that a metav1.LabelSelector matches. */
json_t *orphans_matching(struct orphans *o, const char *namespace, const json_t *label_selector);

/* Whether an object that the owner selects may be its own at all. */
typedef bool ownership_fits(const json_t *owner, const json_t *object);

/* What the claims of an owner are about. */
struct ownership {
    struct client *client;
    const struct client_resource *resource; /* of the owned objects */
    struct orphans *orphans;
    const struct client_resource *owner_resource;
    const char *api_version; /* of the owner */
    const char *kind;
    const json_t *owner;
    ownership_fits *fits; /* NULL: all that it selects */
    bool outlines;        /* are enough of the owned objects */
};

/* *items: all objects that the owner controls, that its spec.selector matches and that fit, after adoption
 * and release, each once. ERR_CONFLICT: there is an object to adopt, but the owner has been deleted since the
 * caller read it. */
int ownership_claim(const struct ownership *o, json_t **items, struct err *err);

/* ERR_CONFLICT if owner has been deleted since it was read. Call this after reading an object and before
 * adding a reference to it: the garbage collector may just have released that object, which would be deleted
 * with the owner after all. */
int ownership_check_owner(struct client *client, const struct client_resource *resource, const json_t *owner,
                          struct err *err);

/* The merge patches that add a reference to object, or remove those to a uid. The caller owns them. */
json_t *ownership_adopt_patch(const json_t *object, json_t *reference);
json_t *ownership_release_patch(const json_t *object, const char *owner_uid);

#endif
