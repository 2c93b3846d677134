/*
 * The field manager with which a controller deletes the collections of a terminating namespace or
 * CustomResourceDefinition. A merge may replace that object with a new one of the same name at any moment, so
 * the API server answers such a request with ERR_CONFLICT unless the namespace or the
 * CustomResourceDefinition is still terminating.
 */
#ifndef KATENA_HELPERS_NAMESPACE_DELETION_H
#define KATENA_HELPERS_NAMESPACE_DELETION_H

#define CLEARING_MANAGER "katena-clearing"

#endif
