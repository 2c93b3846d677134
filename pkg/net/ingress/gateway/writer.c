/* See writer.h. What is written follows from the objects alone, so it is the same whichever node writes it.
 */
#include "ingress/gateway/writer.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "ingress/gateway/addresses.h"
#include "ingress/gateway/service.h"
#include "ingress/gateway/status.h"
#include "ingress/mirror.h"

/* Of one pass, for each kind of write. Then a newer plan is taken. */
#define WRITING_US 250000

struct writing {
    struct client *client;
    const struct ingress_world *world;
    int64_t now_us;
    bool failed;
    int64_t spent_us; /* in writes */
};

/* What is put off counts as failed, so that another pass follows. */
static bool is_out_of_time(struct writing *w)
{
    w->failed |= w->spent_us > WRITING_US;
    return w->spent_us > WRITING_US;
}

/* Races with other writers are not worth a line in the log. */
static int note(struct writing *w, int rc, const char *resource, const json_t *object, const struct err *err)
{
    w->failed |= rc != 0;
    if (rc && rc != ERR_CONFLICT && rc != ERR_NOT_FOUND && rc != ERR_EXISTS &&
        !kube_namespace_terminating(err))
        log_warn("ingress", "%s %s: %s", resource, kube_name(object), err->message);
    return rc;
}

/* ERR_CONFLICT also if it is put off. */
static int send_request(struct writing *w, const struct client_request *request, const json_t *object,
                        struct err *err)
{
    if (is_out_of_time(w))
        return err_set(err, ERR_CONFLICT, "put off");
    const int64_t began_us = clock_mono_us();
    const int rc = client_do(w->client, request, NULL, err);
    w->spent_us += clock_mono_us() - began_us;
    return note(w, rc, request->resource.resource, object, err);
}

/* Takes the status, which may be NULL. The version is the one in which the object was read. */
static void write_status(struct writing *w, enum ingress_kind kind, const json_t *object, json_t *status)
{
    struct client_resource resource = *ingress_resource_of(kind);
    const char *version = strchr(json_str_or_empty(object, "apiVersion"), '/');
    struct err err;
    if (!status)
        return;
    json_auto_t *patch = json_pack("{s{sO} so}", "metadata", "resourceVersion",
                                   json_at(object, "metadata", "resourceVersion"), "status", status);
    resource.version = version ? version + 1 : resource.version;
    const struct client_request request = {.verb = CLIENT_PATCH,
                                           .resource = resource,
                                           .subresource = "status",
                                           .namespace = json_str(object, "metadata", "namespace"),
                                           .name = kube_name(object),
                                           .body = patch,
                                           .patch = CLIENT_PATCH_MERGE};
    send_request(w, &request, object, &err);
}

static json_t *class_status(const json_t *class, int64_t now_us)
{
    const bool ours = !strcmp(json_str_or_empty(class, "spec", "controllerName"), GATEWAY_CONTROLLER);
    return ours ? gateway_class_status(class, now_us) : NULL;
}

bool gateway_classes_are_current(const struct ingress_world *world)
{
    json_t *classes = world->objects[INGRESS_GATEWAY_CLASSES], *class;
    const char *name;
    json_object_foreach(classes, name, class)
    {
        json_auto_t *status = class_status(class, 0);
        if (status)
            return false;
    }
    return !world->has_gateway_api || json_object_get(classes, GATEWAY_CLASS);
}

bool gateway_write_classes(struct client *client, const struct ingress_world *world)
{
    struct writing w = {client, world, clock_wall_us(), .failed = false};
    json_t *classes = world->objects[INGRESS_GATEWAY_CLASSES], *class;
    const struct client_resource *resource = ingress_resource_of(INGRESS_GATEWAY_CLASSES);
    const char *name;
    struct err err;
    if (world->has_gateway_api && !json_object_get(classes, GATEWAY_CLASS)) {
        json_auto_t *own =
            json_pack("{ss ss s{ss} s{ss}}", "apiVersion", GATEWAY_GROUP "/v1", "kind", "GatewayClass",
                      "metadata", "name", GATEWAY_CLASS, "spec", "controllerName", GATEWAY_CONTROLLER);
        note(&w, client_create(client, resource, NULL, own, NULL, &err), resource->resource, own, &err);
    }
    json_object_foreach(classes, name, class)
        write_status(&w, INGRESS_GATEWAY_CLASSES, class, class_status(class, w.now_us));
    return !w.failed;
}

/* A Gateway whose class is only missing has the same generation, and so keeps its status. */
bool gateway_release(struct client *client, const struct ingress_world *world, json_t *held)
{
    struct writing w = {client, world, clock_wall_us(), .failed = false};
    json_auto_t *before = json_copy(held);
    const char *key;
    const json_t *gateway;
    json_object_clear(held);
    json_object_foreach(world->objects[INGRESS_GATEWAYS], key, gateway)
    {
        const json_t *classes = world->objects[INGRESS_GATEWAY_CLASSES];
        const bool ours = gateway_is_ours(gateway, classes),
                   was_ours = json_object_get(before, kube_uid(gateway));
        json_t *status = was_ours && !ours ? gateway_released_status(gateway, w.now_us) : NULL;
        if (ours || status ||
            (was_ours && !json_at(classes, json_str_or_empty(gateway, "spec", "gatewayClassName"))))
            json_object_set_new(held, kube_uid(gateway), json_true());
        write_status(&w, INGRESS_GATEWAYS, gateway, status);
    }
    return !w.failed;
}

/* ---- Services ---- */

static const json_t *existing(const struct writing *w, enum ingress_kind kind, const json_t *wanted)
{
    char key[KUBE_KEY_MAX];
    kube_key(key, wanted);
    return json_object_get(w->world->objects[kind], key);
}

static int apply(struct writing *w, enum ingress_kind kind, const json_t *object, struct err *err)
{
    const struct client_request request = {.verb = CLIENT_PATCH,
                                           .resource = *ingress_resource_of(kind),
                                           .namespace = kube_namespace(object),
                                           .name = kube_name(object),
                                           .body = object,
                                           .patch = CLIENT_PATCH_APPLY,
                                           .field_manager = "katena-gateway",
                                           .force = true};
    return send_request(w, &request, object, err);
}

/* Adds the UID of a Service that is needed to `kept`. */
static int write_service(struct writing *w, const struct gateway *gateway, json_t *kept, struct err *err)
{
    json_auto_t *wanted = gateway_service(gateway);
    if (!wanted)
        return 0;
    json_object_set_new(kept, kube_uid(gateway->service), json_true());
    if (!gateway->service && existing(w, INGRESS_SERVICES, wanted))
        return err_set(err, ERR_EXISTS, "it exists, and does not belong to this Gateway");
    if (kube_deleting(gateway->object))
        return 0;
    if (!gateway_service_is_current(gateway->service, wanted) && apply(w, INGRESS_SERVICES, wanted, err))
        return err->code;
    json_auto_t *slices = gateway_slices(w->world, gateway);
    const json_t *slice;
    size_t i;
    json_array_foreach(slices, i, slice)
    {
        if (!gateway_slice_is_current(existing(w, INGRESS_SLICES, slice), slice) &&
            apply(w, INGRESS_SLICES, slice, err))
            return err->code;
    }
    return 0;
}

/* Only while its Gateway is known here; that of a deleted one is the garbage collector's. */
static void delete_unused_services(struct writing *w, const json_t *kept)
{
    const char *key;
    const json_t *service;
    struct err err;
    json_object_foreach(w->world->objects[INGRESS_SERVICES], key, service)
    {
        if (!gateway_service_is_ours(service) || json_object_get(kept, kube_uid(service)) ||
            kube_deleting(service))
            continue;
        const json_t *owner = kube_controller(service);
        mem_auto char *name = mem_printf("%s/%s", kube_namespace(service), json_str_or_empty(owner, "name"));
        json_auto_t *options = json_pack("{s{sO}}", "preconditions", "resourceVersion",
                                         json_at(service, "metadata", "resourceVersion"));
        const json_t *gateway = json_object_get(w->world->objects[INGRESS_GATEWAYS], name);
        if (gateway && gateway_class_is_certain(gateway, service, w->world->objects[INGRESS_GATEWAY_CLASSES]))
            send_request(w,
                         &(struct client_request){.verb = CLIENT_DELETE,
                                                  .resource = kube_services,
                                                  .namespace = kube_namespace(service),
                                                  .name = kube_name(service),
                                                  .body = options},
                         service, &err);
    }
}

/* Each pass begins somewhere else, so that writes that always fail cannot use up the time of all others. */
static size_t in_turn(const struct writing *w, size_t index, size_t count)
{
    return ((size_t)w->now_us + index) % count;
}

static void write_route_statuses(struct writing *w, const struct gateway_plan *plan, int kind)
{
    json_t *routes = w->world->objects[INGRESS_HTTP_ROUTES + kind];
    size_t count;
    mem_auto const char **keys = json_sorted_keys(routes, &count);
    for (size_t i = 0; i < count; i++) {
        const char *key = keys[in_turn(w, i, count)];
        const json_t *route = json_object_get(routes, key);
        write_status(w, INGRESS_HTTP_ROUTES + kind, route,
                     gateway_route_status(route, json_object_get(plan->parents[kind], key), w->now_us));
    }
}

bool gateway_write_all(struct client *client, const struct ingress_world *world,
                       const struct gateway_plan *plan, const char *node)
{
    struct writing w = {client, world, clock_wall_us(), .failed = false}, statuses = w;
    json_auto_t *nodes = gateway_nodes(world, 0), *kept = json_object();
    struct err err;
    const json_t *first = gateway_first_server(nodes);
    if (!world->has_gateway_api ||
        (json_object_size(plan->hosts) && first && strcmp(kube_name(first), node) != 0))
        return true;
    for (size_t i = 0; i < plan->count; i++) {
        const struct gateway *gateway = &plan->gateways[in_turn(&w, i, plan->count)];
        const int rc = write_service(&w, gateway, kept, &err);
        if (rc != ERR_CONFLICT)
            write_status(&statuses, INGRESS_GATEWAYS, gateway->object,
                         gateway_status(world, gateway, rc ? err.message : NULL, w.now_us));
    }
    w.spent_us = 0;
    delete_unused_services(&w, kept);
    for (int kind = 0; kind < GATEWAY_ROUTE_KINDS; kind++) {
        statuses.spent_us = 0;
        write_route_statuses(&statuses, plan, kind);
    }
    return !w.failed && !statuses.failed;
}
