/*
 * The parameter pathPattern of Rancher's provisioner. A volume's directory is always named after the volume,
 * since that name is what allows its removal. The pattern gives it a second path: a symbolic link below the
 * same storage directory, which is named in the volume's annotation PATH_LINK.
 *
 * volume is a PersistentVolume of local_volume_plan.h. Any thread.
 */
#ifndef KATENA_VOLUME_PATH_LINK_H
#define KATENA_VOLUME_PATH_LINK_H

#include "base/err.h"

#include <jansson.h>

#define PATH_LINK "katena.io/path-link"

/* Whether the pattern has only expressions that are supported. Pure. */
int path_link_check(const char *pattern, struct err *err);

/* The relative path for a claim, which the caller frees. NULL, with err: it cannot be expanded, or would lead
 * out of the storage directory or into another volume. Pure. */
char *path_link_expand(const char *pattern, const json_t *claim, const char *volume_name, struct err *err);

/* These do nothing for a volume without the annotation, follow no links, and are idempotent. */
int path_link_make(const json_t *volume, struct err *err); /* ERR_INVALID: the path has other data */
void path_link_remove(const json_t *volume);               /* and the directories that become empty */

#endif
