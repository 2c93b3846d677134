/*
 * The ServiceCIDR controller: marks a ServiceCIDR as ready, and blocks its deletion while a Service has an
 * address that no other one covers. One key for all: there are few, and each depends on the others.
 */
#include "controller/manager_internal.h"

#include "codec/json.h"
#include "object/condition.h"
#include "helpers/network.h"

#include <string.h>

#define FINALIZER "networking.k8s.io/service-cidr-finalizer"

static void service_cidr_event(struct controller *self, const struct watched *kind, enum client_event event,
                               const json_t *object)
{
    (void)object;
    if (kind == self->own || (kind->id == KIND_SERVICE && event != CLIENT_ADDED))
        controller_add(self, "all");
}

static bool covers(const json_t *range, const struct ip *address)
{
    struct ip network;
    return network_range(&network, range, address->family) && ip_within(address, &network);
}

static bool depends_on(const char *text, const json_t *range, const json_t *all)
{
    struct ip address;
    json_t *other;
    size_t i;
    if (!ip_parse(&address, text) || !covers(range, &address))
        return false;
    json_array_foreach(all, i, other)
    {
        if (!kube_deleting(other) && covers(other, &address))
            return false;
    }
    return true;
}

static int tell(struct controller *self, json_t *range, const struct condition *ready, int64_t now_us,
                struct err *err)
{
    return condition_set(range, ready, now_us)
               ? client_update(self->client, &kube_servicecidrs, "status", range, NULL, err)
               : 0;
}

static int let_go(struct controller *self, json_t *range, const json_t *all, int64_t now_us, struct err *err)
{
    static const struct condition waits = {"Ready", false, "Terminating",
                                           "Services still have IP addresses in this range: delete them, or "
                                           "create another ServiceCIDR that covers them"};
    json_auto_t *services = NULL;
    json_t *finalizers = json_at(range, "metadata", "finalizers"), *service;
    size_t i;
    int rc = client_list(self->client, &kube_services, NULL, NULL, NULL, &services, err);
    if (rc)
        return rc;
    json_array_foreach(services, i, service)
    {
        if (depends_on(network_service_ip(service, IP_V4), range, all) ||
            depends_on(network_service_ip(service, IP_V6), range, all))
            return tell(self, range, &waits, now_us, err);
    }
    for (i = json_array_size(finalizers); i-- > 0;)
        if (!strcmp(json_or_empty_(json_array_get(finalizers, i)), FINALIZER))
            json_array_remove(finalizers, i);
    return client_update(self->client, &kube_servicecidrs, NULL, range, NULL, err);
}

/* One write at most, which brings the key here again. */
static int sync_range(struct controller *self, json_t *range, const json_t *all, int64_t now_us,
                      struct err *err)
{
    static const struct condition ready = {"Ready", true, "", "Kubernetes Service CIDR is ready"};
    bool held = kube_has_finalizer(range, FINALIZER);
    if (kube_deleting(range))
        return held ? let_go(self, range, all, now_us, err) : 0;
    if (held)
        return tell(self, range, &ready, now_us, err);
    json_array_append_new(json_array_ensure(json_at(range, "metadata"), "finalizers"),
                          json_string(FINALIZER));
    return client_update(self->client, &kube_servicecidrs, NULL, range, NULL, err);
}

static int service_cidr_sync(struct controller *self, const struct sync_in *in, int64_t *again_us,
                             struct err *err)
{
    (void)again_us;
    json_auto_t *all = NULL;
    json_t *range;
    size_t i;
    int rc = client_list(self->client, &kube_servicecidrs, NULL, NULL, NULL, &all, err);
    json_array_foreach(all, i, range)
    {
        if (sync_range(self, range, all, in->now_us, err))
            rc = err->code;
    }
    return rc;
}

const struct controller_type service_cidr_controller = {
    .name = "service-cidr",
    .account = "service-cidrs-controller",
    .size = sizeof(struct controller),
    .kind = &kube_servicecidrs,
    .event = service_cidr_event,
    .sync = service_cidr_sync,
};
