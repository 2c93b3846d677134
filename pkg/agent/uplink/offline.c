/*
 * What an agent without a server changes in its own cache, so that Services and names lead to its pods, which
 * have new addresses after a reboot. The next server replaces all of it, because the digests differ; the
 * kubelet then writes the statuses again.
 */
#include "uplink/uplink_internal.h"

#include "base/mem.h"
#include "base/neighbour.h"
#include "client/agent_node.h"
#include "codec/json.h"
#include "helpers/network.h"
#include "helpers/partition/eviction.h"
#include "object/patch/patch.h"
#include "object/registry.h"
#include "uplink/uplink_plan.h"

#define REPORT_S 10

/* Sites behind NAT often have the same subnet. */
json_t *uplink__far_nodes(const struct uplink *u)
{
    const struct feed *nodes = cache_feed(u, "nodes");
    json_auto_t *own = cache_get(nodes, u->o.node_name);
    enum ip_family family = ip_family_of(json_str_or_empty(own, "spec", "podCIDR"));
    json_t *far = json_object(), *text;
    const char *name;
    json_object_foreach(nodes->texts, name, text)
    {
        json_auto_t *node = cache_parse(text);
        const char *address = network_node_ip(node, "InternalIP", family);
        bool same_site =
            !strcmp(kube_annotation(node, AGENT_SITE) ?: "", kube_annotation(own, AGENT_SITE) ?: "");
        if (strcmp(name, u->o.node_name) != 0 && (!same_site || (address && !neighbour_at(address))))
            json_object_set_new(far, name, json_true());
    }
    return far;
}

/* pod NULL: all slices. */
static void update_slices(struct uplink *u, const json_t *pod)
{
    struct feed *slices = cache_feed(u, "endpointslices");
    json_auto_t *texts = slices ? json_copy(slices->texts) : NULL, *far = uplink__far_nodes(u);
    const char *key;
    json_t *text;
    json_object_foreach(texts, key, text)
    {
        if (!strstr(json_or_empty_(text), kube_uid(pod)))
            continue;
        json_auto_t *slice = cache_parse(text);
        mem_auto char *owner =
            mem_printf("%s/%s", kube_namespace(slice), kube_label(slice, "kubernetes.io/service-name") ?: "");
        json_auto_t *service = cache_get(cache_feed(u, "services"), owner);
        if (pod)
            uplink_plan_follow_pod(slice, pod, service);
        uplink_plan_avoid_nodes(slice, far);
        cache_put(u, slices, key, slice);
    }
}

void offline_avoid_tunnel(struct uplink *u)
{
    update_slices(u, NULL);
}

int offline_patch_status(struct uplink *u, const struct client_request *request, json_t **out,
                         struct err *err)
{
    struct feed *own = cache_feed(u, AGENT_OWN_PODS), *all = cache_feed(u, "pods");
    mem_auto char *key = mem_printf("%s/%s", request->namespace, request->name);
    json_auto_t *before = cache_get(own, key);
    if (!before || strcmp(kube_uid(before), kube_uid(request->body)) != 0)
        return err_set(err, ERR_NOT_FOUND, "pods \"%s\" not found", request->name);
    int rc =
        patch_strategic(registry_by_resource("", "v1", "pods")->message, before, request->body, out, err);
    if (rc)
        return rc;
    cache_put(u, own, key, *out);
    if (all)
        cache_put(u, all, key, *out);
    update_slices(u, *out);
    return 0;
}

/* After a reboot, only the cache knows how a pod has ended. An eviction is the kubelet's to settle. */
void offline_keep_end(struct uplink *u, const char *key, json_t *pod)
{
    json_auto_t *cached = cache_get(cache_feed(u, AGENT_OWN_PODS), key);
    if (!kube_pod_terminal(cached) || kube_pod_terminal(pod) ||
        strcmp(kube_uid(cached), kube_uid(pod)) != 0 || pod_evicted_as_unreachable(cached) ||
        pod_evicted_as_unreachable(pod))
        return;
    json_object_set(pod, "status", json_at(cached, "status"));
    json_object_set(u->unreported, key, cached);
    worker_wake(&u->dialer);
}

/* False: it is worth another try. */
static bool report_end(struct uplink *u, const json_t *pod)
{
    json_auto_t *patch =
        json_pack("{s{ss} sO}", "metadata", "uid", kube_uid(pod), "status", json_at(pod, "status"));
    json_auto_t *request = agent_api_encode(&(struct client_request){.verb = CLIENT_PATCH,
                                                                     .resource = kube_pods,
                                                                     .subresource = "status",
                                                                     .namespace = kube_namespace(pod),
                                                                     .name = kube_name(pod),
                                                                     .patch = CLIENT_PATCH_STRATEGIC,
                                                                     .body = patch});
    int rc = uplink__call(u, request, REPORT_S, NULL, NULL, NULL);
    return !rc || (rc != ERR_TOO_MANY && err_http_status(rc) < 500);
}

int64_t offline_report_ends(struct uplink *u)
{
    pthread_mutex_lock(&u->lock);
    json_auto_t *pods = json_copy(u->unreported);
    pthread_mutex_unlock(&u->lock);
    const char *key;
    json_t *pod;
    json_object_foreach(pods, key, pod)
    {
        if (!report_end(u, pod))
            return REPORT_S * SECOND_US;
        pthread_mutex_lock(&u->lock);
        if (json_object_get(u->unreported, key) == pod)
            json_object_del(u->unreported, key);
        pthread_mutex_unlock(&u->lock);
    }
    return WORKER_NEVER;
}
