/*
 * Pod admission: decides whether a node admits a new pod, which may have bypassed the scheduler or been
 * scheduled on incomplete information. The chain checks the capacity for its requests, and
 * helpers/node_features.h checks what the runtime supports. Pure.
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
