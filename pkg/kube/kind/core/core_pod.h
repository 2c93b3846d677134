/* What the files with the rules of Pods share. */
#ifndef KATENA_KIND_CORE_POD_H
#define KATENA_KIND_CORE_POD_H

#include "kind/kind.h"

#define POD_MIRROR_ANNOTATION "kubernetes.io/config.mirror"

/* The item with this name; the same among the containers and init containers. Borrowed; NULL: none. */
const json_t *core_pod__named(const json_t *list, const char *name);
const json_t *core_pod__container(const json_t *pod, const char *name);

/* Adds what check finds in pod, unless it finds the same in old: a stored pod may keep its faults. */
void core_pod__ratchet(struct field_errors *errors, validate_kind *check, const json_t *pod,
                       const json_t *old);

validate_kind core_pod__validate_gated, core_pod__validate_status;

/* "Guaranteed", "Burstable" or "BestEffort". */
const char *core_pod__qos_class(const json_t *pod);

/* The subresource resize, as a struct kind_part. */
void core_pod__take_size(json_t *object, const json_t *sent);
validate_kind core_pod__validate_size;

#endif
