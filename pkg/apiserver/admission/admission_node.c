/* TaintNodesByCondition admission: no pod is scheduled on a node that has never been ready. */
#include "admission/admission.h"

#include "client/kube.h"
#include "context/profile.h"

#define NOT_READY "node.kubernetes.io/not-ready"

int admission_node(struct api_call *call, json_t *node)
{
    (void)call;
    bool tainted = !api_profile()->standalone && !strcmp(kube_condition_status(node, "Ready"), "True");
    size_t i;
    const json_t *taint;
    json_array_foreach(json_at(node, "spec", "taints"), i, taint) tainted |=
        !strcmp(json_str_or_empty(taint, "key"), NOT_READY) &&
        !strcmp(json_str_or_empty(taint, "effect"), "NoSchedule");
    if (!tainted)
        json_array_append_new(json_array_ensure(json_object_ensure(node, "spec"), "taints"),
                              json_pack("{ss ss}", "key", NOT_READY, "effect", "NoSchedule"));
    return 0;
}
