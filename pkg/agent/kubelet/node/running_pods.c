/* See running_pods.h. */
#include "kubelet/node/running_pods.h"

#include "codec/json.h"
#include "kubelet/kubelet_internal.h"

/* The containers of the pod that the labels name, which is added to pods if it is new. NULL: they name none.
 */
static json_t *containers_of(json_t *pods, Cri__Pair *const *labels, size_t count)
{
    const char *uid = cri_pair_get(labels, count, LABEL_POD_UID);
    const char *name = cri_pair_get(labels, count, LABEL_POD_NAME);
    const char *namespace = cri_pair_get(labels, count, LABEL_POD_NAMESPACE);
    if (!uid || !name || !namespace)
        return NULL;
    if (!json_object_get(pods, uid))
        json_object_set_new(pods, uid,
                            json_pack("{s{ss ss ss} s{s[]} s{}}", "metadata", "name", name, "namespace",
                                      namespace, "uid", uid, "spec", "containers", "status"));
    return json_at(json_object_get(pods, uid), "spec", "containers");
}

static int add_sandboxes(struct cri_runtime *rt, json_t *pods, struct err *err)
{
    Cri__ListPodSandboxResponse *found = NULL;
    int rc = rt->ops->list_sandboxes(rt, &found, err);
    for (size_t i = 0; !rc && i < found->n_items; i++)
        if (found->items[i]->state == CRI__POD_SANDBOX_STATE__SANDBOX_READY)
            containers_of(pods, found->items[i]->labels, found->items[i]->n_labels);
    cri_free(found);
    return rc;
}

static int add_containers(struct cri_runtime *rt, json_t *pods, struct err *err)
{
    Cri__ListContainersResponse *found = NULL;
    int rc = rt->ops->list_containers(rt, NULL, &found, err);
    for (size_t i = 0; !rc && i < found->n_containers; i++) {
        const Cri__Container *c = found->containers[i];
        if (c->state == CRI__CONTAINER_STATE__CONTAINER_RUNNING && c->metadata && c->image)
            json_array_append_new(containers_of(pods, c->labels, c->n_labels),
                                  json_pack("{ss ss}", "name", c->metadata->name, "image", c->image->image));
    }
    cri_free(found);
    return rc;
}

int running_pods(struct cri_runtime *rt, json_t **out, struct err *err)
{
    json_auto_t *pods = json_object();
    int rc = add_sandboxes(rt, pods, err) ?: add_containers(rt, pods, err);
    if (rc)
        return rc;
    const char *uid;
    json_t *pod, *items = json_array();
    json_object_foreach(pods, uid, pod) json_array_append(items, pod);
    *out = json_pack("{ss ss s{} so}", "kind", "PodList", "apiVersion", "v1", "metadata", "items", items);
    return 0;
}
