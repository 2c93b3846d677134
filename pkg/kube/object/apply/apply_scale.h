/*
 * Field ownership for the scale subresource. A write to it is tracked on the Scale, whose spec.replicas
 * stands for the replicas field of every version of the kind, whatever its path there. Pure.
 */
#ifndef KATENA_OBJECT_APPLY_SCALE_H
#define KATENA_OBJECT_APPLY_SCALE_H

#include "object/schema.h"

#include <jansson.h>

#define SCALE_API_VERSION "autoscaling/v1"

/* Gives scale the managedFields of those who own the replicas of object. */
void apply_scale_lend(const struct schema_kind *kind, const json_t *object, json_t *scale);

/* Makes those who own the replicas of scale their only owners in object, whose metadata is changed in place.
 * As in Kubernetes, an entry that is new has no time. */
void apply_scale_return(const struct schema_kind *kind, json_t *object, const json_t *scale);

#endif
