/*
 * PodTopologyLabels admission: a pod that is bound to a node gets the node's topology labels, so that its
 * containers can read them (KEP-4742).
 */
#include "admission/admission.h"

#include "context/profile.h"
#include "object/registry.h"

/* The node's metadata; NULL: there is no such node. The caller owns it. */
static json_t *read_node(struct api_call *call, const char *name)
{
    struct state_object state;
    buf_auto struct buf text = BUF_INIT;
    if (call_find(call, registry_by_resource("", "v1", "nodes"), "", name, &state) ||
        object_open(call->server, &state, &text, NULL))
        return NULL;
    /* Status, which lists the images of a node, is long, and comes later. */
    return json_parse_beginning(buf_str(&text), text.len, "metadata", "managedFields", NULL);
}

void admission_topology(struct api_call *call, json_t *pod)
{
    static const char *const labels[] = {"topology.kubernetes.io/zone", "topology.kubernetes.io/region"};
    const char *name = json_str_or_empty(pod, "spec", "nodeName");
    json_auto_t *node = *name && api_plugin_is_on(PLUGIN_TOPOLOGY_LABELS) ? read_node(call, name) : NULL;
    for (size_t i = 0; i < sizeof(labels) / sizeof(*labels); i++) {
        const char *value = json_str(node, "metadata", "labels", labels[i]);
        if (value)
            json_set_str(json_object_ensure(json_object_ensure(pod, "metadata"), "labels"), labels[i], value);
    }
}
