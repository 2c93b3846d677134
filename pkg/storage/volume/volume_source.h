/* The contents of volumes that come from the API, gathered as a payload. */
#ifndef KATENA_VOLUME_VOLUME_SOURCE_H
#define KATENA_VOLUME_VOLUME_SOURCE_H

#include "volume/volume.h"
#include "volume/volume_payload.h"

/* Adds what a volume source of kind "configMap", "secret", "downwardAPI", "projected" or (in a projection)
 * "serviceAccountToken", "clusterTrustBundle" or "podCertificate" shows. mode is used where the source has
 * none. */
int volume_source_add(struct payload *payload, const struct volume_context *context, const char *kind,
                      const json_t *source, unsigned mode, struct err *err);

/* A new token of the pod's service account, for the audience and expirationSeconds of source. *out, the
 * caller's, has token and expirationTimestamp. */
int volume_source_token(const struct volume_context *context, const json_t *source, json_t **out,
                        struct err *err);

#endif
