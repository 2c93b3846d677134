/* Decides which volumes a node backs up, and which pods have to be frozen for that. Pure. */
#ifndef KATENA_BACKUP_VOLUMES_PLAN_H
#define KATENA_BACKUP_VOLUMES_PLAN_H

#include <jansson.h>
#include <stdbool.h>

/* On a PersistentVolume: "false" leaves it out, "true" takes in a hostPath that a user has named. */
#define BACKUP_ANNOTATION "katena.io/backup"
/* A variable of a container, and no annotation: who may patch a pod may not run commands in it. */
#define BACKUP_COMMAND "KATENA_BACKUP_COMMAND"

/* Whether the volume is a folder that this Node has. */
bool backup_volume_is_on(const json_t *volume, const json_t *node);
bool backup_takes_volume(const json_t *volume, const json_t *node);

bool backup_pod_uses(const json_t *pod, const json_t *volume);

/* What has to be of one moment: the volumes of a pod, and so on through all pods that share one.
 * [{"volumes": […], "pods": […]}], the caller's. */
json_t *backup_groups(const json_t *volumes, const json_t *pods, const json_t *node);

/* {CONTAINER ID: command} of a pod's running containers, the caller's. */
json_t *backup_commands(const json_t *pod);

#endif
