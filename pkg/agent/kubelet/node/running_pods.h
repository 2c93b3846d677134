/*
 * The kubelet's /runningpods: the pods that run according to the runtime, whatever the API says. Any thread.
 */
#ifndef KATENA_KUBELET_RUNNING_PODS_H
#define KATENA_KUBELET_RUNNING_PODS_H

#include "cri/runtime.h"

#include <jansson.h>

/* A PodList, the caller's: each pod of which a sandbox or a container runs, with the containers that do. */
int running_pods(struct cri_runtime *rt, json_t **out, struct err *err);

#endif
