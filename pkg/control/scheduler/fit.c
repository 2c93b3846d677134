/*
 * The scheduler's filters (Kubernetes' filter plugins): whether a pod fits on a node; see decide.h. The
 * messages are those of k8s.io/kubernetes/pkg/scheduler/framework, because users search for them.
 */
#include "scheduler/decide_internal.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/network.h"
#include "helpers/node_features.h"

#include <stdio.h>
#include <string.h>

void sched_count_reason(json_t *reasons, const char *text)
{
    json_set_int(reasons, text, json_int_or(0, reasons, text) + 1);
}

/* A cordon is a taint by another name, and can be tolerated as that. */
static bool tolerates_cordon(const json_t *pod)
{
    json_auto_t *taint =
        json_pack("{ss ss}", "key", "node.kubernetes.io/unschedulable", "effect", "NoSchedule");
    size_t i;
    json_t *toleration;
    json_array_foreach(json_at(pod, "spec", "tolerations"), i, toleration)
    {
        if (kube_tolerates(toleration, taint))
            return true;
    }
    return false;
}

/* The address of any interface conflicts with each address. */
static bool ports_free(const struct sched_node *node, const struct sched_pod *facts)
{
    size_t i;
    json_t *want;
    json_array_foreach(facts->ports, i, want)
    {
        char protocol[16], address[64], used_protocol[16], used_address[64];
        int port, used_port;
        if (sscanf(json_string_value(want), "%15s %63s %d", protocol, address, &port) != 3)
            continue;
        const char *used;
        json_t *users;
        json_object_foreach(node->ports, used, users)
        {
            if (sscanf(used, "%15s %63s %d", used_protocol, used_address, &used_port) != 3)
                continue;
            bool same_address = !strcmp(address, used_address) || !strcmp(address, "0.0.0.0") ||
                                !strcmp(used_address, "0.0.0.0");
            if (port == used_port && same_address && !strcmp(protocol, used_protocol))
                return false;
        }
    }
    return true;
}

/* Pods of a node have a target in common only if they all just read. */
static bool disks_free(const struct sched_node *node, const struct sched_pod *facts)
{
    size_t i;
    json_t *want;
    json_array_foreach(facts->disks, i, want)
    {
        const char *text = json_string_value(want), *iqn = strchr(text, ' ');
        mem_auto char *written = mem_printf("rw%s", iqn), *read = mem_printf("ro%s", iqn);
        if (json_object_get(node->disks, written) ||
            (!strcmp(text, written) && json_object_get(node->disks, read)))
            return false;
    }
    return true;
}

static enum sched_fit worse(enum sched_fit a, enum sched_fit b)
{
    return a > b ? a : b;
}

/* One resource; when it is short, even an empty node may not do. */
static enum sched_fit resource_fits(json_t *reasons, const char *name, int64_t want, int64_t used,
                                    int64_t have)
{
    if (want <= 0 || want <= have - used)
        return SCHED_FITS;
    mem_auto char *text = mem_printf("Insufficient %s", name);
    sched_count_reason(reasons, text);
    return want > have ? SCHED_UNFIT : SCHED_FULL;
}

/* Every resource that is short is told. */
static enum sched_fit resources_fit(json_t *reasons, const struct sched_node *node,
                                    const struct sched_pod *facts)
{
    const struct sched_resources *want = &facts->requests, *used = &node->requested,
                                 *have = &node->allocatable;
    enum sched_fit fit = SCHED_FITS;
    if (node->pod_count + 1 > node->allocatable_pods) {
        sched_count_reason(reasons, "Too many pods");
        fit = SCHED_FULL;
    }
    fit = worse(fit, resource_fits(reasons, "cpu", want->cpu_milli, used->cpu_milli, have->cpu_milli));
    fit = worse(fit, resource_fits(reasons, "memory", want->memory, used->memory, have->memory));
    fit = worse(
        fit, resource_fits(reasons, "ephemeral-storage", want->ephemeral, used->ephemeral, have->ephemeral));
    const char *name;
    json_t *value;
    json_object_foreach(want->extended, name, value) fit =
        worse(fit, resource_fits(reasons, name, json_integer_value(value),
                                 json_int_or(0, used->extended, name), json_int_or(0, have->extended, name)));
    return fit;
}

/* What is so whichever pods are there. */
static const char *node_refuses(const struct sched_node *node, const struct sched_attempt *a)
{
    const json_t *pod = a->pod;
    if (a->choice.affinity && sched_node_unnamed(node, pod))
        return "node(s) didn't satisfy plugin(s) [NodeAffinity]";
    if (node->unschedulable && !tolerates_cordon(pod))
        return "node(s) were unschedulable";
    if (node->taints && !sched_tolerates(node, pod))
        return "node(s) had untolerated taint(s)";
    if (node->unreachable)
        return "node(s) were unreachable";
    if (!sched_choice_takes(&a->choice, node))
        return "node(s) didn't match Pod's node affinity/selector";
    const struct need *need = a->needs ? needs_unmet(a->needs, pod, node->told) : NULL;
    return need ? need->unmet : NULL;
}

/* The filters in Kubernetes' order; the first that refuses the node is the one that is told. */
static enum sched_fit fit_as_it_is(const struct sched_attempt *a, const struct sched_node *node,
                                   json_t *reasons)
{
    const char *reason = node_refuses(node, a);
    bool resolvable = false;
    if (!reason && a->facts->ports && network_ingress_blocks(node->ingress_ports, a->pod))
        reason = "node(s) didn't have free ports for the requested pod ports (in use by the ingress)";
    if (!reason && !ports_free(node, a->facts)) {
        reason = "node(s) didn't have free ports for the requested pod ports";
        resolvable = true;
    }
    if (!reason) {
        enum sched_fit fit = resources_fit(reasons, node, a->facts);
        if (fit != SCHED_FITS)
            return fit;
        bool available = disks_free(node, a->facts);
        reason = available ? sched_claims_refuse(a->claims, a->model, a->pod, node)
                           : "node(s) had no available disk";
        resolvable = !available || sched_claims_taken(a->claims);
    }
    if (!reason)
        reason = sched_topology_refuses(a->topology, node, &resolvable);
    if (!reason) {
        reason = sched_devices_refuse(a->devices, node);
        resolvable = false;
    }
    if (!reason)
        return SCHED_FITS;
    sched_count_reason(reasons, reason);
    return resolvable ? SCHED_FULL : SCHED_UNFIT;
}

/* Room is kept from pods of the same priority or less. */
static bool keeps_room(const struct sched_attempt *a, const struct sched_pod *nominated,
                       const struct sched_node *node)
{
    return nominated->priority >= a->facts->priority && strcmp(nominated->uid, a->facts->uid) != 0 &&
           !strcmp(nominated->node, node->name);
}

enum sched_fit sched_fit(const struct sched_attempt *a, const struct sched_node *node, json_t *reasons)
{
    struct sched_node *trial = NULL;
    for (const struct sched_pod *p = a->model->nominated; p; p = p->chain) {
        if (!keeps_room(a, p, node))
            continue;
        trial = trial ? trial : sched_node_trial(node);
        sched_node_account(trial, p, 1);
        sched_topology_account(a->topology, p, node, 1);
    }
    enum sched_fit fit = fit_as_it_is(a, trial ? trial : node, reasons);
    if (!trial)
        return fit;
    for (const struct sched_pod *p = a->model->nominated; p; p = p->chain) {
        if (keeps_room(a, p, node))
            sched_topology_account(a->topology, p, node, -1);
    }
    sched_node_free(trial);
    /* They may never come, so the pod must not need them. */
    return fit == SCHED_FITS ? fit_as_it_is(a, node, reasons) : fit;
}
