/*
 * The PodResources API: reports which container has which devices, for metrics exporters and network plugins.
 */
#include "kubelet/device/devices_internal.h"

#include "client/kube.h"
#include "codec/json.h"
#include "cri/grpc_server.h"
#include "kubelet/device/dra.h"

#include <string.h>

static json_t *granted_to(struct devices *d, const json_t *pod, const json_t *container)
{
    json_t *list = json_array(), *grant;
    size_t i;
    pthread_mutex_lock(&d->lock);
    json_array_foreach(d->grants, i, grant)
    {
        if (!strcmp(json_str_or_empty(grant, "pod"), kube_uid(pod)) &&
            json_equal(json_at(grant, "container"), json_at(container, "name")))
            json_array_append_new(list,
                                  json_pack("{ss so}", "resource_name", json_str_or_empty(grant, "resource"),
                                            "device_ids", json_deep_copy(json_at(grant, "ids"))));
    }
    pthread_mutex_unlock(&d->lock);
    return list;
}

static json_t *of_container(struct devices *d, const json_t *pod, const json_t *container)
{
    return json_pack("{ss so so}", "name", json_str_or_empty(container, "name"), "devices",
                     granted_to(d, pod, container), "dynamic_resources",
                     dra_of_container(d->kubelet->dra, kube_uid(pod), container));
}

static json_t *of_pod(struct devices *d, const json_t *pod)
{
    json_t *containers = json_array(), *container;
    size_t i;
    json_array_foreach(json_at(pod, "spec", "initContainers"), i, container)
    {
        if (!strcmp(json_str_or_empty(container, "restartPolicy"), "Always"))
            json_array_append_new(containers, of_container(d, pod, container));
    }
    json_array_foreach(json_at(pod, "spec", "containers"), i, container)
        json_array_append_new(containers, of_container(d, pod, container));
    return json_pack("{ss ss so}", "name", kube_name(pod), "namespace", kube_namespace(pod), "containers",
                     containers);
}

/* named NULL: of all. */
static json_t *of_pods(struct devices *d, const json_t *named)
{
    json_auto_t *pods = kubelet_active_pods(d->kubelet);
    json_t *list = json_array(), *pod;
    size_t i;
    json_array_foreach(pods, i, pod)
    {
        if (!named || (!strcmp(kube_name(pod), json_str_or_empty(named, "name")) &&
                       !strcmp(kube_namespace(pod), json_str_or_empty(named, "namespace"))))
            json_array_append_new(list, of_pod(d, pod));
    }
    return json_pack("{so}", "pods", list);
}

static int put(struct buf *out, const ProtobufCMessageDescriptor *type, const json_t *value)
{
    ProtobufCMessage *message = plugin_message_new(type, value);
    buf_reserve(out, protobuf_c_message_get_packed_size(message));
    out->len += protobuf_c_message_pack(message, (uint8_t *)out->data + out->len);
    protobuf_c_message_free_unpacked(message, NULL);
    return 0;
}

static int list_pods(const struct grpc_served *call)
{
    json_auto_t *answer = of_pods(call->arg, NULL);
    return put(call->answer, &plugin__pods_resources__descriptor, answer);
}

static int get_pod(const struct grpc_served *call)
{
    json_auto_t *named = plugin_message_read(&plugin__pod_name__descriptor, call->request, call->len);
    json_auto_t *answer = named ? of_pods(call->arg, named) : NULL;
    if (json_array_size(json_at(answer, "pods")) != 1)
        return err_set(call->err, ERR_NOT_FOUND, "pod %s in namespace %s not found",
                       json_str_or_empty(named, "name"), json_str_or_empty(named, "namespace"));
    return put(call->answer, &plugin__pods_resources__descriptor, answer);
}

static int list_healthy(const struct grpc_served *call)
{
    struct devices *d = call->arg;
    json_auto_t *answer = json_object();
    const char *id;
    json_t *healthy;
    pthread_mutex_lock(&d->lock);
    for (const struct device_plugin *plugin = d->plugins; plugin; plugin = plugin->next) {
        json_object_foreach(plugin->health, id, healthy)
        {
            if (json_is_true(healthy))
                json_array_append_new(
                    json_array_ensure(answer, "devices"),
                    json_pack("{ss s[s]}", "resource_name", plugin->resource, "device_ids", id));
        }
    }
    pthread_mutex_unlock(&d->lock);
    return put(call->answer, &plugin__allocatable__descriptor, answer);
}

const struct grpc_server_method devices__reports[] = {
    {"/v1.PodResourcesLister/List", list_pods},
    {"/v1.PodResourcesLister/Get", get_pod},
    {"/v1.PodResourcesLister/GetAllocatableResources", list_healthy},
    {0},
};
