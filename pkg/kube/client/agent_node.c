/* See agent_node.h. */
#include "client/agent_node.h"

#include "client/kube.h"

#include <string.h>

bool node_is_agent(const json_t *node)
{
    return kube_annotation(node, AGENT_KEY) != NULL;
}

bool node_is_allowed(const json_t *node, const char *label)
{
    return !node_is_agent(node) || !strcmp(kube_label(node, label) ?: "", "true");
}
