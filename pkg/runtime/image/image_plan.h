/*
 * Image pull records, and the decisions based on them, such as who may use an image. Pure; all is borrowed.
 *
 * A pull is {"name", "repository", "id", "digest", "time", "proofs"}: at that time the registry served this
 * image for the name, to anyone with one of the proofs. A pull without an id has begun, and its outcome is
 * unknown. "unasked": the image was already on the node, and all pods may use it.
 *
 * An imported image has such a record, too, with "import": {"node": where its archive was, "pinned": garbage
 * collection keeps it}.
 */
#ifndef KATENA_IMAGE_IMAGE_PLAN_H
#define KATENA_IMAGE_IMAGE_PLAN_H

#include <jansson.h>
#include <stdbool.h>

#define IMAGE_ANYBODY "anybody" /* the proof of a pull without a login */
#define IMAGE_PROOFS_MAX 64
#define IMAGE_NO_ENDPOINT "has no endpoint" /* in an error: there is no registry to ask */

/* proofs: an array of texts; may be NULL. */
bool image_pull_permits(const json_t *pull, const json_t *proofs);

struct image_use {
    const char *name, *repository, *id;
    bool tagged; /* the runtime has the name as a tag; else it is a digest or an id */
};
bool image_pulls_permit(const json_t *pulls, const struct image_use *use, const json_t *proofs);

/* Adds a pull to an array, in the place of what was known of its name and id. */
void image_pulls_add(json_t *pulls, const json_t *pull);
void image_pulls_forget_begun(json_t *pulls, const char *name);
/* The last that has ended for a name; NULL: none. */
const json_t *image_pulls_find(const json_t *pulls, const char *name);

/* Whether containerd's words for a failed pull mean that the registry did not get to say yes or no. */
bool image_registry_is_away(const char *message);
/* Whether the registry is another one on each node. */
bool image_registry_is_local(const char *repository);

#endif
