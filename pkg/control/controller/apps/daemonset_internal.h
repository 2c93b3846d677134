/* Shared by the parts of daemonset_plan.h. */
#ifndef KATENA_CONTROLLER_DAEMONSET_INTERNAL_H
#define KATENA_CONTROLLER_DAEMONSET_INTERNAL_H

#include "controller/apps/daemonset_plan.h"

/* A node, as the set sees it. */
struct daemon_node {
    const char *name;
    json_t *pods; /* the set's there, that which counts first; those that ended and go are left out. Owned */
    bool wanted;  /* it shall have a pod */
    bool kept;    /* what runs there may go on: no taint ends it */
};

/* The nodes of view, in its order; the caller frees them. */
struct daemon_node *daemon_nodes_load(const struct daemonset_view *view, size_t *count);
void daemon_nodes_free(struct daemon_node *nodes, size_t count);

/* Whether the pod is made from the newest template. */
bool daemon_pod_updated(const struct daemonset_view *view, const json_t *pod);
bool daemon_pod_available(const struct daemonset_view *view, const json_t *pod);
/* On how many of so many nodes a new pod may run beside the old one; 0: the old one goes first. */
int64_t daemon_surge(const struct daemonset_view *view, int64_t nodes);

/* Adds what replaces old pods to the plan. */
void daemon_roll(const struct daemonset_view *view, struct daemonset_plan *plan);

#endif
