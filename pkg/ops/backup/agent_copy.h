/*
 * Copies the volumes of one agent into this server's backup (docs/internals/agents.md#backups). The
 * agent cuts them into chunks and sends the new ones; the server names, encrypts and stores these, and checks
 * that the copies refer to nothing else. It blocks for as long as that takes.
 */
#ifndef KATENA_BACKUP_AGENT_COPY_H
#define KATENA_BACKUP_AGENT_COPY_H

#include "backup/backup.h"
#include "backup/chunks.h"

/* In the agent's response, a number says whether a chunk follows or, last, the result. Both are texts. */
enum { AGENT_COPY_RESULT, AGENT_COPY_CHUNK };

/* order: {"node", "volumes", "before": their last copies by name, "suspects": as in struct round}. `to` has a
 * vault with the agent's tag, the stored chunks that have it, and a deadline. What the agent sends is
 * subtracted from *allowance, and the copy fails when that becomes negative. The result, the caller's, is
 * {"volumes": the new copies by name, "problems": why the others have none, "failure"}. */
json_t *agent_copy(const struct backup_setup *setup, struct chunks *to, const json_t *order,
                   int64_t *allowance);

#endif
