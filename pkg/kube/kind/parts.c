/* Looks up parts of objects: subresources such as pods/resize, and the pod template. See kind.h. */
#include "kind/kind.h"

#include <string.h>

const struct kind_part *kind_part(const struct schema_kind *kind, const char *subresource)
{
    for (const struct kind_part *part = kind_rules(kind)->parts; part && part->subresource; part++)
        if (!strcmp(part->subresource, subresource))
            return part;
    return NULL;
}

const json_t *kind_pod_template(const struct schema_kind *kind, const json_t *object)
{
    const char *const *name = kind->pod_template;
    for (; name && *name; name++)
        object = json_object_get(object, *name);
    return name ? object : NULL;
}
