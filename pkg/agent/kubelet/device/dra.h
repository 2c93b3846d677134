/*
 * Dynamic resource allocation (DRA) drivers: each prepares the devices that the scheduler has allocated to a
 * claim, and returns their names for the runtime. See docs/workloads/devices.md.
 *
 * Threads: any; functions that take a pod run on that pod's task. Times are wall-clock times, and INT64_MAX
 * means never.
 */
#ifndef KATENA_KUBELET_DRA_H
#define KATENA_KUBELET_DRA_H

#include "base/err.h"

#include <jansson.h>
#include <stdint.h>

#define DRA_PLUGIN_TYPE "DRAPlugin"

struct dra;
struct kubelet;
struct kubelet_pod;

struct dra *dra_new(struct kubelet *k);
void dra_free(struct dra *dra); /* once no task runs any more */

/* The gRPC service by which a driver with that Info (cri/plugin.proto) is called; NULL: it has none of ours.
 */
const char *dra_service(const json_t *driver);
/* Those that are registered, by their sockets; borrowed. */
void dra_set_drivers(struct dra *dra, const json_t *drivers);

/* Before each sandbox of a pod. Returns 0, or when to try again; an event tells why. */
int64_t dra_prepare(struct kubelet_pod *pod, const json_t *object);
/* Evicts a pod whose claims have lost their devices in a merge. Returns when to look again. */
int64_t dra_check(struct kubelet_pod *pod, const json_t *object);
/* After the containers of a pod have ended. */
int dra_release(struct dra *dra, const char *uid, struct err *err);

/* What a container has, as a new list of DynamicResources (cri/plugin.proto). */
json_t *dra_of_container(struct dra *dra, const char *uid, const json_t *container);
/* Appends it to a list of Allocations. */
int dra_allocate(struct dra *dra, const char *uid, const json_t *container, json_t *allocations,
                 struct err *err);

#endif
