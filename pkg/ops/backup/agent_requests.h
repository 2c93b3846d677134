/*
 * The requests of agents for a copy of their volumes, at a drain or a shutdown (AGENT_BACKUP_NOW). Each waits
 * for a round. The response is {"NAMESPACE/CLAIM": why it has no new copy, or ""}, and empty if another
 * server copies them. Any thread.
 */
#ifndef KATENA_BACKUP_AGENT_REQUESTS_H
#define KATENA_BACKUP_AGENT_REQUESTS_H

#include "blob/peer_rpc.h"
#include "reconcile/reconciler.h"

struct agent_requests;

/* A request wakes rounds. */
struct agent_requests *agent_requests_start(struct peer_rpc *rpc, struct reconciler *rounds);
void agent_requests_stop(struct agent_requests *requests); /* the others may still be called */
void agent_requests_free(struct agent_requests *requests);

bool agent_requests_waiting(struct agent_requests *requests);
/* The agents that a round which begins now has to answer, as members of a new object. */
json_t *agent_requests_take(struct agent_requests *requests);
/* For a round that was interrupted: the next one takes them again. */
void agent_requests_put_back(struct agent_requests *requests, const json_t *taken);
/* outcomes has the responses by agent. failure, unless NULL, is why no restore point was written. */
void agent_requests_answer(struct agent_requests *requests, const json_t *taken, const json_t *outcomes,
                           const char *failure);

#endif
