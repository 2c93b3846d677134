/*
 * Decides whether a container is restarted: by its own restart rules, else by its own restart policy, else by
 * the pod's. Pure.
 */
#ifndef KATENA_KUBELET_RESTART_POLICY_H
#define KATENA_KUBELET_RESTART_POLICY_H

#include "kubelet/pod_plan.h"

#include <jansson.h>

/* The pod's. */
enum pod_restart restart_policy_of(const json_t *pod);

/* Sets what the container's specification says itself, for the exit code that the container has. */
void restart_policy_own(struct pod_plan_container *container, const json_t *spec);

/* Whether that exit of a container restarts all containers of its pod. */
bool restart_policy_restarts_all(const json_t *spec, int exit_code);

#endif
