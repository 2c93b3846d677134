/*
 * Field ownership across the versions of a custom resource. Schemas change, and versions may have a field at
 * different paths, so each manager's paths are those of the version that it used. Pure, except for the
 * manager's convert.
 */
#ifndef KATENA_OBJECT_APPLY_VERSIONS_H
#define KATENA_OBJECT_APPLY_VERSIONS_H

#include "object/apply/apply_managers.h"

/* One write. All is borrowed. */
struct apply_versions {
    const struct schema_kind *kind;
    const struct apply_manager *manager;
    struct managed *managed;
};

/* The kind whose paths an entry has: the request's, unless it takes a conversion to get there. */
const struct schema_kind *apply_versions_kind(const struct apply_versions *v,
                                              const struct managed_entry *entry);
bool apply_versions_differ(const struct apply_versions *v);

/* Who owns a part of what the schema has made atomic since owns the whole. */
void apply_versions_follow_schema(const struct apply_versions *v);

/* *out, the caller's also after a failure, is the object in the version of a kind. */
int apply_versions_view(const struct apply_versions *v, const struct schema_kind *kind, const json_t *object,
                        json_t **out);

/* Replaces *merged by one without those of the fields in last, which are paths of last_kind, that nobody owns
 * in any version. */
int apply_versions_prune(const struct apply_versions *v, json_t **merged, const struct field_set *last,
                         const struct schema_kind *last_kind);

#endif
