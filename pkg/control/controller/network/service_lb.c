/*
 * The service load balancer controller: writes to the status of LoadBalancer Services which nodes accept
 * their traffic (service_lb_plan.h), or their addresses from a pool; each node's service proxy follows that
 * status. One key for all, since they compete for ports. The key's kind is ServiceCIDR, which was added
 * together with this controller, so the key is never assigned to a node whose release has no load balancer.
 */
#include "controller/manager_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "controller/network/service_lb_plan.h"
#include "controller/network/service_pool_plan.h"
#include "helpers/address_pool.h"
#include "helpers/cluster_addresses.h"
#include "helpers/network.h"

#include <stdio.h>
#include <string.h>

#define KEY "all"

struct service_lb {
    struct controller base;
    pthread_mutex_t lock;
    json_t *services;   /* "ns/name" of those that it concerns, to whether their slices count */
    json_t *host_ports; /* of service_lb_view */
};

static void service_lb_start(struct controller *self)
{
    struct service_lb *b = (struct service_lb *)self;
    pthread_mutex_init(&b->lock, NULL);
    b->services = json_object();
    b->host_ports = json_object();
}

static void service_lb_stop(struct controller *self)
{
    struct service_lb *b = (struct service_lb *)self;
    pthread_mutex_destroy(&b->lock);
    json_decref(b->services);
    json_decref(b->host_ports);
}

/* Takes value over; NULL removes. Returns whether the object is in the map, or was. */
static bool keep(json_t *map, const json_t *object, json_t *value)
{
    char key[KUBE_KEY_MAX];
    kube_key(key, object);
    return (value ? json_object_set_new(map, key, value) : json_object_del(map, key)) == 0;
}

/* Returns whether the plan may be another now. The lock is held. */
static bool note(struct service_lb *b, const struct watched *kind, enum client_event event,
                 const json_t *object)
{
    bool gone = event == CLIENT_DELETED;
    char key[KUBE_KEY_MAX];
    switch (kind->id) {
    case KIND_SERVICE:
        return keep(b->services, object,
                    !gone && service_lb_concerns(object) ? json_boolean(service_lb_needs_slices(object))
                                                         : NULL);
    case KIND_POD:
        return keep(b->host_ports, object, gone ? NULL : service_lb_host_ports(object));
    case KIND_ENDPOINTSLICE:
        snprintf(key, sizeof(key), "%s/%s", kube_namespace(object),
                 json_str_or_empty(object, "metadata", "labels", "kubernetes.io/service-name"));
        return json_bool_at(b->services, key) || !strcmp(key, "default/kubernetes");
    case KIND_CONFIGMAP: /* a new one may stand for others of its namespace */
        return !strcmp(kube_namespace(object), CLUSTER_ADDRESSES_NAMESPACE) &&
               (event == CLIENT_ADDED || !strcmp(kube_name(object), CLUSTER_ADDRESSES_NAME));
    default:
        return kind->id == KIND_NODE;
    }
}

static void service_lb_event(struct controller *self, const struct watched *kind, enum client_event event,
                             const json_t *object)
{
    struct service_lb *b = (struct service_lb *)self;
    pthread_mutex_lock(&b->lock);
    bool due = note(b, kind, event, object) && json_object_size(b->services);
    pthread_mutex_unlock(&b->lock);
    if (due)
        controller_add(self, KEY);
}

static int read_service(struct controller *self, const char *key, json_t *services, json_t *slices,
                        struct err *err)
{
    json_auto_t *service = NULL, *own = NULL;
    mem_auto char *names = mem_strdup(key);
    const char *namespace, *name;
    kube_key_split(names, &namespace, &name);
    int rc = client_get(self->client, &kube_services, namespace, name, &service, err);
    if (rc)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    json_array_append(services, service);
    if (!service_lb_needs_slices(service))
        return 0;
    mem_auto char *selector = mem_printf("kubernetes.io/service-name=%s", name);
    rc = client_list(self->client, &kube_endpointslices, namespace, selector, NULL, &own, err);
    json_array_extend(slices, own);
    return rc;
}

/* Both stay NULL in a cluster without the ConfigMap. */
static int read_addresses(struct controller *self, json_t **addresses, json_t **api_slices, struct err *err)
{
    int rc = client_get(self->client, &kube_configmaps, CLUSTER_ADDRESSES_NAMESPACE, CLUSTER_ADDRESSES_NAME,
                        addresses, err);
    if (rc)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    return client_list(self->client, &kube_endpointslices, "default", "kubernetes.io/service-name=kubernetes",
                       NULL, api_slices, err);
}

static int write_status(struct controller *self, const json_t *service, struct err *err)
{
    const json_t *condition =
        kube_condition(service, NETWORK_BALANCED) ?: kube_condition(service, ADDRESS_POOL_CONDITION);
    const char *reason = json_str(condition, "reason");
    int rc = client_update(self->client, &kube_services, "status", service, NULL, err);
    if (!rc && reason)
        event_record_kind(self->events, "v1", "Service", service,
                          strcmp(reason, SERVICE_LB_SERVED) != 0 && strcmp(reason, SERVICE_POOL_ASSIGNED) != 0
                              ? EVENT_WARNING
                              : EVENT_NORMAL,
                          reason, "%s", json_str_or_empty(condition, "message"));
    return rc;
}

static int service_lb_sync(struct controller *self, const struct sync_in *in, int64_t *again_us,
                           struct err *err)
{
    (void)again_us;
    struct service_lb *b = (struct service_lb *)self;
    json_auto_t *services = json_array(), *slices = json_array(), *nodes = NULL, *addresses = NULL,
                *api_slices = NULL;
    const char *key;
    json_t *item;
    size_t i;
    pthread_mutex_lock(&b->lock);
    json_auto_t *keys = json_copy(b->services), *host_ports = json_deep_copy(b->host_ports);
    pthread_mutex_unlock(&b->lock);
    int rc = client_list(self->client, &kube_nodes, NULL, NULL, NULL, &nodes, err)
                 ?: read_addresses(self, &addresses, &api_slices, err);
    json_object_foreach(keys, key, item) rc = rc ? rc : read_service(self, key, services, slices, err);
    if (rc)
        return rc;
    const struct service_lb_view view = {.services = services,
                                         .nodes = nodes,
                                         .slices = slices,
                                         .host_ports = host_ports,
                                         .addresses = addresses,
                                         .api_slices = api_slices,
                                         .now_us = in->now_us};
    json_auto_t *changed = service_lb_plan(&view);
    json_array_foreach(changed, i, item)
    {
        if (write_status(self, item, err))
            rc = err->code;
    }
    return rc;
}

const struct controller_type service_lb_controller = {
    .name = "balancer",
    .component = "service-controller",
    .account = "service-controller",
    .needs = NEEDS(KIND_SERVICE) | NEEDS(KIND_NODE) | NEEDS(KIND_POD) | NEEDS(KIND_ENDPOINTSLICE) |
             NEEDS(KIND_CONFIGMAP),
    .size = sizeof(struct service_lb),
    .kind = &kube_servicecidrs,
    .start = service_lb_start,
    .stop = service_lb_stop,
    .event = service_lb_event,
    .sync = service_lb_sync,
};
