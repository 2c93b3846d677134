/*
 * Whether a node takes a new pod, which may have come past the scheduler, or from one that knew too little.
 * Room for its requests is the chain's matter, and what the runtime can that of helpers/node_features.h.
 * Pure.
 */
#ifndef KATENA_KUBELET_ADMIT_PLAN_H
#define KATENA_KUBELET_ADMIT_PLAN_H

#include <jansson.h>
#include <stdbool.h>

struct admit_view {
    const json_t *node;   /* NULL: it could not register yet */
    const json_t *others; /* pods that it has taken, and that have not ended */
    bool disk_pressure, memory_pressure, pid_pressure;
};

/* In the words of Kubernetes' kubelet; static. */
struct admit_refusal {
    const char *reason; /* NULL: the pod is taken */
    const char *message;
};

struct admit_refusal admit_plan(const json_t *pod, const struct admit_view *view);
/* Whether the others matter. */
bool admit_has_host_ports(const json_t *pod);

#endif
