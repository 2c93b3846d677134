/* See attachment_plan.h. */
#include "controller/storage/attachment_plan.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/csi.h"
#include "object/storage.h"

#include <string.h>

bool attachment_wanted_by(const json_t *volume, const json_t *pod)
{
    return !strcmp(json_str_or_empty(volume, "status", "phase"), "Bound") &&
           *json_str_or_empty(pod, "spec", "nodeName") && !kube_pod_terminal(pod) &&
           storage_pod_uses(pod, json_str_or_empty(volume, "spec", "claimRef", "name"));
}

bool attachment_may_share(const json_t *volume)
{
    const json_t *modes = json_at(volume, "spec", "accessModes");
    return csi_lists(modes, "ReadWriteMany") || csi_lists(modes, "ReadOnlyMany");
}

/* Kubernetes takes a volume from a silent node after six minutes. Here such a node goes on with its pods for
 * as long as the cut lasts, so only a person can say that it does not. */
bool attachment_may_detach(const json_t *volume, const json_t *node, bool down)
{
    mem_auto char *name = csi_unique_name(volume);
    return !node || csi_node_given_up(node) ||
           (!down && !csi_lists(json_at(node, "status", "volumesInUse"), name));
}

json_t *attachment_list(const json_t *node, const json_t *volume, bool attached)
{
    mem_auto char *name = csi_unique_name(volume);
    json_t *list = json_array(), *item;
    bool found = false;
    size_t i;
    json_array_foreach(json_at(node, "status", "volumesAttached"), i, item)
    {
        bool same = !strcmp(json_str_or_empty(item, "name"), name);
        found |= same;
        if (attached || !same)
            json_array_append(list, item);
    }
    if (attached && !found)
        json_array_append_new(list, json_pack("{ss ss}", "name", name, "devicePath", ""));
    return list;
}

json_t *attachment_lost_volume(const json_t *attachment, const json_t *node)
{
    if (!csi_is_attachment_name(kube_name(attachment)))
        return NULL;
    return csi_find_attached_volume(json_at(node, "status", "volumesInUse"), attachment)
               ?: csi_find_attached_volume(json_at(node, "status", "volumesAttached"), attachment)
               ?: csi_attached_volume(attachment, "");
}
