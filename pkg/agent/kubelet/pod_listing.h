/*
 * What the container runtime lists of a pod: which sandbox and which instances of a container count. Pure.
 * Results are borrowed from the listing.
 */
#ifndef KATENA_KUBELET_POD_LISTING_H
#define KATENA_KUBELET_POD_LISTING_H

#include "cri/runtime.h"
#include "kubelet/pod_plan.h"

struct pod_listing {
    Cri__ListPodSandboxResponse *sandboxes;
    Cri__ListContainersResponse *containers;
};

void pod_listing_free(struct pod_listing *listing);
#define pod_listing_auto __attribute__((cleanup(pod_listing_free)))

/* A container whose state the runtime does not know counts as exited. */
enum pod_container_state listing_state(Cri__ContainerState state);
bool listing_is_ready(const Cri__PodSandbox *sandbox);

struct listed_sandboxes {
    const Cri__PodSandbox *current; /* a ready one, preferably with running containers; else the newest */
    const Cri__PodSandbox *surplus; /* another ready one, as a request leaves whose answer was lost */
    uint32_t next_attempt;
};
struct listed_sandboxes listing_sandboxes(const struct pod_listing *listing);

struct listed_instances {
    const Cri__Container *newest;
    const Cri__Container *previous; /* the newest of the others that was started */
};
struct listed_instances listing_instances(const struct pod_listing *listing, const char *name);

const Cri__Container *listing_find(const struct pod_listing *listing, const char *id);

/* Whether this is the ID of a ready sandbox, or of a container that has not exited. */
bool listing_is_alive(const struct pod_listing *listing, const char *id);

/* A checksum of the IDs and states of what is alive. It is the sum of those of its items, in any order. */
uint64_t listing_checksum(const struct pod_listing *listing);
uint64_t listing_sandbox_checksum(const Cri__PodSandbox *sandbox);
uint64_t listing_container_checksum(const Cri__Container *container);

#endif
