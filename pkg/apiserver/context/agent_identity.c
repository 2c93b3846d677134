/* See agent_identity.h. */
#include "context/agent_identity.h"

#include "base/mem.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"
#include "validator/registry.h"

#include <string.h>

/* NULL: text has another beginning. */
static const char *after(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) != 0 ? NULL : text + strlen(prefix);
}

/* A member of the group with another kind of name is confined, too: no Node has the empty name. */
const char *agent_name(const struct api_user *user)
{
    for (size_t i = 0; i < user->group_count; i++)
        if (!strcmp(user->groups[i], AGENTS_GROUP))
            return after(user->name, AGENT_USER_PREFIX) ?: "";
    return NULL;
}

const char *agent_uid(const struct api_user *user)
{
    const char *uid = NULL;
    for (size_t i = 0; !uid && i < user->group_count; i++)
        uid = after(user->groups[i], AGENT_UID_GROUP_PREFIX);
    return uid ?: "";
}

bool agent_name_is_member(struct api_server *server, struct state_snapshot *snapshot, const char *name)
{
    const struct resource_key key = {REGISTRY_GROUP, REGISTRY_VALIDATORS, "", name};
    struct state_object state;
    return !ledger_store_ops(server->ledger)->get(snapshot, &key, &state, NULL);
}

json_t *agent_find_in(struct api_server *server, struct state_snapshot *snapshot, const char *name)
{
    const struct resource_key key = {"", kube_nodes.resource, "", name};
    struct state_object state;
    if (!*name || ledger_store_ops(server->ledger)->get(snapshot, &key, &state, NULL))
        return NULL;
    json_auto_t *node =
        json_parse_beginning(state.content, state.content_len, "metadata", "managedFields", NULL);
    bool found = node_is_agent(node) && !kube_deleting(node) && !agent_name_is_member(server, snapshot, name);
    return found ? json_incref(node) : NULL;
}

json_t *agent_find(struct api_server *server, const char *name)
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    json_t *node = agent_find_in(server, snapshot, name);
    ops->snapshot_end(snapshot);
    return node;
}

static enum client_liveness member_liveness(struct ledger *ledger, const char *node)
{
    mem_auto struct ledger_validator *validators = mem_alloc(REGISTRY_MAX * sizeof(*validators));
    size_t count = ledger_validators(ledger, validators, REGISTRY_MAX);
    for (size_t i = 0; i < count && i < REGISTRY_MAX; i++)
        if (!strcmp(validators[i].name, node))
            return validators[i].live || validators[i].self ? CLIENT_LIVE : CLIENT_DOWN;
    return CLIENT_LIVENESS_UNKNOWN;
}

enum client_liveness api_liveness_in(struct api_server *server, struct state_snapshot *snapshot,
                                     const char *node)
{
    enum client_liveness liveness = member_liveness(server->ledger, node);
    if (liveness != CLIENT_LIVENESS_UNKNOWN)
        return liveness;
    json_auto_t *agent = snapshot ? agent_find_in(server, snapshot, node) : agent_find(server, node);
    const char *through = kube_annotation(agent, AGENT_SERVER);
    if (through &&
        (!strcmp(through, server->node_name) || member_liveness(server->ledger, through) == CLIENT_LIVE))
        return CLIENT_LIVE;
    return agent ? CLIENT_DOWN : CLIENT_LIVENESS_UNKNOWN;
}

bool agent_is_registered(struct api_server *server, const struct api_user *user)
{
    json_auto_t *node = agent_find(server, agent_name(user) ?: "");
    return node && !strcmp(kube_uid(node), agent_uid(user));
}

int agent_refuse_removed(const struct api_user *user, struct err *err)
{
    return err_set(err, ERR_FORBIDDEN, "the agent \"%s\" was removed from the cluster", agent_name(user));
}
