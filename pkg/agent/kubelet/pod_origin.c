/* See pod_origin.h. */
#include "kubelet/pod_origin.h"

#include "base/mem.h"
#include "kubelet/kubelet_internal.h"

#include <unistd.h>

/* Every release creates the pod's directory before its first sandbox, and removes it after its last. */
bool pod_origin_is_node(const char *data_dir, const char *uid)
{
    mem_auto char *dir = mem_printf("%s/pods/%s", data_dir, uid);
    return *uid && access(dir, F_OK) == 0;
}

bool pod_origin_has_others(const char *data_dir, const char *socket_path)
{
    struct cri_runtime *rt = cri_connect(socket_path);
    Cri__ListPodSandboxResponse *list = NULL;
    bool found = false;
    int rc = rt->ops->list_sandboxes(rt, &list, NULL);
    for (size_t i = 0; !rc && !found && i < list->n_items; i++) {
        const Cri__PodSandbox *sandbox = list->items[i];
        const char *uid = cri_pair_get(sandbox->labels, sandbox->n_labels, LABEL_POD_UID);
        found = uid && sandbox->state == CRI__POD_SANDBOX_STATE__SANDBOX_READY &&
                !pod_origin_is_node(data_dir, uid);
    }
    cri_free(list);
    cri_disconnect(rt);
    return found;
}
