/* See admit_plan.h. */
#include "kubelet/admit_plan.h"

#include "client/kube.h"
#include "codec/json.h"
#include "helpers/network.h"
#include "helpers/placement.h"

#include <stdio.h>
#include <string.h>

#define PRIORITY_CRITICAL 2000000000
#define HOST_PORTS_MAX 1000 /* of one pod: portmap runs iptables several times for each */

#define REFUSAL(reason, text) ((struct admit_refusal){reason, "Pod was rejected: " text})
#define PREDICATE(name, text) REFUSAL(name, "Predicate " name " failed: node(s) " text)
#define CONDITION(type) REFUSAL("Evicted", "The node had condition: [" type "]. ")

static bool is_everywhere(const char *address)
{
    return !*address || !strcmp(address, "0.0.0.0");
}

static bool clash(const json_t *a, const json_t *b)
{
    const char *here = json_str_or_empty(a, "hostIP"), *there = json_str_or_empty(b, "hostIP");
    int64_t port = json_int_or(0, a, "hostPort");
    return port > 0 && port == json_int_or(0, b, "hostPort") &&
           kube_equal(json_at(a, "protocol"), json_at(b, "protocol")) &&
           (is_everywhere(here) || is_everywhere(there) || !strcmp(here, there));
}

/* A new array. */
static json_t *host_ports(const json_t *pod)
{
    json_auto_t *ports = network_pod_ports(pod);
    json_t *found = json_array();
    for (size_t i = 0; i < json_array_size(ports); i++)
        if (json_int_or(0, json_array_get(ports, i), "hostPort") > 0)
            json_array_append(found, json_array_get(ports, i));
    return found;
}

static size_t count_host_ports(const json_t *pod)
{
    json_auto_t *ports = host_ports(pod);
    return json_array_size(ports);
}

bool admit_has_host_ports(const json_t *pod)
{
    return count_host_ports(pod) > 0;
}

/* The array for a port's number in an object of such. */
static json_t *with_number_of(json_t *by_number, const json_t *port)
{
    char number[12];
    snprintf(number, sizeof(number), "%d", (int)json_int_or(0, port, "hostPort"));
    return json_array_ensure(by_number, number);
}

static bool share_a_port(const json_t *pod, const json_t *other)
{
    json_auto_t *wanted = host_ports(pod), *used = host_ports(other), *by_number = json_object();
    json_t *port, *same;
    size_t i, k;
    json_array_foreach(used, i, port) json_array_append(with_number_of(by_number, port), port);
    json_array_foreach(wanted, i, port)
    {
        const json_t *rivals = with_number_of(by_number, port);
        json_array_foreach(rivals, k, same) if (clash(port, same)) return true;
    }
    return false;
}

static bool bears_memory_pressure(const json_t *pod)
{
    json_auto_t *taints =
        json_pack("[{ss ss}]", "key", "node.kubernetes.io/memory-pressure", "effect", "NoSchedule");
    return strcmp(json_str_or_empty(pod, "status", "qosClass"), "BestEffort") != 0 ||
           placement_tolerates(pod, taints, false);
}

struct admit_refusal admit_plan(const json_t *pod, const struct admit_view *view)
{
    bool yields = json_int_or(0, pod, "spec", "priority") < PRIORITY_CRITICAL;
    if (yields && view->disk_pressure)
        return CONDITION("DiskPressure");
    if (yields && view->pid_pressure)
        return CONDITION("PIDPressure");
    if (yields && view->memory_pressure && !bears_memory_pressure(pod))
        return CONDITION("MemoryPressure");
    const char *system = kube_label(pod, "kubernetes.io/os");
    if (system && strcmp(system, "linux") != 0)
        return REFUSAL("PodOSSelectorNodeLabelDoesNotMatch",
                       "Failed to admit pod as the `kubernetes.io/os` label doesn't match node label");
    if (!strcmp(json_str_or_empty(pod, "spec", "os", "name"), "windows"))
        return REFUSAL("PodOSNotSupported", "Failed to admit pod as the OS field doesn't match node OS");
    if (view->node &&
        !placement_selects(pod, kube_name(view->node), json_at(view->node, "metadata", "labels")))
        return PREDICATE("NodeAffinity", "didn't match Pod's node affinity/selector");
    if (!json_bool_at(pod, "spec", "hostNetwork") && count_host_ports(pod) > HOST_PORTS_MAX)
        return REFUSAL("TooManyHostPorts", "It has more than 1000 host ports. Use hostNetwork instead");
    for (size_t i = 0; i < json_array_size(view->others); i++)
        if (share_a_port(pod, json_array_get(view->others, i)))
            return PREDICATE("NodePorts", "didn't have free ports for the requested pod ports");
    json_auto_t *ingress_ports = network_ingress_ports(view->node);
    if (network_ingress_blocks(ingress_ports, pod))
        return PREDICATE("NodePorts",
                         "didn't have free ports for the requested pod ports (in use by the ingress)");
    if (!placement_tolerates(pod, json_at(view->node, "spec", "taints"), true))
        return PREDICATE("TaintToleration", "had taints that the pod didn't tolerate");
    return (struct admit_refusal){0};
}
