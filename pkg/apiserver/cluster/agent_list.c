/* See agent_list.h. */
#include "cluster/agent_list.h"

#include "admission/agent_write_plan.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"
#include "context/agent_identity.h"
#include "context/object_bytes.h"
#include "context/object_mention.h"
#include "helpers/network.h"

#include <string.h>

#define VERSION_CHARS "0123456789abcdefghijklmnopqrstuvwxyz.+-~"

static bool is_live(const json_t *members, const char *name)
{
    for (size_t i = 0; name && i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        if (!strcmp(json_str_or_empty(member, "name"), name))
            return json_bool_at(member, "live") || json_bool_at(member, "self");
    }
    return false;
}

/* The agent has written it, and terminals show it. */
static json_t *version_of(const json_t *node)
{
    const char *version = node_katena_version(node);
    return *version && !version[strspn(version, VERSION_CHARS)] ? json_sprintf("%.31s", version) : NULL;
}

static json_t *describe(const json_t *node, const json_t *members)
{
    const char *server = kube_annotation(node, AGENT_SERVER);
    const char *address =
        network_node_ip(node, "InternalIP", IP_V4) ?: network_node_ip(node, "InternalIP", IP_V6);
    return json_pack("{ss ss ss sb ss* ss* so*}", "name", kube_name(node), "key",
                     kube_annotation(node, AGENT_KEY), "phase", AGENT_LIST_PHASE, "live",
                     is_live(members, server), "server", server, "address", address, "version",
                     version_of(node));
}

/* The Nodes that have an annotation of agents and are no members, as a new array. */
static json_t *annotated_nodes(struct api_server *server)
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    buf_auto struct buf prefix = BUF_INIT;
    json_t *nodes = json_array();
    key_encode(&prefix, &(struct resource_key){"", kube_nodes.resource, "", ""});
    struct state_iter *iter = ops->iter_begin(snapshot, prefix.data, prefix.len, NULL, 0);
    for (struct state_object state; ops->iter_next(iter, &state);) {
        json_auto_t *node = object_may_mention(&state, AGENT_KEY) ? object_parse(server, &state, NULL) : NULL;
        if (agent_registration_change(node, NULL, false) &&
            !agent_name_is_member(server, snapshot, kube_name(node)))
            json_array_append(nodes, node);
    }
    ops->iter_end(iter);
    ops->snapshot_end(snapshot);
    return nodes;
}

void agent_list_add(struct api_server *server, json_t *list)
{
    json_auto_t *nodes = annotated_nodes(server);
    const json_t *node;
    size_t i;
    json_array_foreach(nodes, i, node)
    {
        if (node_is_agent(node))
            json_array_append_new(json_array_ensure(list, "agents"), describe(node, json_at(list, "items")));
    }
}
