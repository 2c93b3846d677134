/*
 * Interprets the objects of dynamic resource allocation (DRA) for all components that have to agree on them:
 * the API, the scheduler, the controller and the kubelet. Pure; results are borrowed from the objects unless
 * stated otherwise.
 */
#ifndef KATENA_OBJECT_DRA_H
#define KATENA_OBJECT_DRA_H

#include <jansson.h>
#include <stdbool.h>

#define DRA_GROUP "resource.k8s.io"
/* On a claim from before the scheduler allocates it until it is given back. */
#define DRA_FINALIZER "resource.kubernetes.io/delete-protection"
/* On a claim that was made from a template: what its pod calls it. */
#define DRA_ENTRY "resource.kubernetes.io/pod-claim-name"

#define DRA_DEVICES_MAX 32    /* of a claim */
#define DRA_CONFIGS_MAX 64    /* of an allocation */
#define DRA_CONSUMERS_MAX 256 /* of a claim */

/* The *entries* of a pod, each for one claim; NULL: it has none. */
json_t *dra_entries(const json_t *pod);
/* The name of an entry's claim. NULL: it is still to be made; "": none is needed. */
const char *dra_claim_name(const json_t *pod, const json_t *entry);
bool dra_claims_named(const json_t *pod); /* none is still to be made */

/* The ways to meet a request, best first, in a new array. */
json_t *dra_alternatives(const json_t *request);
/* Whether a name, "request" or "request/alternative", is that request or a part of it. */
bool dra_request_within(const char *name, const char *request);

/* The devices that a claim has got. */
json_t *dra_results(const json_t *claim);
/* "driver/pool/device"; the caller's. */
char *dra_device_id(const char *driver, const char *pool, const char *device);
/* That of a device in the spec of a slice; without a device, that of the pool. */
char *dra_id_in_slice(const json_t *slice, const json_t *device);
/* That of a result's device, or of a driver's report about it; followed by "/shareID" for a share. */
char *dra_result_id(const json_t *result);
/* For each pool in a list of ResourceSlices, the specs of those of its newest generation; a new object. */
json_t *dra_pools(const json_t *slices);
/* The ids of the devices and shares that no other claim may have, as the members of a new object. */
json_t *dra_held(const json_t *claim);

bool dra_consumer_is_pod(const json_t *consumer);
bool dra_reserved_for(const json_t *claim, const char *uid);
/* Adds a pod to the claim's consumers. */
void dra_reserve(json_t *claim, const json_t *pod);

#endif
