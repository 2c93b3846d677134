/* See agent_write_plan.h. Whatever is not listed here is refused. */
#include "admission/agent_write_plan.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "client/partition.h"
#include "codec/json.h"
#include "helpers/address_pool.h"
#include "helpers/cluster_addresses.h"
#include "helpers/local_volume_name.h"
#include "helpers/network.h"
#include "helpers/node_billing.h"
#include "helpers/node_features.h"
#include "object/schema.h"
#include "object/storage.h"
#include "object/storage_trash.h"
#include "replication/retained_plan.h"
#include "volume/local/local_volume_plan.h"

#include <string.h>

#define ADDRESSES_MAX 8
#define EVENT_MAX_KIB 16 /* the output of a probe may have 10 */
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

static bool has_duplicate(const json_t *texts)
{
    json_auto_t *distinct = json_object();
    for (size_t i = 0; i < json_array_size(texts); i++)
        json_object_set_new(distinct, json_or_empty_(json_array_get(texts, i)), json_true());
    return json_object_size(distinct) < json_array_size(texts);
}

int agent_check_finalizers(const json_t *object, const json_t *old, bool is_volume, struct err *err)
{
    const json_t *finalizers = json_at(object, "metadata", "finalizers");
    const json_t *before = json_at(old, "metadata", "finalizers");
    for (size_t i = 0; i < json_array_size(finalizers); i++) {
        const char *name = json_or_empty_(json_array_get(finalizers, i));
        if (!kube_has_finalizer(old, name) &&
            !(is_volume && is_listed(name, LIST(STORAGE_DATA_FINALIZER, STORAGE_VOLUME_FINALIZER))))
            return err_set(err, ERR_FORBIDDEN, "add to metadata.finalizers");
    }
    if (json_array_size(finalizers) > json_array_size(before) && has_duplicate(finalizers))
        return err_set(err, ERR_FORBIDDEN, "repeat an entry of metadata.finalizers");
    for (size_t i = 0; i < json_array_size(before); i++) {
        const char *name = json_or_empty_(json_array_get(before, i));
        if (!kube_has_finalizer(object, name) && !(is_volume && !strcmp(name, STORAGE_DATA_FINALIZER)))
            return err_set(err, ERR_FORBIDDEN, "remove the finalizer %s", name);
    }
    return 0;
}

/* ---- its Events ---- */

int agent_check_event(const json_t *event, const char *node, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    if (strcmp(json_str_or_empty(event, "source", "host"), node) != 0)
        return err_set(err, ERR_FORBIDDEN, "record Events whose source.host is not its name");
    if (json_is_object(json_at(event, "series")) ||
        json_array_size(json_at(event, "metadata", "ownerReferences")))
        return err_set(err, ERR_FORBIDDEN, "record Events with series or metadata.ownerReferences");
    json_dump_buf(&text, event);
    if (text.len > (size_t)EVENT_MAX_KIB * 1024)
        return err_set(err, ERR_FORBIDDEN, "record Events of more than %d KiB", EVENT_MAX_KIB);
    return 0;
}

void agent_clamp_event_times(json_t *event, int64_t now_us)
{
    static const char *const fields[] = {"firstTimestamp", "lastTimestamp"};
    char now[TIMEFMT_MAX];
    timefmt_seconds(now, now_us / 1000000);
    for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++)
        if (kube_time(json_str(event, fields[i])) > now_us)
            json_set_str(event, fields[i], now);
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
    size_t len = json_string_length(json_at(node, "metadata", "annotations", key));
    if (!strcmp(key, NETWORK_BALANCER)) /* the ports of a server, which Services cannot have */
        return !len;
    if (is_listed(key, LIST(NETWORK_INGRESS_PORTS, NETWORK_GATEWAY_PORTS, NETWORK_INGRESS_YIELDS)))
        return node_is_allowed(node, AGENT_ALLOW_INGRESS) || !kube_annotation(node, key);
    return is_listed(key, LIST(NEEDS_OWN_NODE, NEEDS_SYSCTLS, NETWORK_LINK, PARTITION_PROBE,
                               NODE_BILLING_DOWNTIME, NODE_BILLING_USAGE, NODE_BILLING_SIGNATURE,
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

/* What an address is, if no agent may have it; else NULL. */
static const char *reserved_as(const struct agent_addresses *taken, const struct ip *address)
{
    json_auto_t *vips = cluster_addresses_vips(taken->floating);
    struct address_pools pools;
    char text[IP_TEXT_MAX];
    for (size_t i = 0; i < json_array_size(vips); i++)
        if (is_address(json_string_value(json_array_get(vips, i)), address))
            return "a virtual IP";
    address_pools_read(&pools, taken->floating);
    if (address_pools_have(&pools, NULL, address))
        return "in a load balancer pool";
    if (!cluster_address_can_float(address) && !ip_is_loopback(ip_print(text, address)))
        return "link-local or not unicast";
    return is_in_ranges(taken->ranges, address) ? "for pods or Services" : NULL;
}

static int check_address(const json_t *entry, const json_t *old, const struct agent_addresses *taken,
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
    const char *use = reserved_as(taken, &address);
    const json_t *nodes = taken->nodes;
    if (use)
        return err_set(err, ERR_FORBIDDEN, "have %s in status.addresses, which is %s: see --node-ip", text,
                       use);
    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (belongs_to_other(old, json_array_get(nodes, i), &address))
            return err_set(err, ERR_FORBIDDEN,
                           "have %s in status.addresses, which belongs to node %s: see --node-ip", text,
                           kube_name(json_array_get(nodes, i)));
    return 0;
}

int agent_check_addresses(const json_t *node, const json_t *old, const struct agent_addresses *taken,
                          struct err *err)
{
    const json_t *addresses = json_at(node, "status", "addresses");
    if (json_array_size(addresses) > ADDRESSES_MAX)
        return err_set(err, ERR_FORBIDDEN, "have more than %d entries in status.addresses", ADDRESSES_MAX);
    int rc = 0;
    for (size_t i = 0; !rc && i < json_array_size(addresses); i++)
        rc = check_address(json_array_get(addresses, i), old, taken, err);
    return rc;
}

/* ---- its pods ---- */

/* Services send traffic to a pod's address, and NetworkPolicies trust it. */
static int check_pod_ip(const char *text, const json_t *old, const json_t *node, struct err *err)
{
    struct ip address;
    if (!*text)
        return 0;
    if (ip_is_loopback(text)) /* it would make the whole EndpointSlice invalid */
        return err_set(err, ERR_FORBIDDEN, "put a loopback address into status.podIPs: see --node-ip");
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
    return local_volume_is_here(volume, node);
}

/* A volume from the trash has its former labels and annotations. */
static bool is_harmless_on_volume(const char *key, const void *arg)
{
    (void)arg;
    return !strstr(key, "katena.io/") || has_prefix(key, "kept.katena.io/") ||
           is_listed(key, LIST(STORAGE_LIMITED_BY, STORAGE_IMAGE_FORMAT, STORAGE_SHARED, TRASH_ANNOTATION,
                               TRASH_RESTORED_FROM, "katena.io/backup", "katena.io/path-link"));
}

/* A claim that is restored from the trash names its volume. */
static bool waits_for(const json_t *claim, const json_t *volume, const char *node)
{
    mem_auto char *usual = local_volume_name(claim, node);
    const char *named = json_str_or_empty(claim, "spec", "volumeName");
    return is_annotated(claim, STORAGE_SELECTED_NODE, node) &&
           is_annotated(claim, STORAGE_PROVISIONER, kube_annotation(volume, STORAGE_MADE_BY)) &&
           !strcmp(kube_name(volume), *named ? named : usual) &&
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

/* It names a claim that is gone or has another volume, so that it is bound to none. */
int agent_check_retained_volume(const json_t *volume, const json_t *claim, const char *node, struct err *err)
{
    const char *uid = json_str_or_empty(volume, "spec", "claimRef", "uid");
    const char *bound = json_str_or_empty(claim, "spec", "volumeName");
    json_auto_t *record = retained_record(volume);
    if (!agent_owns_volume(volume, node) || storage_is_replicated(volume) ||
        !has_prefix(kube_name(volume), "left-") || !*uid || retained_has_claim(volume) ||
        strcmp(json_str_or_empty(record, "node"), node) != 0 ||
        strcmp(json_str_or_empty(record, "claim"), json_str_or_empty(volume, "spec", "claimRef", "name")) !=
            0 ||
        (!strcmp(uid, kube_uid(claim)) && (!*bound || !strcmp(bound, kube_name(volume)))))
        return err_set(err, ERR_FORBIDDEN, "retain anything but its own replicas of volumes");
    const char *key = forbidden_change(json_at(volume, "metadata", "annotations"), NULL, is_listed,
                                       LIST(STORAGE_MADE_BY, RETAINED_RECORD))
                          ?: forbidden_change(json_at(volume, "metadata", "labels"), NULL, is_listed,
                                              LIST(STORAGE_RETAINED));
    if (key)
        return err_set(err, ERR_FORBIDDEN, "set %s on a volume", key);
    return check_part(volume, NULL, "spec",
                      LIST("accessModes", "capacity", "claimRef", "local", "nodeAffinity",
                           "persistentVolumeReclaimPolicy", "volumeMode"),
                      err);
}

int agent_check_volume(const json_t *volume, const json_t *old, struct err *err)
{
    return check_part(volume, old, "metadata", LIST("finalizers", "managedFields", "resourceVersion"), err)
               ?: check_part(volume, old, "spec", LIST("capacity"), err);
}
