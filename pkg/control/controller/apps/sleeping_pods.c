/* See sleeping_pods.h. */
#include "controller/apps/sleeping_pods.h"

#include "codec/json.h"
#include "controller/pod_control.h"
#include "helpers/sleep.h"

#include <string.h>

/* mode NULL: they are awake. */
static int annotate(struct controller *self, const json_t *pods, const char *mode, struct err *err)
{
    const json_t *pod;
    size_t i;
    json_array_foreach(pods, i, pod)
    {
        if (!kube_annotation(pod, SLEEP_ASLEEP) == !mode || !kube_pod_active(pod))
            continue;
        json_auto_t *patch = json_pack("{s{ss s{ss? ss}}}", "metadata", "uid", kube_uid(pod), "annotations",
                                       SLEEP_ASLEEP, mode, SLEEP_ON_DEMAND_POD, "true");
        int rc = client_patch(self->client, &kube_pods, NULL, kube_namespace(pod), kube_name(pod),
                              CLIENT_PATCH_MERGE, patch, NULL, err);
        if (rc && rc != ERR_NOT_FOUND)
            return rc;
    }
    return 0;
}

int sleeping_pods_stop(struct controller *self, const json_t *owner, const json_t *pods, const char *mode,
                       struct err *err)
{
    if (!strcmp(mode, SLEEP_MODE_MEMORY))
        return annotate(self, pods, mode, err);
    json_auto_t *active = json_array();
    json_t *pod;
    size_t i;
    json_array_foreach(pods, i, pod)
    {
        if (kube_pod_active(pod))
            json_array_append(active, pod);
    }
    return pods_remove(self, owner, active, err);
}

int sleeping_pods_resume(struct controller *self, const json_t *pods, struct err *err)
{
    return annotate(self, pods, NULL, err);
}
