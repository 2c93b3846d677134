/*
 * The device manager. Each device plugin advertises the devices of an extended resource, and reports what a
 * container needs to use those allocated to it. See docs/workloads/devices.md.
 *
 * Threads: any, once it has started.
 */
#ifndef KATENA_KUBELET_DEVICES_H
#define KATENA_KUBELET_DEVICES_H

#include "base/err.h"

#include <jansson.h>

/* Below the directory of plug-ins. */
#define DEVICES_DIR "/device-plugins"
#define DEVICES_SOCKET DEVICES_DIR "/kubelet.sock"

struct devices;
struct kubelet;
struct kubelet_container;

struct devices *devices_new(struct kubelet *k); /* once the table has the pods that run */
void devices_start(struct devices *d);
void devices_free(struct devices *d); /* once no task runs any more; NULL is fine */

/* Adds the devices to capacity, and the healthy ones to allocatable, of a Node's status. */
void devices_count(struct devices *d, json_t *status);

/* Gives a container that is about to start its devices, the same as in its run before. *out, the caller's, is
 * a list of Allocations (cri/plugin.proto). */
int devices_allocate(struct devices *d, const struct kubelet_container *c, const json_t *spec, json_t **out,
                     struct err *err);

/* Takes back those of a pod whose containers have ended. */
void devices_release(struct devices *d, const char *uid);

#endif
