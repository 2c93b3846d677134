/* See share_plan.h. */
#include "share/share_plan.h"

#include "base/ip.h"
#include "base/ports.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/network.h"
#include "mirror/mirror_record.h"
#include "object/storage.h"
#include "replication/kept_plan.h"
#include "volume/local/local_volume_plan.h"

#include <netinet/in.h>
#include <string.h>

bool share_is_current(const json_t *export, const json_t *volume)
{
    return !strcmp(json_str_or_empty(export, "node"), local_volume_node(volume)) &&
           !strcmp(json_str_or_empty(export, "path"), local_volume_path(volume));
}

/* ---- the export ---- */

static bool is_on(const json_t *pod, const char *node)
{
    return !strcmp(json_str_or_empty(pod, "spec", "nodeName"), node);
}

/* A drained node hands a replicated volume over only when nothing uses it. */
static bool is_leaving(const struct share_view *v)
{
    const char *node = local_volume_node(v->volume);
    json_auto_t *record = mirror_record_of(v->volume);
    if (storage_is_mirrored(v->volume))
        return json_at(record, "target");
    for (size_t i = 0; i < json_array_size(v->pods); i++)
        if (is_on(json_array_get(v->pods, i), node))
            return false;
    return storage_is_kept(v->volume) && json_bool_at(v->nodes, node, "spec", "unschedulable") &&
           !strcmp(kube_condition_status(v->claim, "Kept"), "True") &&
           kept_has_successor(v->volume, v->nodes);
}

/* 0: all are taken. */
static int free_port(const struct share_view *v)
{
    bool taken[PORT_SHARES_LAST - PORT_SHARES_FIRST + 1] = {0};
    for (size_t i = 0; i < json_array_size(v->volumes); i++) {
        json_auto_t *other = storage_share_of(json_array_get(v->volumes, i));
        if (!strcmp(json_str_or_empty(other, "node"), local_volume_node(v->volume)))
            taken[(uint64_t)(json_int_or(0, other, "port") - PORT_SHARES_FIRST) % sizeof(taken)] = true;
    }
    const bool *found = memchr(taken, false, sizeof(taken));
    return found ? PORT_SHARES_FIRST + (int)(found - taken) : 0;
}

/* A pod counts once its kubelet has reported, so its node runs a release that keeps its other pods out. */
static json_t *remote_pods(const struct share_view *v, enum ip_family family)
{
    json_t *pods = json_object();
    for (size_t i = 0; i < json_array_size(v->pods); i++) {
        const json_t *pod = json_array_get(v->pods, i);
        const json_t *node = json_at(v->nodes, json_str_or_empty(pod, "spec", "nodeName"));
        const char *address = network_node_ip(node, "InternalIP", family);
        if (address && json_at(pod, "status", "startTime") && !is_on(pod, local_volume_node(v->volume)))
            json_set_str(pods, kube_uid(pod), address);
    }
    return pods;
}

json_t *share_wanted(const struct share_view *v, bool *lacks_port)
{
    const json_t *node = json_at(v->nodes, local_volume_node(v->volume));
    const char *address =
        network_node_ip(node, "InternalIP", IP_V4) ?: network_node_ip(node, "InternalIP", IP_V6);
    json_auto_t *before = storage_share_of(v->volume);
    json_auto_t *pods = address ? remote_pods(v, ip_family_of(address)) : NULL;
    *lacks_port = false;
    if (!share_is_current(before, v->volume))
        json_object_clear(before);
    if (!address || is_leaving(v)) { /* it remembers the pods that have it mounted */
        json_object_set_new(before, "stopped", json_true());
        return json_at(before, "pods") ? json_incref(before) : NULL;
    }
    int port = (int)json_int_or(0, before, "port") ?: free_port(v);
    *lacks_port = json_object_size(pods) && !port;
    if (!json_object_size(pods) || !port)
        return NULL;
    return json_pack("{ss ss ss si sO}", "node", local_volume_node(v->volume), "path",
                     local_volume_path(v->volume), "address", address, "port", port, "pods", pods);
}

/* ---- the mounts of a client ---- */

static bool is_same_server(const json_t *a, const json_t *b)
{
    char first[IP_TEXT_MAX], second[IP_TEXT_MAX];
    struct ip x, y;
    if (!ip_parse(&x, json_str_or_empty(a, "address")) || !ip_parse(&y, json_str_or_empty(b, "address")) ||
        !json_int_or(0, a, "port") || !json_int_or(0, b, "port"))
        return true; /* in doubt, nothing is aborted */
    return !strcmp(ip_print(first, &x), ip_print(second, &y)) &&
           json_equal(json_at(a, "port"), json_at(b, "port"));
}

/* The export on a volume's new node lists the old pods, too, until they are gone. */
bool share_serves_mount(const json_t *volume, const json_t *mount)
{
    json_auto_t *export = storage_share_of(volume);
    return json_at(export, "pods", json_str_or_empty(mount, "pod")) && share_is_current(export, volume) &&
           is_same_server(export, mount);
}

bool share_may_abort(const json_t *mounts, const json_t *mount)
{
    for (size_t i = 0; i < json_array_size(mounts); i++) {
        const json_t *other = json_array_get(mounts, i);
        if (is_same_server(other, mount) &&
            (json_bool_at(other, "served") || !json_bool_at(other, "stopping")))
            return false;
    }
    return true;
}

/* ---- the firewall ---- */

/* "ip saddr 10.0.0.1 "; false: that is no address. */
static bool put_source(struct buf *out, const char *address)
{
    char text[IP_TEXT_MAX];
    struct ip ip;
    if (!ip_parse(&ip, address))
        return false;
    buf_printf(out, "%s saddr %s ", ip.family == IP_V4 ? "ip" : "ip6", ip_print(text, &ip));
    return true;
}

/* Only root has such a source port, which keeps out the other users of the host's network. */
static void put_clients(struct buf *out, const json_t *export)
{
    int port = (int)json_int_or(0, export, "port");
    json_auto_t *seen = json_object();
    const char *uid;
    json_t *address;
    json_object_foreach(json_at(export, "pods"), uid, address)
    {
        if (!json_at(seen, json_or_empty_(address)) && put_source(out, json_or_empty_(address)))
            buf_printf(out, "tcp sport < %d tcp dport %d accept\n", IPPORT_RESERVED, port);
        json_object_set_new(seen, json_or_empty_(address), json_true());
    }
    buf_printf(out, "tcp dport %d ct direction original reject with tcp reset\n", port);
}

void share_put_rules(struct buf *out, const json_t *volumes, const char *node)
{
    buf_auto struct buf input = BUF_INIT;
    for (size_t i = 0; i < json_array_size(volumes); i++) {
        json_auto_t *export = storage_share_of(json_array_get(volumes, i));
        if (!strcmp(json_str_or_empty(export, "node"), node))
            put_clients(&input, export);
    }
    if (input.len)
        buf_printf(out, "chain input { type filter hook input priority -10\n%s}\n", buf_str(&input));
}
