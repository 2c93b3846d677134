/*
 * The registry of built-in kinds, generated from api/: constants that live as long as the process. Code uses
 * it for kinds that it knows by name, such as ("", "v1", "pods"). A kind named by a client, an object or the
 * chain may not be built in: look that up in the kind set of the current request or work (kind_set.h).
 */
#ifndef KATENA_OBJECT_REGISTRY_H
#define KATENA_OBJECT_REGISTRY_H

#include "object/schema.h"

/* Kinds in a fixed order (by group, version, plural). */
size_t registry_count(void);
const struct schema_kind *registry_at(size_t index);

/* NULL when there is no such kind. version NULL: the one as which its objects are stored. */
const struct schema_kind *registry_by_resource(const char *group, const char *version, const char *plural);
const struct schema_kind *registry_by_kind(const char *group, const char *version, const char *kind);

/* Messages, as kind_set.h has them. */
const struct schema_message *registry_message(const char *name);
size_t registry_message_count(void);
size_t registry_message_place(const struct schema_message *message);
const struct schema_message *registry_message_at(size_t index);
const struct schema_message *registry_message_by_kind(const char *group, const char *version,
                                                      const char *kind);

/* "apps/v1" or "v1", of any kind. */
void registry_api_version(char *out, size_t size, const struct schema_kind *kind);

#endif
