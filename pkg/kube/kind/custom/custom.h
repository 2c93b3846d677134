/*
 * How the API handles custom objects: their kinds (object/custom/crd.h) have schemas where built-in kinds
 * have code. Pure.
 */
#ifndef KATENA_KIND_CUSTOM_H
#define KATENA_KIND_CUSTOM_H

#include "kind/validate/validate_internal.h"
#include "object/custom/crd.h"

/* All that its definition asks of an object, beside metadata. old is NULL where there was none. */
void custom_validate(struct field_errors *errors, const struct schema_kind *kind, const json_t *object,
                     const json_t *old);

/* Holds a value at `at` against its schema (custom_value.c). What is as it was in old may stay, though the
 * schema has become stricter since. */
void custom_check_value(struct field_errors *errors, const struct where *at, const struct structural *node,
                        const json_t *value, const json_t *old);

/* The cell of a printer column; null where the object has no value of its type. */
json_t *custom_cell(const struct schema_column *column, const json_t *object, int64_t now_us);

/* A name that is to be a kind's. */
void check_kind_name(struct field_errors *errors, const struct where *at, const char *name);

/* Whether the object with this key defines a kind. */
struct resource_key;
bool custom_is_definition(const struct resource_key *key);

#endif
