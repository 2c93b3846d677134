/*
 * The volume trash as the API server sees it. Each node keeps the data of its own deleted volumes
 * (volume/trash/trash.h); these functions ask the node that has the data. They block, so call them on a
 * worker thread. They do not authorize the caller.
 *
 * `old_volume` is the last version of the deleted PersistentVolume, as the chain has it. The data is
 * identified by its name and its uid. Arguments are borrowed.
 */
#ifndef KATENA_CLUSTER_VOLUME_TRASH_H
#define KATENA_CLUSTER_VOLUME_TRASH_H

#include "base/err.h"
#include "context/shared.h"

#include <jansson.h>

/*
 * Returns 0 if the data can be restored, or has been restored already. Otherwise, with a message for the
 * user:
 *
 *   ERR_GONE         the data was deleted, or the volume was not of a built-in class
 *   ERR_UNAVAILABLE  the node cannot be reached, or has not yet moved the data to the trash; try again
 *   ERR_CONFLICT     an unrelated PersistentVolume has taken the name
 */
int volume_trash_check(struct api_server *server, const json_t *old_volume, struct err *err);

/*
 * Moves the data back and creates the PersistentVolume under its old name, bound to `new_claim`. That claim
 * must exist, with its uid, and name the volume in spec.volumeName. Repeating the call finishes an
 * interrupted one, and otherwise changes nothing. Fails as volume_trash_check does, or with ERR_CONFLICT if
 * the volume exists and belongs to another claim.
 */
int volume_trash_restore(struct api_server *server, const json_t *old_volume, const json_t *new_claim,
                         struct err *err);

/*
 * The same without the history: for the entry of the claim's namespace, in the trash of that node, whose
 * volume the claim names. ERR_NOT_FOUND: there is no such claim. ERR_GONE: there is no such entry.
 */
int volume_trash_restore_claim(struct api_server *server, const char *node, const char *namespace,
                               const char *name, struct err *err);

/* These ask all nodes, and return a new {"items": [entry], "failures": [{"node", "message"}]}.
 * volume/trash/trash_plan.h describes the entries and the filter, which may be NULL. */
json_t *volume_trash_list(struct api_server *server, const json_t *filter);
json_t *volume_trash_purge(struct api_server *server, const json_t *filter);

#endif
