/* See certificates.h. */
#include "helpers/certificates.h"

#include "codec/json.h"

const struct client_resource kube_trust_bundles = {"certificates.k8s.io", "v1", "clustertrustbundles"};
const struct client_resource kube_pod_certificate_requests = {"certificates.k8s.io", "v1",
                                                              "podcertificaterequests"};

bool pod_has_projection(const json_t *pod, const char *kind, const char *signer)
{
    const json_t *volumes = json_at(pod, "spec", "volumes");
    for (size_t i = 0; i < json_array_size(volumes); i++) {
        const json_t *sources = json_at(json_array_get(volumes, i), "projected", "sources");
        for (size_t k = 0; k < json_array_size(sources); k++) {
            const json_t *source = json_object_get(json_array_get(sources, k), kind);
            if (source && (!signer || !strcmp(json_str_or_empty(source, "signerName"), signer)))
                return true;
        }
    }
    return false;
}
