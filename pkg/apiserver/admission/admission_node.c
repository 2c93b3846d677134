/* Admission of Nodes: no pod is scheduled on one that has never been ready (TaintNodesByCondition), and
 * deleting that of a server gives a warning. */
#include "admission/admission.h"

#include "base/mem.h"
#include "client/kube.h"
#include "context/partition_advice.h"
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

/* In k3s, this also removes the server's member of etcd. */
int admission_node_deletion(struct api_call *call, json_t *nothing)
{
    (void)nothing;
    mem_auto char *warning = partition_deletion_warning(call->server, kube_name(call->live));
    if (warning)
        call_warn(call, "%s", warning);
    return 0;
}
