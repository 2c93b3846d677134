/*
 * Node authorization: external kubelets (system:node:NAME in system:nodes) are confined to their own node, as
 * by Kubernetes' Node authorizer and NodeRestriction. Their group has the same role as the built-in kubelets,
 * which read every Secret. kubelets_scope.c decides which objects they may access, kubelets_writes.c what
 * they may write there. Any thread.
 */
#ifndef KATENA_ADMISSION_KUBELETS_H
#define KATENA_ADMISSION_KUBELETS_H

#include "context/call.h"

#define KUBELET_MIRROR "kubernetes.io/config.mirror"

/* The node of such a user, borrowed; NULL: it is somebody else. */
const char *kubelet_node(const struct api_user *user);

/* For what RBAC has allowed: ERR_FORBIDDEN when that was by the group alone, and it is not about the user's
 * node. field_selector may be NULL. */
int kubelet_authorize(struct api_server *server, const struct api_user *user,
                      const struct rbac_attributes *attributes, const char *field_selector, struct err *err);

/* Whether a request is about this node. */
bool kubelet_is_in_scope(struct api_server *server, struct state_snapshot *snapshot, const char *node,
                         const struct rbac_attributes *attributes, const char *field_selector);

/* Whether a pod needs the object of a resource that has this name; name NULL: any. */
bool kubelet_pod_needs(const json_t *pod, const char *resource, const char *name);

/* Whether mounting a PersistentVolume takes a Secret. Those of a driver's controller are not for nodes. */
bool kubelet_volume_needs(const json_t *volume, const char *namespace, const char *name);

/* The PersistentVolumes that are bound to a pod's claims: an array, the caller's. */
json_t *kubelet_pod_volumes(struct api_server *server, struct state_snapshot *snapshot, const json_t *pod);

/* Steps of admission, which hold whatever RBAC allows. */
int admission_kubelet_certificate(struct api_call *call, json_t *request); /* of a pod */
int admission_kubelet_claim(struct api_call *call, json_t *claim);
int admission_kubelet_lease(struct api_call *call, json_t *lease);
int admission_kubelet_name(struct api_call *call, json_t *object); /* for what is named after its node */
int admission_kubelet_node(struct api_call *call, json_t *node);
int admission_kubelet_pod(struct api_call *call, json_t *object);      /* also for a pod's subresources */
int admission_kubelet_request(struct api_call *call, json_t *request); /* for a certificate */
int admission_kubelet_slice(struct api_call *call, json_t *slice);
int admission_kubelet_token(struct api_call *call, json_t *request);

#endif
