/*
 * The identity of the built-in ingress in NetworkPolicies. Policies that were written for k3s admit the pods
 * of its Traefik, so the ingress has their namespace and labels. Pure.
 */
#ifndef KATENA_HELPERS_INGRESS_IDENTITY_H
#define KATENA_HELPERS_INGRESS_IDENTITY_H

#include <jansson.h>
#include <stdbool.h>

#define INGRESS_IDENTITY_NAMESPACE "kube-system"

enum ingress_selection {
    INGRESS_NOT_SELECTED,
    INGRESS_AMONG_OTHERS, /* a pod without labels in that namespace is selected too */
    INGRESS_BY_LABEL,
};

/* How a label selector of that namespace selects it; NULL selects all pods. */
enum ingress_selection ingress_selected(const json_t *pod_selector);

/* The same for a peer in a policy of policy_namespace. labels: those of INGRESS_IDENTITY_NAMESPACE. */
enum ingress_selection ingress_selected_by_peer(const json_t *peer, const char *policy_namespace,
                                                const json_t *labels);

#endif
