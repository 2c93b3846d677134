/*
 * The identity of agents. The certificate of one names the user system:node:NAME, the group AGENTS_GROUP, and
 * a group with the UID of its Node. It is valid while that Node exists. Any thread.
 */
#ifndef KATENA_CONTEXT_AGENT_IDENTITY_H
#define KATENA_CONTEXT_AGENT_IDENTITY_H

#include "client/client.h"
#include "context/shared.h"

#define AGENT_USER_PREFIX "system:node:"
#define AGENTS_GROUP "system:katena:agents"
#define AGENT_UID_GROUP_PREFIX "system:katena:agent:"
#define AGENT_REGISTRAR "system:apiserver" /* the user as which servers write what registers an agent */

/* The node name of an agent, borrowed; NULL: the user is not in AGENTS_GROUP. */
const char *agent_name(const struct api_user *user);
/* The UID of its Node, borrowed; "" if the user has none. */
const char *agent_uid(const struct api_user *user);

/* Whether the user is an agent that has not been removed. */
bool agent_is_registered(struct api_server *server, const struct api_user *user);

/* A member is never an agent, whatever an earlier release or a stolen server has written on its Node. */
bool agent_name_is_member(struct api_server *server, struct state_snapshot *snapshot, const char *name);

/* The Node of an agent, the caller's, of which only the metadata is certain to be there. NULL: there is no
 * such agent, or it is being deleted. */
json_t *agent_find(struct api_server *server, const char *name);
json_t *agent_find_in(struct api_server *server, struct state_snapshot *snapshot, const char *name);

/* Of a server, or of an agent, which is reachable through the server that has its connection. snapshot NULL:
 * at the head. */
enum client_liveness api_liveness_in(struct api_server *server, struct state_snapshot *snapshot,
                                     const char *node);

/* api_authorize refuses an agent every resource, because its role is safe only together with the checks of
 * admission/agent_scope.h. This is the part that those begin with. */
int api_authorize_by_rbac(struct api_server *server, const struct api_user *user,
                          const struct rbac_attributes *attributes, struct err *err);

/* Both return ERR_FORBIDDEN. */
int agent_refuse_removed(const struct api_user *user, struct err *err);
int agent_refuse_unrelated(const struct api_user *user, const struct rbac_attributes *attributes,
                           struct err *err);

#endif
