/*
 * Decides the next actions for a DaemonSet, from the nodes and the pods that it controls. Pure. The parts are
 *
 *     daemonset_plan.c      which nodes get a pod, which pods are surplus, the pod for a node
 *     daemonset_rolling.c   rolling updates
 *     daemonset_status.c    the counts in the status
 */
#ifndef KATENA_CONTROLLER_DAEMONSET_PLAN_H
#define KATENA_CONTROLLER_DAEMONSET_PLAN_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define DAEMONSET_BURST 250 /* pods made or removed in one go */

/* What is there; all borrowed. */
struct daemonset_view {
    const json_t *ds;
    const json_t *nodes;
    const json_t *pods;
    const char *hash; /* of its template: the label controller-revision-hash of new pods */
    int64_t now_us;
};

struct daemonset_plan {
    json_t *create;            /* names of nodes that get a pod; owned, as are the next two */
    json_t *remove;            /* pods */
    json_t *ended;             /* pods that failed or succeeded, to be replaced, and told of */
    struct daemon_node *nodes; /* see daemonset_internal.h; owned */
    size_t count;
};

/* Pods first where some are missing, or too many; replacing old ones when there is nothing of that. */
void daemonset_plan(struct daemonset_plan *out, const struct daemonset_view *view);
void daemonset_plan_free(struct daemonset_plan *plan);

/* The pod of a node. Takes reference over, as pod_from_template does. */
json_t *daemonset_pod(const struct daemonset_view *view, const char *node, json_t *reference);

/* The status that the set should have. *due_us: when time alone makes a further pod available; 0: never. */
json_t *daemonset_status(const struct daemonset_view *view, int64_t *due_us);

#endif
