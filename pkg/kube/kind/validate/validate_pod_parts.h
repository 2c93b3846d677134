/*
 * Ratcheting checks of the Pod spec in any built-in kind: an update skips them if the old object fails them.
 */
#ifndef KATENA_KIND_VALIDATE_POD_PARTS_H
#define KATENA_KIND_VALIDATE_POD_PARTS_H

#include "kind/kind.h"

/* old is NULL for a new object. */
void check_pod_parts(struct field_errors *errors, const json_t *object, const json_t *old);

#endif
