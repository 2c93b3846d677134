/*
 * Authorization and admission for agents (docs/security/agents.md). They build on those for external kubelets
 * (kubelets.h), but also hold for requests in process, and no binding widens them. agent_scope.c decides
 * which objects an agent may access, agent_writes.c what it may write there. Any thread.
 */
#ifndef KATENA_ADMISSION_AGENT_SCOPE_H
#define KATENA_ADMISSION_AGENT_SCOPE_H

#include "context/agent_identity.h"
#include "context/call.h"

/* Whether RBAC allows an agent a request for a resource, and the object concerns its node: 0 or
 * ERR_FORBIDDEN. field_selector and err may be NULL. */
int agent_authorize(struct api_server *server, const struct api_user *user,
                    const struct rbac_attributes *attributes, const char *field_selector, struct err *err);

/* Steps of admission for the writes of agents. */
int admission_agent_claim_status(struct api_call *call, json_t *claim);
int admission_agent_event(struct api_call *call, json_t *event);
int admission_agent_finalizers(struct api_call *call, json_t *object);
int admission_agent_node(struct api_call *call, json_t *node);
int admission_agent_pod(struct api_call *call, json_t *pod);
int admission_agent_size(struct api_call *call, json_t *object);
int admission_agent_snapshot_status(struct api_call *call, json_t *snapshot);
int admission_agent_volume(struct api_call *call, json_t *volume);

/* For all writers: only a server changes the annotations that register an agent. */
int admission_agent_registration(struct api_call *call, json_t *node);
/* Likewise: refuses a ClaimSnapshot of a volume on an agent that would not take it. */
int admission_agent_snapshot(struct api_call *call, json_t *snapshot);

#endif
