/* See pod_origin.h. */
#include "kubelet/pod_origin.h"

#include "base/mem.h"
#include "cri/external.h"
#include "kubelet/kubelet_internal.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Containers, and the sandboxes of releases up to 0.11.0, lack the label. But every release creates the pod's
 * directory before its first sandbox, and removes it after its last. */
bool pod_origin_is_node(const char *data_dir, Cri__Pair *const *labels, size_t count)
{
    const char *uid = cri_pair_get(labels, count, LABEL_POD_UID);
    const char *creator = cri_pair_get(labels, count, LABEL_DATA_DIR);
    if (!uid || !*uid)
        return false;
    mem_auto char *dir = mem_printf("%s/pods/%s", data_dir, uid);
    return (creator && !strcmp(creator, data_dir)) || !access(dir, F_OK);
}

bool pod_origin_has_others(const char *data_dir, const char *socket_path)
{
    Cri__ListPodSandboxResponse *list = cri_peek_sandboxes(socket_path);
    mem_auto char *resolved = realpath(data_dir, NULL); /* as the kubelet has it */
    bool found = false;
    for (size_t i = 0; list && !found && i < list->n_items; i++) {
        const Cri__PodSandbox *sandbox = list->items[i];
        found = sandbox->state == CRI__POD_SANDBOX_STATE__SANDBOX_READY &&
                cri_pair_get(sandbox->labels, sandbox->n_labels, LABEL_POD_UID) &&
                !pod_origin_is_node(resolved ?: data_dir, sandbox->labels, sandbox->n_labels);
    }
    cri_free(list);
    return found;
}
