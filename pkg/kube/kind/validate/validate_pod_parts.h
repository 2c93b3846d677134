/* Checks of a Pod's spec, wherever a built-in kind has one, that an update is spared if old fails them. */
#ifndef KATENA_KIND_VALIDATE_POD_PARTS_H
#define KATENA_KIND_VALIDATE_POD_PARTS_H

#include "kind/kind.h"

/* old is NULL for a new object. */
void check_pod_parts(struct field_errors *errors, const json_t *object, const json_t *old);

#endif
