/* See unreachable.h. */
#include "helpers/partition/unreachable.h"

#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"

#include <string.h>

json_t *unreachable_among(struct client *client, const json_t *nodes, bool *doubtful)
{
    json_t *names = json_object(), *node;
    size_t i;
    *doubtful = false;
    json_array_foreach(nodes, i, node)
    {
        enum client_liveness liveness = client_liveness(client, kube_name(node));
        bool lost = !strcmp(kube_condition_status(node, "Ready"), "Unknown");
        if (liveness == CLIENT_LIVE || (liveness == CLIENT_LIVENESS_UNKNOWN && !lost))
            continue;
        json_object_set_new(names, kube_name(node), json_true());
        *doubtful |= !lost && !node_is_agent(node); /* an agent creates no pods while it is away */
    }
    return names;
}

int unreachable_find(struct client *client, json_t **names, bool *doubtful, struct err *err)
{
    json_auto_t *nodes = NULL;
    int rc = client_list(client, &kube_nodes, NULL, NULL, NULL, &nodes, err);
    *names = unreachable_among(client, nodes, doubtful);
    return rc;
}

bool unreachable_matters(const json_t *pod)
{
    return !strcmp(json_str_or_empty(kube_controller(pod), "kind"), "StatefulSet");
}
