/*
 * See ingresses.h. The members of the index:
 *
 *     "classes"  the IngressClasses by name
 *     "served"   true: katena's ingress listens on some node
 *     "ports"    "NAMESPACE/SERVICE": {number or name of a port: its name}, or true for an ExternalName
 *     "blocked"  "NAMESPACE/SERVICE": true if it has an annotation that blocks the paths to it
 *     "serving"  "NAMESPACE/SERVICE": {name of a port: true} where requests are taken, or wake a workload
 */
#include "health/ingresses.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "health/problem.h"
#include "helpers/sleep.h"
#include "ingress/annotations.h"
#include "ingress/plan.h"

static void add_class(json_t *index, const json_t *class)
{
    json_object_set_new(json_object_ensure(index, "classes"), kube_name(class), json_deep_copy(class));
}

static void add_node(json_t *index, const json_t *node)
{
    if (kube_annotation(node, NETWORK_INGRESS_PORTS))
        json_object_set_new(index, "served", json_true());
}

static void add_service(json_t *index, const json_t *service)
{
    bool external = !strcmp(json_str_or_empty(service, "spec", "type"), "ExternalName");
    json_t *ports = external ? json_true() : json_object(), *port;
    char key[KUBE_KEY_MAX];
    size_t i;
    kube_key(key, service);
    json_object_set_new(json_object_ensure(index, "ports"), key, ports);
    if (ingress_service_restriction(service))
        json_object_set_new(json_object_ensure(index, "blocked"), key, json_true());
    json_array_foreach(external ? NULL : json_at(service, "spec", "ports"), i, port)
    {
        const char *name = json_str_or_empty(port, "name");
        mem_auto char *number = mem_printf("%lld", (long long)json_int_or(0, port, "port"));
        if (strcmp(json_str(port, "protocol") ?: "TCP", "TCP") != 0)
            continue;
        json_set_str(ports, number, name);
        json_set_str(ports, name, name);
        if (sleep_service_is_on_demand(service))
            json_object_set_new(json_object_ensure(json_object_ensure(index, "serving"), key), name,
                                json_true());
    }
}

static bool has_serving_endpoint(const json_t *slice)
{
    const json_t *endpoint;
    size_t i;
    json_array_foreach(json_at(slice, "endpoints"), i, endpoint)
    {
        if (!json_is_false(json_at(endpoint, "conditions", "ready")) ||
            json_bool_at(endpoint, "conditions", "serving"))
            return true;
    }
    return false;
}

static void add_slice(json_t *index, const json_t *slice)
{
    const json_t *port;
    size_t i;
    if (!has_serving_endpoint(slice))
        return;
    mem_auto char *key =
        mem_printf("%s/%s", kube_namespace(slice), kube_label(slice, INGRESS_SLICE_LABEL) ?: "");
    json_t *serving = json_object_ensure(json_object_ensure(index, "serving"), key);
    json_array_foreach(json_at(slice, "ports"), i, port)
        json_object_set_new(serving, json_str_or_empty(port, "name"), json_true());
}

const struct problem_ingress_source problem_ingress_sources[] = {
    {"networking.k8s.io", "ingressclasses", add_class},
    {"", "nodes", add_node},
    {"", "services", add_service},
    {"discovery.k8s.io", "endpointslices", add_slice},
    {0},
};

/* The name of a backend's Service if that cannot answer; else NULL. Other controllers may serve an
 * ExternalName. */
static const char *dead_service(const json_t *index, const json_t *ingress, const json_t *backend, bool ours)
{
    const char *name = json_str(backend, "service", "name");
    if (!name)
        return NULL;
    long long number = json_int_or(0, backend, "service", "port", "number");
    mem_auto char *key = mem_printf("%s/%s", kube_namespace(ingress), name);
    mem_auto char *port = number ? mem_printf("%lld", number)
                                 : mem_strdup(json_str_or_empty(backend, "service", "port", "name"));
    const char *port_name = json_str(index, "ports", key, port);
    if (json_bool_at(index, "ports", key) || (ours && json_at(index, "blocked", key)))
        return ours ? name : NULL;
    return port_name && json_at(index, "serving", key, port_name) ? NULL : name;
}

static const char *first_dead_service(const json_t *index, const json_t *ingress, bool ours)
{
    const char *dead = dead_service(index, ingress, json_at(ingress, "spec", "defaultBackend"), ours);
    const json_t *rule, *path;
    size_t i, k;
    json_array_foreach(json_at(ingress, "spec", "rules"), i, rule)
    {
        json_array_foreach(json_at(rule, "http", "paths"), k, path) dead =
            dead ?: dead_service(index, ingress, json_at(path, "backend"), ours);
    }
    return dead;
}

/* katena's ingress gives no address to an Ingress whose paths it has closed. */
bool problem_judge_ingress(json_t *problems, const json_t *ingress, const json_t *index)
{
    bool ours = json_bool_at(index, "served") && ingress_is_ours(ingress, json_at(index, "classes"));
    const char *dead = first_dead_service(index, ingress, ours);
    bool closed = ours && !json_array_size(json_at(ingress, "status", "loadBalancer", "ingress"));
    if (kube_deleting(ingress) || (!dead && !closed))
        return true;
    mem_auto char *key = mem_printf("%s/%s", kube_namespace(ingress), dead ?: "");
    mem_auto char *detail =
        dead && !(ours && json_at(index, "blocked", key))
            ? mem_printf("Service %s does not exist, or has no ready pod for that port.", dead)
            : mem_strdup("It is not served. See its Events for the reason.");
    problem_of_object(problems, PROBLEM_INGRESS_UNAVAILABLE, ingress, "responds with 503", detail);
    return false;
}
