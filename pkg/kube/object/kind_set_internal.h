/* The structure of a kind set. cmake/compile_schemas.py generates the built-in set from api/. */
#ifndef KATENA_OBJECT_KIND_SET_INTERNAL_H
#define KATENA_OBJECT_KIND_SET_INTERNAL_H

#include "object/kind_set.h"

#include <stdatomic.h>

/* One that was made, in a list to which others are added at its head. */
struct kind_set__made {
    const struct kind_set_product *type;
    void *product;
    struct kind_set__made *next;
};

struct kind_set {
    const struct schema_kind *const *kinds; /* sorted by group, version, plural */
    size_t kind_count;
    const struct schema_message *const *messages; /* sorted by name */
    size_t message_count;
    _Atomic(struct kind_set__made *) made;
    struct crd **crds; /* references, for what is not built in */
    size_t crd_count;
    const struct kind_set *served; /* a reference; NULL: no kind is hidden */
    char hash[33];                 /* of all of it, in hexadecimal */
    atomic_llong references;       /* see kinds.c for those that are not counted here yet */
};

extern struct kind_set kind_set__built_in;

/* Counts so many references at once; a negative number lets go of them. The last one ends the set. */
void kind_set__count(const struct kind_set *set, long long references);
void kind_set__free(struct kind_set *set);

#endif
