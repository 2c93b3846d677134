/*
 * The field manager with which a controller deletes the collections of a terminating namespace or
 * CustomResourceDefinition. A merge may put a new one of that name in its place at any moment, so the API
 * server answers such a request with ERR_CONFLICT unless it finds one of the two still terminating.
 */
#ifndef KATENA_HELPERS_NAMESPACE_DELETION_H
#define KATENA_HELPERS_NAMESPACE_DELETION_H

#define CLEARING_MANAGER "katena-clearing"

#endif
