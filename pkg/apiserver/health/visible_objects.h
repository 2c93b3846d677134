/* The stored objects that a user may list, whatever namespaces that is. It reads much: not on a thread that
 * serves connections. */
#ifndef KATENA_TROUBLE_SIGHT_H
#define KATENA_TROUBLE_SIGHT_H

#include "context/shared.h"

struct sight {
    struct api_server *server;
    const struct api_user *user; /* NULL: the node itself, which sees everything */
};

/* What RBAC says. The key's namespace and name are "" for all. */
bool sight_may(const struct sight *sight, const char *verb, const struct resource_key *key);
bool sight_may_get_path(const struct sight *sight, const char *path);

/* Calls fn for each object of a resource, which is borrowed for the call. */
typedef void (*sight_fn)(void *arg, const struct state_object *object);
void sight_each(const struct sight *sight, const char *group, const char *resource, sight_fn fn, void *arg);

#endif
