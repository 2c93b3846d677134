/* ClusterTrustBundles and PodCertificateRequests, for the components that use them. Pure. */
#ifndef KATENA_HELPERS_CERTIFICATES_H
#define KATENA_HELPERS_CERTIFICATES_H

#include "client/client.h"

/* The signer of the API servers' certificates. */
#define SERVING_SIGNER "kubernetes.io/kube-apiserver-serving"

extern const struct client_resource kube_trust_bundles, kube_pod_certificate_requests;

/* Whether a pod has a projection of a kind, such as "podCertificate"; signer NULL: for any signer. */
bool pod_has_projection(const json_t *pod, const char *kind, const char *signer);

#endif
