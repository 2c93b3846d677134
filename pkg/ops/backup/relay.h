/*
 * Lets an agent read chunks of a backup through this server, while the server has a request open to it
 * (docs/internals/agents.md#backups). Any thread.
 */
#ifndef KATENA_BACKUP_RELAY_H
#define KATENA_BACKUP_RELAY_H

#include "backup/repository.h"
#include "blob/peer_rpc.h"

#include <pthread.h>

struct backup_relay;
struct backup_relay *backup_relay_start(struct peer_rpc *rpc, const char *node);
void backup_relay_stop(struct backup_relay *relay); /* when no grant is open; NULL is fine */

/* The caller sets the first three members, which are borrowed. While it is open, the caller uses the vault
 * and the chunks only under the lock. */
struct backup_grant {
    const char *agent;
    struct repository *vault;
    json_t *chunks; /* that the agent may read, as members */
    pthread_mutex_t lock;

    struct backup_grant *next;
    uint32_t id;
    int readers;
};

/* Adds "server" and "grant" to the question for the agent. */
void backup_grant_open(struct backup_relay *relay, struct backup_grant *grant, json_t *question);
void backup_grant_close(struct backup_relay *relay, struct backup_grant *grant); /* waits for its readers */

/* Sends the question to an agent's service (service.h). */
int backup_ask_agent(struct peer_rpc *rpc, const char *agent, const json_t *question,
                     struct peer_rpc_call **call, struct err *err);

/* ---- on the agent, with that question ---- */

int backup_relay_get(struct peer_rpc *rpc, const json_t *question, const char *chunk, struct buf *out,
                     struct err *err);
/* Makes all chunks of the grant members of `names`. */
int backup_relay_list(struct peer_rpc *rpc, const json_t *question, json_t *names, struct err *err);

#endif
