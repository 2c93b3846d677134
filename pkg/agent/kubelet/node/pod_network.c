/* See pod_network.h. */
#include "kubelet/node/pod_network.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/network.h"
#include "host/host_ranges.h"
#include "object/condition.h"
#include "object/pod_ranges.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LEASE_NAMESPACE "kube-node-lease"
#define LEASE_NAME_MAX 64
#define TRIES 8 /* of a change that others race with */

struct claim {
    struct client *client;
    const char *node_name;
    const struct registration *registration;
    json_t *node; /* NULL as long as there is none */
    struct pod_ranges ranges;
};

/* What became of the wish for a network. */
enum outcome { CLAIM_OURS, CLAIM_TAKEN, CLAIM_FAILED };

int pod_network_bits(enum ip_family family)
{
    return pod_range_node_bits(family);
}

static int parse_cluster(struct claim *claim, const char *cidr, struct err *err)
{
    return pod_ranges_parse(&claim->ranges, cidr) && pod_range_capacity(claim->ranges.items)
               ? 0
               : err_set(err, ERR_INVALID, "\"%s\" is not a CIDR that is large enough for a node's pods",
                         cidr);
}

/* That of the first family, which stands for both. */
static void print_network(char out[POD_NETWORK_MAX], const struct ip_pair *range, uint32_t index)
{
    const struct ip *cluster = range->items;
    const struct ip network = ip_part(cluster, pod_network_bits(cluster->family), index);
    ip_print_network(out, &network);
}

static void add_second_family(char network[POD_NETWORK_MAX], const struct claim *claim)
{
    struct ip_pair both = {.count = claim->ranges.items[0].count};
    if (both.count < IP_FAMILIES || !ip_parse_network(&both.items[0], network))
        return;
    const struct ip *cluster =
        (pod_ranges_find(&claim->ranges, &both.items[0]) ?: claim->ranges.items)->items;
    both.items[1] =
        ip_part(&cluster[1], pod_network_bits(cluster[1].family), ip_part_index(&cluster[0], &both.items[0]));
    ip_pair_print_networks(network, &both);
}

static void lease_name(char out[LEASE_NAME_MAX], const char *network)
{
    snprintf(out, LEASE_NAME_MAX, "pods-%.50s", network);
    for (char *at = out; (at = strpbrk(at, "/:"));)
        *at = '-';
}

static json_t *own_reference(const struct claim *claim)
{
    return json_pack("[{s:s, s:s, s:s, s:s}]", "apiVersion", "v1", "kind", "Node", "name", claim->node_name,
                     "uid", kube_uid(claim->node));
}

/* Whether a Node of this name has the network, or is about to: many agents may join at the same time. */
static int holder_has(const struct claim *claim, const char *holder, const char *network, bool *has,
                      struct err *err)
{
    json_auto_t *node = NULL;
    int rc = client_get(claim->client, &kube_nodes, NULL, holder, &node, err);
    const char *own = json_str_or_empty(node, "spec", "podCIDR");
    *has = *own ? !strcmp(own, network) : node_is_agent(node);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* A Lease that is there: ours, another's, or left over from a node that is gone, which is taken over. */
static enum outcome look_at_lease(const struct claim *claim, const char *network, const char *name,
                                  struct err *err)
{
    json_auto_t *lease = NULL;
    bool held = false;
    int rc = client_get(claim->client, &kube_leases, LEASE_NAMESPACE, name, &lease, err);
    if (rc)
        return rc == ERR_NOT_FOUND ? CLAIM_TAKEN : CLAIM_FAILED; /* it went meanwhile: the next one, then */
    const char *holder = json_str_or_empty(lease, "spec", "holderIdentity");
    bool ours = !strcmp(holder, claim->node_name);
    if (!ours && *holder && holder_has(claim, holder, network, &held, err))
        return CLAIM_FAILED;
    if (held)
        return CLAIM_TAKEN;
    json_auto_t *owner = own_reference(claim);
    if (ours && json_equal(json_at(lease, "metadata", "ownerReferences"), owner))
        return CLAIM_OURS;
    json_set_str(json_object_ensure(lease, "spec"), "holderIdentity", claim->node_name);
    json_object_set(json_object_ensure(lease, "metadata"), "ownerReferences", owner);
    rc = client_update(claim->client, &kube_leases, NULL, lease, NULL, err);
    return !rc ? CLAIM_OURS : rc == ERR_CONFLICT || rc == ERR_NOT_FOUND ? CLAIM_TAKEN : CLAIM_FAILED;
}

static enum outcome take(const struct claim *claim, const char *network, struct err *err)
{
    char name[LEASE_NAME_MAX];
    lease_name(name, network);
    json_auto_t *lease =
        json_pack("{s:s, s:s, s:{s:s, s:s, s:o}, s:{s:s}}", "apiVersion", "coordination.k8s.io/v1", "kind",
                  "Lease", "metadata", "name", name, "namespace", LEASE_NAMESPACE, "ownerReferences",
                  own_reference(claim), "spec", "holderIdentity", claim->node_name);
    int rc = client_create(claim->client, &kube_leases, LEASE_NAMESPACE, lease, NULL, err);
    if (rc == ERR_EXISTS)
        return look_at_lease(claim, network, name, err);
    return rc ? CLAIM_FAILED : CLAIM_OURS;
}

/* Gets the Node, or makes it without a network. Pods are not for it until the kubelet says that it is ready.
 */
static int ensure_node(struct claim *claim, struct err *err)
{
    int rc = client_get(claim->client, &kube_nodes, NULL, claim->node_name, &claim->node, err);
    if (rc != ERR_NOT_FOUND)
        return rc;
    const struct condition starting = {"Ready", false, "KubeletNotReady",
                                       "the container runtime is starting"};
    json_auto_t *node = json_pack(
        "{s:s, s:s, s:{s:s, s:{s:s}}, s:{s:[{s:s, s:s}]}, s:{s:[o]}}", "apiVersion", "v1", "kind", "Node",
        "metadata", "name", claim->node_name, "labels", "kubernetes.io/hostname", claim->node_name, "spec",
        "taints", "key", "node.kubernetes.io/not-ready", "effect", "NoSchedule", "status", "conditions",
        condition_stamp(condition_new(NULL, &starting, clock_wall_us()), "lastHeartbeatTime",
                        clock_wall_us()));
    return registration_apply(node, claim->registration, claim->client, err)
               ?: client_create(claim->client, &kube_nodes, NULL, node, &claim->node, err);
}

/* The networks that Nodes say they have, by name: those of nodes from before there were Leases, too. */
static int read_taken(const struct claim *claim, json_t *taken, struct err *err)
{
    json_auto_t *nodes = NULL;
    int rc = client_list(claim->client, &kube_nodes, NULL, NULL, NULL, &nodes, err);
    size_t i;
    json_t *node;
    json_array_foreach(nodes, i, node)
    {
        const char *network = json_str_or_empty(node, "spec", "podCIDR");
        if (*network && strcmp(kube_name(node), claim->node_name) != 0)
            json_object_set_new(taken, network, json_true());
    }
    return rc;
}

/* A LAN that is as wide as the range leaves no choice, so then only the host's own addresses count. */
static bool is_used_by_host(const struct host_state *host, const struct ip *range, const char *cidr)
{
    struct ip network;
    ip_parse_network(&network, cidr);
    for (size_t i = 0; i < host->route_count; i++) {
        const struct ip *lan = &host->routes[i].network;
        if (lan->bits > range->bits && ip_within(&network, lan) &&
            host_route_collides(host, &host->routes[i], range) && host_depends_on(host, lan))
            return true;
    }
    return host_depends_on(host, &network);
}

static int take_first_free(const struct claim *claim, char out[POD_NETWORK_MAX], struct err *err)
{
    json_auto_t *taken = json_object();
    host_state_auto struct host_state host;
    host_state_read(&host, &(struct err){0});
    int rc = read_taken(claim, taken, err);
    for (size_t k = 0; k < claim->ranges.count; k++) {
        const struct ip_pair *range = &claim->ranges.items[k];
        for (uint32_t i = 0; !rc && i < pod_range_capacity(range); i++) {
            print_network(out, range, i);
            enum outcome outcome = json_object_get(taken, out) || is_used_by_host(&host, range->items, out)
                                       ? CLAIM_TAKEN
                                       : take(claim, out, err);
            if (outcome == CLAIM_OURS)
                return 0;
            if (outcome == CLAIM_FAILED)
                rc = err->code;
        }
    }
    return rc ? rc
              : err_set(err, ERR_UNAVAILABLE,
                        "no pod CIDR is left for node %s: add a range with `katena pod-range add CIDR`",
                        claim->node_name);
}

static int write_network(struct claim *claim, const char *networks, struct err *err)
{
    json_t *list = network_split(networks);
    json_auto_t *patch = json_pack("{s:{s:s}, s:{s:O, s:o}}", "metadata", "uid", kube_uid(claim->node),
                                   "spec", "podCIDR", json_array_get(list, 0), "podCIDRs", list);
    return client_patch(claim->client, &kube_nodes, NULL, NULL, claim->node_name, CLIENT_PATCH_MERGE, patch,
                        NULL, err);
}

/* Whether a pod runs on the node that has an address of its network. */
static int has_pods(const struct claim *claim, bool *has, struct err *err)
{
    mem_auto char *selector = mem_printf("spec.nodeName=%s", claim->node_name);
    json_auto_t *pods = NULL;
    int rc = client_list(claim->client, &kube_pods, NULL, NULL, selector, &pods, err);
    size_t i;
    json_t *pod;
    *has = false;
    json_array_foreach(pods, i, pod) *has |=
        !kube_pod_terminal(pod) && !json_bool_at(pod, "spec", "hostNetwork");
    return rc;
}

/* The network in the Node's spec. It cannot be changed there, so giving it up means to register anew. */
static int keep_or_leave(struct claim *claim, char network[POD_NETWORK_MAX], bool *left, struct err *err)
{
    bool pods;
    enum outcome outcome = take(claim, network, err);
    *left = false;
    if (outcome != CLAIM_TAKEN)
        return outcome == CLAIM_OURS ? 0 : err->code;
    int rc = has_pods(claim, &pods, err);
    if (rc || pods) {
        log_warn("node",
                 "the pod CIDR %s is also assigned to another node; it is changed when this node starts "
                 "without pods",
                 network);
        return rc;
    }
    log_info("node", "the pod CIDR %s now belongs to another node; allocating a new one", network);
    json_auto_t *options = json_pack("{s:{s:s}}", "preconditions", "uid", kube_uid(claim->node));
    rc = client_delete(claim->client, &kube_nodes, NULL, claim->node_name, options, err);
    json_decref(claim->node);
    claim->node = NULL;
    *left = true;
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int claim_once(struct claim *claim, char out[POD_NETWORK_MAX], struct err *err)
{
    bool left = false;
    int rc = ensure_node(claim, err);
    const char *has = json_str_or_empty(claim->node, "spec", "podCIDR");
    if (!rc && *has) {
        snprintf(out, POD_NETWORK_MAX, "%s", has);
        rc = keep_or_leave(claim, out, &left, err);
        add_second_family(out, claim);
        if (rc || !left)
            return rc;
        rc = ensure_node(claim, err);
    }
    if (!rc)
        rc = take_first_free(claim, out, err);
    if (rc)
        return rc;
    add_second_family(out, claim);
    return write_network(claim, out, err);
}

/* Another write came first, or this one was not confirmed. Each attempt begins by reading what is there. */
static bool is_worth_repeating(int rc)
{
    return rc == ERR_CONFLICT || rc == ERR_EXISTS || rc == ERR_NOT_FOUND || rc == ERR_UNAVAILABLE;
}

int pod_network_claim(char out[POD_NETWORK_MAX], struct client *client, const char *node_name,
                      const char *cluster_cidr, const struct registration *registration, struct err *err)
{
    struct claim claim = {.client = client, .node_name = node_name, .registration = registration};
    int rc = parse_cluster(&claim, cluster_cidr, err);
    if (rc)
        return rc;
    for (int i = 0; i < TRIES; i++) {
        rc = claim_once(&claim, out, err);
        json_decref(claim.node);
        claim.node = NULL;
        if (!is_worth_repeating(rc))
            break;
    }
    return rc ? err_wrap(err, "allocate a pod CIDR for node %s", node_name) : 0;
}
