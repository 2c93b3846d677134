/*
 * What the API does with an object before it becomes a transaction: defaulting, validation, preparation of
 * updates. Pure: the caller passes the time and random names as arguments.
 */
#ifndef KATENA_KIND_SEMANTICS_H
#define KATENA_KIND_SEMANTICS_H

#include "base/err.h"
#include "object/schema.h"

#include <jansson.h>

/* Fills defaults in place: those of the schema first, then those that depend on other fields (a Service's
 * targetPort, a Deployment's selector-dependent ones, resource requests from limits, …). */
void defaults_apply(const struct schema_kind *kind, json_t *object);

/* One finding, worded as Kubernetes words it. */
struct field_error {
    const char *reason; /* "FieldValueRequired", "FieldValueInvalid", "FieldValueNotSupported", … */
    char *field;        /* "spec.containers[0].name" */
    char *message;      /* without the field: `Required value`, `Invalid value: -1: must be …` */
};

/* What is wrong with an object. Who made thousands of errors is told the first FIELD_ERRORS_MAX and how many
 * more there are, so that an answer costs no more than the question. */
#define FIELD_ERRORS_MAX 1000
struct field_errors {
    struct field_error *items;
    size_t count;
    size_t more;      /* that are not in items */
    json_t *warnings; /* the caller's array, for what is wrong and may stay; may be NULL */
};
void field_errors_add(struct field_errors *errors, const char *reason, const char *field, const char *format,
                      ...) __attribute__((format(printf, 4, 5)));
void field_errors_free(struct field_errors *errors);

/* Checks a new object, or an update of old (NULL on create). Nothing found: errors->count stays 0. Both are
 * in the form in which they are stored (form.h), whichever kind a client wrote. */
void validate_object(const struct schema_kind *kind, const json_t *object, const json_t *old,
                     struct field_errors *errors);

/* As above for an update of a subresource ("status", "scale", "binding", …): only what it may change. */
void validate_subresource(const struct schema_kind *kind, const char *subresource, const json_t *object,
                          const json_t *old, struct field_errors *errors);

/* Finds texts with U+0000 where they would be cut short, all but those that old has, too. Part of both above;
 * kind NULL: nothing may have any, as in options and reviews. */
void validate_texts(const struct schema_kind *kind, const json_t *object, const json_t *old,
                    struct field_errors *errors);

/* Appends texts for people about a valid object (an update of old, NULL on create) that is hardly meant so:
 * `spec.containers[0].env[1]: hides previous definition of "A", …`. */
void warnings_collect(const struct schema_kind *kind, const json_t *object, const json_t *old, json_t *out);

/* `Deployment.apps "x" is invalid: [a: …, b: …]`, the whole message of the Status. The caller frees it. */
char *field_errors_message(const struct field_errors *errors, const char *group, const char *kind,
                           const char *name);

#endif
