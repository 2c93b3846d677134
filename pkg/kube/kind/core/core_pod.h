/* What the files with the rules of Pods share. */
#ifndef KATENA_KIND_CORE_POD_H
#define KATENA_KIND_CORE_POD_H

#include "kind/kind.h"

/* "Guaranteed", "Burstable" or "BestEffort". */
const char *core_pod__qos_class(const json_t *pod);

/* The subresource resize, as a struct kind_part. */
void core_pod__take_size(json_t *object, const json_t *sent);
validate_kind core_pod__validate_size;

#endif
