/*
 * The PersistentVolumeClaims of a StatefulSet's pods: each pod has one for each of spec.volumeClaimTemplates.
 * Their names are derived from the pod's, so a replacement pod gets the same claims. Pure.
 */
#ifndef KATENA_CONTROLLER_STATEFULSET_CLAIMS_H
#define KATENA_CONTROLLER_STATEFULSET_CLAIMS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* A new array of the claims that the pod of a number has, as they are made. */
json_t *statefulset_claims(const json_t *set, int64_t number);
/* Puts them among the volumes of a pod. */
void statefulset_mount(const json_t *set, int64_t number, json_t *pod);

/* What spec.persistentVolumeClaimRetentionPolicy makes of metadata.ownerReferences of a claim: it goes with
 * what owns it, the set or a pod that is one too many. reference and pod_reference are those that name the
 * set and the pod as controller. Returns a new list. */
json_t *statefulset_claim_owners(const json_t *set, const json_t *claim, const json_t *reference,
                                 const json_t *pod_reference, bool surplus);
/* Whether a claim goes with a pod that had this name before, and must not be another one's. */
bool statefulset_claim_goes(const json_t *claim, const char *pod);

#endif
