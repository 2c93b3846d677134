/* Which volumes belong in whose backup, and the conditions that tell about it. Pure. */
#ifndef KATENA_VOLUME_BACKUP_SCOPE_H
#define KATENA_VOLUME_BACKUP_SCOPE_H

#include <jansson.h>
#include <stdbool.h>

/* On a PersistentVolume: "false" leaves it out, "true" takes in a hostPath that a user has named. */
#define BACKUP_ANNOTATION "katena.io/backup"
/* A Node has this condition, True or False, while it has a backup. */
#define BACKUP_NODE_CONDITION "BackupLate"
/* A claim has this condition, False, while no backup has a copy of its volume. */
#define BACKUP_CLAIM_CONDITION "BackedUp"
/* Its reason if the volume's node has left the cluster. Earlier copies may still exist. */
#define BACKUP_GAP_NO_NODE "NoNode"

/* Whether the volume is a folder that this Node has. */
bool backup_volume_is_on(const json_t *volume, const json_t *node);
/* Whether it is of a kind that belongs in a backup, and not excluded; and that on this Node. */
bool backup_includes_volume(const json_t *volume);
bool backup_takes_volume(const json_t *volume, const json_t *node);

/* Of an array of Nodes, the agent that alone has the volume, borrowed; NULL: none. */
const json_t *backup_agent_of(const json_t *volume, const json_t *nodes);

#endif
