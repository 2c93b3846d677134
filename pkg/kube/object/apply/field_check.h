/*
 * Validates an apply configuration against the schema, as server-side apply requires: every field is
 * declared, every value has the right type, and every element of a merging list has a unique key. Pure.
 */
#ifndef KATENA_OBJECT_FIELD_CHECK_H
#define KATENA_OBJECT_FIELD_CHECK_H

#include "base/err.h"
#include "object/schema.h"

#include <jansson.h>

/* Finds what is wrong with config, as the client sent it. The findings are the error's message, in the words
 * of structured-merge-diff (`.spec.foo: field not declared in schema`); the code is ERR_UNCLASSIFIED. */
int field_check(const struct schema_message *message, const json_t *config, struct err *err);

/* The same, but elements of a list may share a key or lack one, as in any other write. */
int field_check_leniently(const struct schema_message *message, const json_t *config, struct err *err);

#endif
