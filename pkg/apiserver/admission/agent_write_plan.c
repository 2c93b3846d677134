/* See agent_write_plan.h. Whatever is not listed here is refused. */
#include "admission/agent_write_plan.h"

#include "base/mem.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/network.h"
#include "helpers/node_features.h"
#include "object/schema.h"
#include "object/storage.h"
#include "object/storage_trash.h"

#include <string.h>

#define ADDRESSES_MAX 8
#define LIST(...) ((const char *const[]){__VA_ARGS__, NULL})

static bool has_prefix(const char *text, const char *prefix)
{
    return !strncmp(text, prefix, strlen(prefix));
}

typedef bool may_change_fn(const char *key, const void *arg);

static bool is_listed(const char *key, const void *list)
{
    return schema_has_text(list, key);
}

/* A member that differs between two maps although it may not; NULL: none. An empty label counts, too. */
static const char *forbidden_change(json_t *now, json_t *before, may_change_fn *may_change, const void *arg)
{
    json_t *sides[] = {now, before}, *value;
    const char *key;
    for (int side = 0; side < 2; side++) {
        json_object_foreach(sides[side], key, value)
        {
            if (!json_equal(value, json_object_get(sides[!side], key)) && !may_change(key, arg))
                return key;
        }
    }
    return NULL;
}

static int check_part(const json_t *object, const json_t *old, const char *part, const char *const *mutable,
                      struct err *err)
{
    const char *key = forbidden_change(json_at(object, part), json_at(old, part), is_listed, mutable);
    return key ? err_set(err, ERR_FORBIDDEN, "modify %s.%s", part, key) : 0;
}

/* ---- its Node ---- */

static bool may_label(const char *key, const void *old)
{
    if (has_prefix(key, "feature.node.kubernetes.io/"))
        return node_is_allowed(old, AGENT_ALLOW_HARDWARE_LABELS);
    return !kube_label(old, key) && is_listed(key, LIST("kubernetes.io/arch", "kubernetes.io/os",
                                                        "beta.kubernetes.io/arch", "beta.kubernetes.io/os"));
}

static bool may_annotate(const char *key, const void *node)
{
    if (!strcmp(key, NETWORK_INGRESS_PORTS))
        return node_is_allowed(node, AGENT_ALLOW_INGRESS) || !kube_annotation(node, key);
    return is_listed(key, LIST(NEEDS_OWN_NODE, NEEDS_SYSCTLS, NETWORK_BALANCER, NETWORK_LINK,
                               "katena.io/hardware-labels", "csi.volume.kubernetes.io/nodeid",
                               "volumes.kubernetes.io/controller-managed-attach-detach"));
}

int agent_check_node(const json_t *node, const json_t *old, struct err *err)
{
    const char *key = forbidden_change(json_at(node, "metadata", "labels"),
                                       json_at(old, "metadata", "labels"), may_label, old);
    if (key)
        return err_set(err, ERR_FORBIDDEN, "modify the label %s: set it with `kubectl label node`", key);
    key = forbidden_change(json_at(node, "metadata", "annotations"), json_at(old, "metadata", "annotations"),
                           may_annotate, node);
    if (key)
        return err_set(err, ERR_FORBIDDEN, "modify the annotation %s", key);
    return check_part(node, old, "metadata",
                      LIST("annotations", "labels", "managedFields", "resourceVersion"), err)
               ?: check_part(node, old, "spec", LIST(NULL), err);
}

/* node is NULL if a removal counts, too. */
static bool is_unreserved_or_removed(const char *key, const void *node)
{
    return !has_prefix(key, AGENT_ANNOTATION_PREFIX) || (node && !kube_annotation(node, key));
}

const char *agent_registration_change(const json_t *node, const json_t *old, bool ignore_removals)
{
    return forbidden_change(json_at(node, "metadata", "annotations"), json_at(old, "metadata", "annotations"),
                            is_unreserved_or_removed, ignore_removals ? node : NULL);
}

/* ---- addresses ---- */

static bool is_address(const char *text, const struct ip *address)
{
    struct ip parsed;
    return ip_parse(&parsed, text) && ip_within(&parsed, address);
}

static bool has_address(const json_t *node, const struct ip *address)
{
    const json_t *addresses = json_at(node, "status", "addresses");
    for (size_t i = 0; i < json_array_size(addresses); i++) {
        const json_t *entry = json_array_get(addresses, i);
        if (strcmp(json_str_or_empty(entry, "type"), "Hostname") != 0 &&
            is_address(json_str(entry, "address"), address))
            return true;
    }
    return false;
}

static bool is_in_ranges(const json_t *ranges, const struct ip *address)
{
    struct ip range;
    for (size_t i = 0; i < json_array_size(ranges); i++)
        if (ip_parse_network(&range, json_string_value(json_array_get(ranges, i))) &&
            ip_within(address, &range))
            return true;
    return false;
}

/* Agents behind different NAT routers may have the same private address, and DHCP may give away that of an
 * agent that is offline. All nodes behind a router share its public address. */
static bool belongs_to_other(const json_t *node, const json_t *other, const struct ip *address)
{
    const char *site = kube_annotation(node, AGENT_SITE) ?: "";
    const char *other_site = kube_annotation(other, AGENT_SITE) ?: "";
    mem_auto char *source = mem_strndup(site, strcspn(site, " "));
    if (is_in_ranges(json_at(other, "spec", "podCIDRs"), address))
        return true;
    if (!has_address(other, address) || is_address(source, address))
        return false;
    return !node_is_agent(other) ||
           (kube_annotation(other, AGENT_SERVER) && (!strcmp(site, other_site) || !*other_site));
}

static int check_address(const json_t *entry, const json_t *old, const json_t *nodes, const json_t *ranges,
                         struct err *err)
{
    const char *type = json_str_or_empty(entry, "type"), *text = json_str_or_empty(entry, "address");
    struct ip address, mapped;
    ip_parse_network(&mapped, "::ffff:0:0/96");
    if (!strcmp(type, "Hostname") && !strcmp(text, kube_name(old)))
        return 0;
    if (!is_listed(type, LIST("InternalIP", "ExternalIP")) || !ip_parse(&address, text) ||
        ip_within(&address, &mapped) || ip_is_any(text))
        return err_set(err, ERR_FORBIDDEN, "have anything but its name and IP addresses in status.addresses");
    if (has_address(old, &address))
        return 0;
    if (is_in_ranges(ranges, &address))
        return err_set(err, ERR_FORBIDDEN,
                       "have %s in status.addresses, which is for pods or Services: see --node-ip", text);
    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (belongs_to_other(old, json_array_get(nodes, i), &address))
            return err_set(err, ERR_FORBIDDEN,
                           "have %s in status.addresses, which belongs to node %s: see --node-ip", text,
                           kube_name(json_array_get(nodes, i)));
    return 0;
}

int agent_check_addresses(const json_t *node, const json_t *old, const json_t *nodes, const json_t *ranges,
                          struct err *err)
{
    const json_t *addresses = json_at(node, "status", "addresses");
    if (json_array_size(addresses) > ADDRESSES_MAX)
        return err_set(err, ERR_FORBIDDEN, "have more than %d entries in status.addresses", ADDRESSES_MAX);
    int rc = 0;
    for (size_t i = 0; !rc && i < json_array_size(addresses); i++)
        rc = check_address(json_array_get(addresses, i), old, nodes, ranges, err);
    return rc;
}

/* ---- its pods ---- */

/* Services send traffic to a pod's address, and NetworkPolicies trust it. */
static int check_pod_ip(const char *text, const json_t *old, const json_t *node, struct err *err)
{
    struct ip address;
    if (!*text)
        return 0;
    if (ip_parse(&address, text) && (is_address(network_pod_ip(old, address.family), &address) ||
                                     (json_bool_at(old, "spec", "hostNetwork")
                                          ? has_address(node, &address)
                                          : is_in_ranges(json_at(node, "spec", "podCIDRs"), &address))))
        return 0;
    return err_set(err, ERR_FORBIDDEN, "put an address into status.podIPs that does not belong to its node");
}

int agent_check_pod(const json_t *pod, const json_t *old, const json_t *node, struct err *err)
{
    /* The labels of a mirror pod can match any Service. */
    if (!old && !node_is_allowed(node, AGENT_ALLOW_STATIC_PODS))
        return err_set(err, ERR_FORBIDDEN,
                       "create static pods, unless its Node has the label " AGENT_ALLOW_STATIC_PODS "=true");
    if (!old)
        return 0;
    const json_t *ips = json_at(pod, "status", "podIPs");
    int rc = check_part(pod, old, "metadata", LIST("managedFields", "resourceVersion"), err)
                 ?: check_pod_ip(json_str_or_empty(pod, "status", "podIP"), old, node, err);
    for (size_t i = 0; !rc && i < json_array_size(ips); i++)
        rc = check_pod_ip(json_str_or_empty(json_array_get(ips, i), "ip"), old, node, err);
    return rc;
}

/* ---- its volumes ---- */

static bool is_annotated(const json_t *object, const char *key, const char *value)
{
    return !strcmp(kube_annotation(object, key) ?: "", value);
}

bool agent_owns_volume(const json_t *volume, const char *node)
{
    json_auto_t *pinned =
        json_pack("{s{s[{s[{ss ss s[s]}]}]}}", "required", "nodeSelectorTerms", "matchExpressions", "key",
                  "kubernetes.io/hostname", "operator", "In", "values", node);
    return is_annotated(volume, STORAGE_MADE_BY, STORAGE_LOCAL) &&
           json_equal(json_at(volume, "spec", "nodeAffinity"), pinned);
}

/* A volume from the trash has its former labels and annotations. */
static bool is_harmless_on_volume(const char *key, const void *arg)
{
    (void)arg;
    return !strstr(key, "katena.io/") ||
           is_listed(key, LIST(STORAGE_LIMITED_BY, TRASH_ANNOTATION, TRASH_RESTORED_FROM, "katena.io/backup",
                               "katena.io/path-link"));
}

/* A claim that is restored from the trash names its volume. */
static bool waits_for(const json_t *claim, const json_t *volume, const char *node)
{
    mem_auto char *prefix = mem_printf("pvc-%s-", kube_uid(claim));
    const char *named = json_str_or_empty(claim, "spec", "volumeName");
    return is_annotated(claim, STORAGE_SELECTED_NODE, node) &&
           is_annotated(claim, STORAGE_PROVISIONER, STORAGE_LOCAL) &&
           (*named ? !strcmp(kube_name(volume), named) : has_prefix(kube_name(volume), prefix)) &&
           !strcmp(json_str_or_empty(volume, "spec", "claimRef", "uid"), kube_uid(claim));
}

/* A free volume would attract pods, and one of a driver could name any Secret. */
int agent_check_new_volume(const json_t *volume, const json_t *claim, const char *node, struct err *err)
{
    if (!agent_owns_volume(volume, node) || !waits_for(claim, volume, node))
        return err_set(err, ERR_FORBIDDEN,
                       "create volumes other than local ones for claims that wait for it");
    const char *key =
        forbidden_change(json_at(volume, "metadata", "annotations"), NULL, is_harmless_on_volume, NULL)
            ?: forbidden_change(json_at(volume, "metadata", "labels"), NULL, is_harmless_on_volume, NULL);
    if (key)
        return err_set(err, ERR_FORBIDDEN, "set %s on a volume", key);
    return check_part(volume, NULL, "spec",
                      LIST("accessModes", "capacity", "claimRef", "hostPath", "local", "nodeAffinity",
                           "persistentVolumeReclaimPolicy", "storageClassName", "volumeMode"),
                      err);
}

int agent_check_volume(const json_t *volume, const json_t *old, struct err *err)
{
    return check_part(volume, old, "metadata", LIST("finalizers", "managedFields", "resourceVersion"), err)
               ?: check_part(volume, old, "spec", LIST("capacity"), err);
}
