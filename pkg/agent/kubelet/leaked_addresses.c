/* See leaked_addresses.h. */
#include "kubelet/leaked_addresses.h"

#include "base/log.h"
#include "base/mem.h"
#include "cri/containerd.h"
#include "cri/host_local.h"
#include "cri/store.h"

#include <string.h>

static bool is_listed(const Cri__ListPodSandboxResponse *sandboxes, const char *id)
{
    for (size_t i = 0; i < sandboxes->n_items; i++)
        if (!strcmp(sandboxes->items[i]->id, id))
            return true;
    return false;
}

/* A running sandbox keeps its addresses, whatever their files say. False: the runtime has not answered. */
static bool drop_those_in_use(struct kubelet *k, json_t *unowned, const Cri__PodSandbox *sandbox)
{
    Cri__PodSandboxStatusResponse *response = NULL;
    if (sandbox->state != CRI__POD_SANDBOX_STATE__SANDBOX_READY)
        return true;
    int rc = k->rt->ops->sandbox_status(k->rt, sandbox->id, &response, NULL);
    const Cri__PodSandboxNetworkStatus *network = !rc && response->status ? response->status->network : NULL;
    if (network)
        json_object_del(unowned, network->ip);
    for (size_t i = 0; network && i < network->n_additional_ips; i++)
        json_object_del(unowned, network->additional_ips[i]->ip);
    cri_free(response);
    return !rc || rc == ERR_NOT_FOUND;
}

bool leaked_addresses_free(struct kubelet *k, json_t *reservations,
                           const Cri__ListPodSandboxResponse *sandboxes)
{
    mem_auto char *endpoint = containerd_socket(k->data_dir);
    json_auto_t *unowned = json_object();
    const char *address;
    json_t *owner;
    /* The database also knows a sandbox that the previous kubelet was creating, or that CRI failed to load.
     */
    json_object_foreach(reservations, address, owner)
    {
        const char *id = json_string_value(owner);
        if (!*id || (!is_listed(sandboxes, id) && store_lacks_container(endpoint, id)))
            json_object_set(unowned, address, owner);
    }
    for (size_t i = 0; json_object_size(unowned) && i < sandboxes->n_items; i++)
        if (!drop_those_in_use(k, unowned, sandboxes->items[i]))
            return false;
    json_object_foreach(unowned, address, owner)
    {
        if (host_local_free(k->data_dir, address, json_string_value(owner)))
            log_info("kubelet", "freed the pod IP %s, which was reserved for no sandbox", address);
    }
    return true;
}
