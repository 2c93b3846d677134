/* See replayer_custom.h. */
#include "merge/replayer_custom.h"

#include "kind/custom/custom.h"

/* The object as a request would read it, the caller's; NULL for NULL. */
static json_t *as_served(struct crd_version *version, const json_t *stored)
{
    json_t *object = json_deep_copy(stored);
    if (object) {
        structural_prune(crd_schema(version), object, STRUCTURAL_STORED, NULL, NULL);
        structural_default(crd_schema(version), object);
    }
    return object;
}

static void validate(struct field_errors *errors, struct crd_version *version, const json_t *object,
                     const json_t *old)
{
    json_auto_t *after = as_served(version, object), *before = as_served(version, old);
    custom_validate(errors, &version->kind, after, before);
}

static bool has_error(const struct field_errors *errors, const char *field, const char *message)
{
    for (size_t i = 0; i < errors->count; i++)
        if (!strcmp(errors->items[i].field, field) && !strcmp(errors->items[i].message, message))
            return true;
    return false;
}

void orphan_custom_validate(struct field_errors *errors, const struct orphan_part *part, const json_t *merged,
                            const json_t *current)
{
    const struct crd *crd = part->kind->custom->crd;
    struct crd_version *version = crd->stands_in ? NULL : crd_version_of(crd, merged);
    check_metadata_update(errors, merged, current ?: merged);
    if (!version || !current)
        return;
    struct field_errors of_merge = {0}, of_write = {0};
    validate(&of_merge, version, merged, current);
    if (of_merge.count)
        validate(&of_write, version, part->orphan, part->base);
    bool is_new = false;
    for (size_t i = 0; !is_new && i < of_merge.count; i++)
        is_new = !has_error(&of_write, of_merge.items[i].field, of_merge.items[i].message);
    field_errors_free(&of_merge);
    field_errors_free(&of_write);
    if (is_new)
        validate(errors, version, merged, current);
}
