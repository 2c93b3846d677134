/*
 * Computes the status of a CustomResourceDefinition: its accepted names and its conditions. The API sets it
 * with each write, so that a definition is established immediately and is written to the chain only once. The
 * controller sets it when other definitions have changed. Pure.
 */
#ifndef KATENA_OBJECT_CRD_STATUS_H
#define KATENA_OBJECT_CRD_STATUS_H

#include "object/kind_set.h"

#include <jansson.h>

/* Gives the object the status that it should have beside these kinds. Returns whether that is another one. */
bool crd_status_update(json_t *object, const struct kind_set *kinds, int64_t now_us);

/* Whether the status says that it is served; and that it has all the names that it asks for. */
bool crd_status_established(const json_t *object);
bool crd_status_settled(const json_t *object);

/* Groups of the Kubernetes project take an annotation that says who approved the definition. */
enum crd_approval {
    CRD_UNPROTECTED,
    CRD_APPROVED,
    CRD_UNAPPROVED,
    CRD_APPROVAL_MISSING,
    CRD_APPROVAL_INVALID
};
enum crd_approval crd_approval(const json_t *object);

#endif
