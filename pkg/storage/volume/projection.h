/*
 * The projections that have files of their own. Each adds its files to the payload, on the pod's thread. mode
 * is the volume's.
 */
#ifndef KATENA_VOLUME_PROJECTION_H
#define KATENA_VOLUME_PROJECTION_H

#include "volume/volume.h"
#include "volume/volume_payload.h"

/* ERR_NOT_FOUND: no bundle matches, and the projection is not optional. */
int projection_add_trust_bundle(struct payload *payload, const struct volume_context *context,
                                const json_t *source, unsigned mode, struct err *err);

/* Requests the first certificate, and later ones when they are due. Fails only until the first is issued. */
int projection_add_certificate(struct payload *payload, const struct volume_context *context,
                               const json_t *source, unsigned mode, struct err *err);

/* A token or a key: only for the user that all containers have, or else for the volume's group. */
int projection_add_credential(struct payload *payload, const struct volume_context *context, const char *path,
                              const char *text, unsigned mode, struct err *err);

/* Asks for the next setup of the pod's volumes, at that time at the latest. */
void projection_refresh_at(const struct volume_context *context, int64_t due_us);

#endif
