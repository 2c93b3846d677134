/*
 * Field ownership and server-side apply (KEP-555), over the FieldsV1 sets of metadata.managedFields. Pure.
 */
#ifndef KATENA_OBJECT_APPLY_H
#define KATENA_OBJECT_APPLY_H

#include "base/err.h"
#include "object/schema.h"

#include <jansson.h>

/* For a kind whose versions have fields in different places: brings an object, in place, into the version of
 * kind. What it fails with is returned as it is. */
typedef int (*apply_convert_fn)(void *arg, const struct schema_kind *kind, json_t *object);

struct apply_manager {
    const char *name;         /* fieldManager */
    const char *api_version;  /* of the request */
    const char *subresource;  /* "" for none */
    const char *time;         /* RFC 3339, by the second */
    apply_convert_fn convert; /* NULL: the paths of all versions are the same */
    void *arg;
};

/* One conflict per line of the message: `Apply failed with 1 conflict: conflict with "kubectl" using apps/v1:
 * .spec.replicas`; causes is a json array of {reason, message, field} for the Status. */
/* Applies `config` (as the client sent it, without metadata.managedFields) to live (NULL: create). *out is a
 * new object with managedFields. Returns ERR_CONFLICT with *causes set (caller owns) when fields of others
 * would change and force is off, and ERR_UNCLASSIFIED when config does not fit the schema. */
int apply_server_side(const struct schema_kind *kind, const json_t *live, const json_t *config,
                      const struct apply_manager *manager, bool force, json_t **out, json_t **causes,
                      struct err *err);

/* The same, but it takes what kubectl's client-side apply takes besides: lists whose items share a key or
 * lack one, and another `type` of a union such as a Deployment's strategy, which drops the defaults of the
 * former one. */
int apply_leniently(const struct schema_kind *kind, const json_t *live, const json_t *config,
                    const struct apply_manager *manager, bool force, json_t **out, json_t **causes,
                    struct err *err);

/* Merges config into object, and records no owner. *out is new. ERR_UNCLASSIFIED: config does not fit the
 * schema, or sets an atomic list, map or struct, which would lose the parts that it leaves out. */
int apply_without_owner(const struct schema_message *message, const json_t *object, const json_t *config,
                        json_t **out, struct err *err);

/* After any other write: records in object's managedFields that manager (operation Update) now owns what
 * changed between live (NULL: create) and object, and takes it from the others. Changes object in place.
 * Fails only where convert does, and has changed nothing then. */
int apply_track_update(const struct schema_kind *kind, const json_t *live, json_t *object,
                       const struct apply_manager *manager);

/* A copy without metadata.managedFields, which shares all that is below its own members and its metadata's.
 */
json_t *apply_without_managers(const json_t *object);

#endif
