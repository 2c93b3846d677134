/*
 * A kind set: the kinds that the API serves at one time, both built-in (registry.h) and custom resources
 * (crd.h). A set is immutable; when the kinds change, a new set replaces it (kinds.h).
 *
 * A set is reference counted, and its kinds and messages live as long as it does: code that keeps a pointer
 * to one of them must also keep a reference. Lookups take no lock. Any thread.
 */
#ifndef KATENA_OBJECT_KIND_SET_H
#define KATENA_OBJECT_KIND_SET_H

#include "object/schema.h"

struct kind_set;

/* The built-in kinds alone. This set lives as long as the program. */
const struct kind_set *kind_set_built_in(void);

/* One more reference to a set that the caller has. */
const struct kind_set *kind_set_hold(const struct kind_set *set);
void kind_set_release(const struct kind_set *set); /* NULL: nothing */

static inline void kind_set_auto_release(const struct kind_set **set)
{
    kind_set_release(*set);
}
#define kind_set_auto __attribute__((cleanup(kind_set_auto_release)))

/* The set without its hidden kinds: what clients see. It lives as long as the set. */
const struct kind_set *kind_set_served(const struct kind_set *set);

/* Kinds in a fixed order (by group, version, plural). */
size_t kind_set_count(const struct kind_set *set);
const struct schema_kind *kind_set_at(const struct kind_set *set, size_t index);

/* NULL when there is no such kind. version NULL: the one as which its objects are stored. */
const struct schema_kind *kind_set_by_resource(const struct kind_set *set, const char *group,
                                               const char *version, const char *plural);
const struct schema_kind *kind_set_by_kind(const struct kind_set *set, const char *group, const char *version,
                                           const char *kind);
/* The same by an apiVersion, such as "apps/v1" or "v1". */
const struct schema_kind *kind_set_by_api_version(const struct kind_set *set, const char *api_version,
                                                  const char *kind);

/* Any built-in message by its OpenAPI name, e.g. "io.k8s.apimachinery.pkg.apis.meta.v1.DeleteOptions". */
const struct schema_message *kind_set_message(const struct kind_set *set, const char *name);
size_t kind_set_message_count(const struct kind_set *set);
size_t kind_set_message_place(const struct kind_set *set,
                              const struct schema_message *message); /* its index */
const struct schema_message *kind_set_message_at(const struct kind_set *set, size_t index);

/* The message of any kind, also of those that are no resource: ("autoscaling", "v1", "Scale"), (*, "v1",
 * "DeleteOptions"), ("", "v1", "PodList"). The kinds of meta/v1 are known in every group, as Kubernetes has
 * it. */
const struct schema_message *kind_set_message_by_kind(const struct kind_set *set, const char *group,
                                                      const char *version, const char *kind);

/* Something that is made of a set when it is first asked for, and lives as long as the set. When two threads
 * ask first, both may make it, and one of them is kept. A type is static. */
struct kind_set_product {
    void *(*make)(const struct kind_set *set);
    void (*free)(void *product);
};
const void *kind_set_product(const struct kind_set *set, const struct kind_set_product *type);

/* A text that differs where the kinds or messages of two sets do. */
const char *kind_set_hash(const struct kind_set *set);

#endif
