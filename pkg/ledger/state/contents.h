/*
 * The contents of a namespace in a store, by resource, including kinds that this binary does not know. A
 * resource costs two lookups, however many objects it has in other namespaces.
 */
#ifndef KATENA_STATE_CONTENTS_H
#define KATENA_STATE_CONTENTS_H

#include "state/state_store.h"

#include <stddef.h>

/* For each resource of which the namespace has objects, once. The strings are valid during the call. */
typedef void (*state_contents_fn)(void *arg, const char *group, const char *resource, size_t count);

void state_contents(const struct state_store_ops *ops, struct state_snapshot *snapshot, const char *namespace,
                    state_contents_fn fn, void *arg);

/* For each resource of which the store has any object. */
typedef void (*state_resource_fn)(void *arg, const char *group, const char *resource);
void state_resources(const struct state_store_ops *ops, struct state_snapshot *snapshot, state_resource_fn fn,
                     void *arg);

#endif
