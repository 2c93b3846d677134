/*
 * Whether a configuration fits the schema as server-side apply asks for it: every field declared, every value
 * of its type, every element of a list that merges with a key of its own. Pure.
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
