/* Conditions of the type that newer kinds share (meta.v1.Condition). */
#ifndef KATENA_KIND_VALIDATE_CONDITIONS_H
#define KATENA_KIND_VALIDATE_CONDITIONS_H

#include "kind/validate/validate_internal.h"

/* Those in the status of an object. One that old has just so may stay. */
void check_status_conditions(struct field_errors *errors, const json_t *object, const json_t *old);

#endif
