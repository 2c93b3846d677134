/* What the kinds of certificates.k8s.io and the projections of pods have in common. */
#ifndef KATENA_KIND_VALIDATE_CERTIFICATES_H
#define KATENA_KIND_VALIDATE_CERTIFICATES_H

#include "kind/validate/validate_internal.h"

void check_signer_name(struct field_errors *errors, const struct where *at, const char *name);

/* A subdomain, which may follow a signer's name with colons for its slash: "example.com:signer:name". */
name_check name_check_trust_bundle;

/* signerName, maxExpirationSeconds and the user's annotations, in the member of that name. */
void check_pod_certificate(struct field_errors *errors, const struct where *at, const json_t *spec,
                           const char *annotations);

/* The projections clusterTrustBundle and podCertificate in the volumes of a pod. */
void check_certificate_volumes(struct field_errors *errors, const struct where *at, const json_t *volumes);

#endif
