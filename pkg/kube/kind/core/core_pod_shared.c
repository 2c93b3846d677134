/* See core_pod.h. */
#include "kind/core/core_pod.h"

#include "codec/json.h"
#include "kind/validate/validate_internal.h"

#include <string.h>

const json_t *core_pod__named(const json_t *list, const char *name)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (!strcmp(text_at(json_array_get(list, i), "name"), name))
            return json_array_get(list, i);
    return NULL;
}

const json_t *core_pod__container(const json_t *pod, const char *name)
{
    return core_pod__named(json_at(pod, "spec", "containers"), name)
               ?: core_pod__named(json_at(pod, "spec", "initContainers"), name);
}

void core_pod__ratchet(struct field_errors *errors, validate_kind *check, const json_t *pod,
                       const json_t *old)
{
    struct field_errors found = {0}, stored = {0};
    check(&found, pod, old);
    if (!found.count)
        return;
    json_auto_t *known = json_object();
    check(&stored, old, old);
    for (const struct field_error *e = stored.items; e && e < stored.items + stored.count; e++)
        json_object_set_new_nocheck(json_object_ensure(known, e->field), e->message, json_true());
    for (const struct field_error *e = found.items; e < found.items + found.count; e++)
        if (!json_at(known, e->field, e->message))
            field_errors_add(errors, e->reason, e->field, "%s", e->message);
    field_errors_free(&found);
    field_errors_free(&stored);
}
