/* Decides which pods have to be frozen for a backup, and what a restored volume looks like. Pure. */
#ifndef KATENA_BACKUP_VOLUMES_PLAN_H
#define KATENA_BACKUP_VOLUMES_PLAN_H

#include "base/err.h"
#include "volume/backup_scope.h"

#include <jansson.h>
#include <stdbool.h>

/* A variable of a container, and no annotation: who may patch a pod may not run commands in it. */
#define BACKUP_COMMAND "KATENA_BACKUP_COMMAND"

/* {AGENT: {"node", "volumes": those that belong in a backup}}, the caller's. */
json_t *backup_agent_volumes(const json_t *volumes, const json_t *nodes);
/* Whether this server copies the volumes of agents: no server with an earlier name is ready and has a backup
 * that is up to date. So one without a Node keeps no other from it. */
bool backup_copies_agents(const json_t *nodes, const char *server);

bool backup_pod_uses(const json_t *pod, const json_t *volume);

/* What has to be of one moment: the volumes of a pod, and so on through all pods that share one.
 * [{"volumes": […], "pods": […]}], the caller's. */
json_t *backup_groups(const json_t *volumes, const json_t *pods, const json_t *node);

/* {CONTAINER ID: command} of a pod's running containers, the caller's. */
json_t *backup_commands(const json_t *pod);

/* ---- finding the copies of a volume ---- */

/* Copies follow the data: a conversion gives it a volume with a new name, and the trash takes it out of the
 * backup for some time. For a volume with such a past, these are the names that its copies may have, the
 * latest first; the caller's. NULL: it has none. */
json_t *backup_names_of(const json_t *volume);
/* Whether a copy was made for a claim in the namespace that the volume is bound to. */
bool backup_copy_shares_namespace(const json_t *copy, const json_t *volume);

/* ---- restoring into a running cluster ---- */

/* The name of the StatefulSet's template that a claim is named after, borrowed; NULL: none. */
const char *backup_claim_template(const json_t *set, const char *claim);

/* The class by which a copy of the original volume is provisioned, the caller's. present, the class of that
 * name today, may be NULL or have another provisioner. */
json_t *backup_restored_class(const json_t *original, const json_t *present);
/* As local_volume_new, but with the name that the claim asks for, in a directory that no other claim gets. */
json_t *backup_restored_volume(const json_t *original, const json_t *claim, const json_t *class,
                               const char *root, const char *node, struct err *err);

/* A path in a volume without leading, trailing or double slashes and ".", which the caller frees. NULL: it
 * has "..". */
char *backup_path_clean(const char *path, struct err *err);
/* What follows a directory in such a path; "": it is that directory; NULL: it is outside. */
const char *backup_path_below(const char *path, const char *directory);
#define BACKUP_NO_SUCH_FILE \
    "this copy of the volume has no %s: paths begin at the volume's root, and --at selects an earlier copy"

#endif
