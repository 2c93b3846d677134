/* Applies the LimitRanges of a namespace to a new pod or claim: defaults first, validation later. Pure. */
#ifndef KATENA_ADMISSION_LIMITS_H
#define KATENA_ADMISSION_LIMITS_H

#include "base/buf.h"

#include <jansson.h>

/* Gives the containers of a pod the requests and limits that they lack, and notes that in the annotation
 * kubernetes.io/limit-ranger. */
void limits_complete(const json_t *range, json_t *pod);

/* Appends what about a pod or a claim (resource "persistentvolumeclaims") a range does not allow, if
 * anything, in Kubernetes' words. */
void limits_check(struct buf *out, const json_t *range, const char *resource, const json_t *object);

#endif
