/* See registry.h: the kind set that is compiled into the binary. */
#include "object/registry.h"

#include "object/kind_set.h"

#include <stdio.h>

size_t registry_count(void)
{
    return kind_set_count(kind_set_built_in());
}

const struct schema_kind *registry_at(size_t index)
{
    return kind_set_at(kind_set_built_in(), index);
}

const struct schema_kind *registry_by_resource(const char *group, const char *version, const char *plural)
{
    return kind_set_by_resource(kind_set_built_in(), group, version, plural);
}

const struct schema_kind *registry_by_kind(const char *group, const char *version, const char *kind)
{
    return kind_set_by_kind(kind_set_built_in(), group, version, kind);
}

const struct schema_message *registry_message(const char *name)
{
    return kind_set_message(kind_set_built_in(), name);
}

size_t registry_message_count(void)
{
    return kind_set_message_count(kind_set_built_in());
}

size_t registry_message_place(const struct schema_message *message)
{
    return kind_set_message_place(kind_set_built_in(), message);
}

const struct schema_message *registry_message_at(size_t index)
{
    return kind_set_message_at(kind_set_built_in(), index);
}

const struct schema_message *registry_message_by_kind(const char *group, const char *version,
                                                      const char *kind)
{
    return kind_set_message_by_kind(kind_set_built_in(), group, version, kind);
}

void registry_api_version(char *out, size_t size, const struct schema_kind *kind)
{
    if (kind->group[0])
        snprintf(out, size, "%s/%s", kind->group, kind->version);
    else
        snprintf(out, size, "%s", kind->version);
}
