/*
 * Conversion between the API representations (forms) of one stored object. A kind whose kind file says
 * `storedAs` another kind serves that kind's objects in its own form (events.k8s.io/v1 serves those of v1).
 * All code that works with objects sees only the stored form. A request is converted to it after decoding,
 * and the response is converted to the client's form last. Kinds that are stored as themselves pass
 * unchanged. Pure.
 */
#ifndef KATENA_KIND_FORM_H
#define KATENA_KIND_FORM_H

#include "object/schema.h"

#include <jansson.h>

/* Replaces an object in the form of kind by one in the stored form. */
void form_store(const struct schema_kind *kind, json_t **object);
/* The same for a part of an object, as server-side apply takes it: nothing is added to it. */
void form_store_part(const struct schema_kind *kind, json_t **part);

/* A stored object in the form of kind: a new reference. What is no object of the stored kind, like a Status,
 * stays as it is. */
json_t *form_show(const struct schema_kind *kind, json_t *object);

#endif
