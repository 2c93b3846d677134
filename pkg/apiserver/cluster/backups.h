/* The client of the backup service that each node has (backup/service.h). Any thread; the calls block. */
#ifndef KATENA_CLUSTER_BACKUPS_H
#define KATENA_CLUSTER_BACKUPS_H

#include "context/shared.h"

#define BACKUPS_SERVICE "backup"
#define BACKUPS_PATH "/katena/v1/backups"
#define BACKUPS_ANSWER_MAX ((size_t)60 << 20)

/* Replaces the contents of answer with the JSON text of a node's response. For an agent, a server restores.
 */
int backups_ask(struct api_server *server, const char *node, const json_t *question, struct buf *answer,
                struct err *err);

/* {"items": [{"node", "self", and the node's state or "error"}]} for all members, the caller's. check: each
 * also reads its target. */
json_t *backups_states(struct api_server *server, bool check);

#endif
