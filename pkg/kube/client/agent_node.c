/* See agent_node.h. */
#include "client/agent_node.h"

#include "client/kube.h"
#include "codec/json.h"

#include <string.h>

bool node_is_agent(const json_t *node)
{
    return kube_annotation(node, AGENT_KEY) != NULL;
}

bool node_is_allowed(const json_t *node, const char *label)
{
    return !node_is_agent(node) || !strcmp(kube_label(node, label) ?: "", "true");
}

const char *node_katena_version(const json_t *node)
{
    static const char mark[] = "+katena-";
    const char *found = strstr(json_str_or_empty(node, "status", "nodeInfo", "kubeletVersion"), mark);
    return found ? found + strlen(mark) : "";
}

bool agent_has_confirmed_fencing(const json_t *pod, const char *agent)
{
    return !strcmp(kube_condition_status(pod, AGENT_FENCES_POD), "True") &&
           !strcmp(json_str_or_empty(kube_condition(pod, AGENT_FENCES_POD), "message"), agent);
}
