/* See pod_range_settings.h. */
#include "context/pod_range_settings.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "context/internal_object.h"
#include "context/partition_state.h"
#include "helpers/address_pool.h"
#include "helpers/cluster_addresses.h"
#include "object/pod_ranges.h"
#include "validator/registry.h"
#include "context/feature_level.h"

#include <string.h>
#include <unistd.h>

#define RESERVE_PART 32 /* of all pod CIDRs; fewer free ones are a shortage */
#define ADD_TIMEOUT_US 20000000
#define POLL_US 20000

static const struct resource_key all_nodes = {"", "nodes", NULL, NULL};

/* A stored range that is not valid is left out, so that no node fails to start because of it. */
static void read_ranges(struct pod_ranges *out, const char *cluster_cidr, const json_t *stored)
{
    struct ip_pair range;
    const json_t *text;
    size_t i;
    if (!pod_ranges_parse(out, cluster_cidr))
        return;
    json_array_foreach(json_at(stored, "ranges"), i, text)
    {
        if (!pod_ranges_check_next(&range, out, json_or_empty_(text), NULL))
            out->items[out->count++] = range;
    }
}

static void load(struct pod_ranges *out, struct ledger *ledger, const char *cluster_cidr)
{
    uint8_t tx_id[TX_ID_SIZE];
    json_auto_t *stored = internal_object_get(ledger, INTERNAL_POD_RANGES, INTERNAL_CURRENT, tx_id);
    read_ranges(out, cluster_cidr, stored);
}

char *pod_ranges_load(struct ledger *ledger, const char *cluster_cidr)
{
    struct pod_ranges ranges;
    struct buf text = BUF_INIT;
    char one[IP_PAIR_MAX];
    load(&ranges, ledger, cluster_cidr);
    buf_puts(&text, cluster_cidr);
    for (size_t i = 1; i < ranges.count; i++)
        buf_printf(&text, " %s", ip_pair_print_networks(one, &ranges.items[i]));
    return buf_steal(&text);
}

/* Calls fn, unless it is NULL, with each object below a key. Returns how many there are. */
static size_t each(struct api_server *server, const struct resource_key *key,
                   void (*fn)(void *arg, const json_t *object), void *arg)
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    buf_auto struct buf prefix = BUF_INIT;
    struct state_object state;
    size_t count = 0;
    key_encode(&prefix, key);
    struct state_iter *iter = ops->iter_begin(snapshot, prefix.data, prefix.len, NULL, 0);
    for (; ops->iter_next(iter, &state); count++) {
        if (!fn || (key->name && strcmp(key->name, state.key.name) != 0))
            continue;
        json_auto_t *object = json_parse_stored(state.content, state.content_len, NULL);
        fn(arg, object);
    }
    ops->iter_end(iter);
    ops->snapshot_end(snapshot);
    return count;
}

/* ---- usage ---- */

struct usage {
    struct pod_ranges ranges;
    json_int_t nodes[POD_RANGES_MAX], waiting;
};

static void count_node(void *arg, const json_t *node)
{
    struct usage *usage = arg;
    struct ip network;
    if (!ip_parse_network(&network, json_str(node, "spec", "podCIDR"))) {
        usage->waiting++;
        return;
    }
    const struct ip_pair *range = pod_ranges_find(&usage->ranges, &network);
    if (range)
        usage->nodes[range - usage->ranges.items]++;
}

json_t *pod_ranges_status(struct api_server *server)
{
    struct usage usage = {0};
    char text[IP_PAIR_MAX];
    json_t *items = json_array();
    json_int_t left = 0;
    load(&usage.ranges, server->ledger, server->cluster_cidr);
    each(server, &all_nodes, count_node, &usage);
    for (size_t i = 0; i < usage.ranges.count; i++) {
        json_int_t capacity = pod_range_capacity(&usage.ranges.items[i]);
        left += capacity > usage.nodes[i] ? capacity - usage.nodes[i] : 0;
        json_array_append_new(items, json_pack("{ss sI sI}", "cidr",
                                               ip_pair_print_networks(text, &usage.ranges.items[i]), "nodes",
                                               usage.nodes[i], "capacity", capacity));
    }
    return json_pack("{so sI sI}", "items", items, "free", left, "waiting", usage.waiting);
}

json_t *pod_ranges_shortage(struct api_server *server)
{
    struct pod_ranges ranges;
    int64_t capacity = 0;
    load(&ranges, server->ledger, server->cluster_cidr);
    for (size_t i = 0; i < ranges.count; i++)
        capacity += pod_range_capacity(&ranges.items[i]);
    int64_t reserve = capacity / RESERVE_PART;
    if (!capacity || (int64_t)each(server, &all_nodes, NULL, NULL) <= capacity - reserve)
        return NULL;
    json_auto_t *status = pod_ranges_status(server);
    int64_t left = json_int_or(0, status, "free");
    return left < reserve || (!left && json_int_or(0, status, "waiting")) ? json_incref(status) : NULL;
}

/* ---- adding one ---- */

struct overlap {
    struct ip_pair range;
    struct err found;
};

static void check(struct overlap *o, const char *text, const char *what)
{
    struct ip used;
    if ((ip_parse(&used, text) || ip_parse_network(&used, text)) && pod_range_overlaps(&o->range, &used))
        err_set(&o->found, ERR_INVALID, "the range overlaps %s, which is %s: choose an unused network", text,
                what);
}

static void check_all(struct overlap *o, const json_t *texts, const char *what)
{
    for (size_t i = 0; i < json_array_size(texts); i++)
        check(o, json_string_value(json_array_get(texts, i)), what);
}

static void check_node(void *overlap, const json_t *node)
{
    mem_auto char *what = mem_printf("an address of node %s", kube_name(node));
    const json_t *address;
    size_t i;
    json_array_foreach(json_at(node, "status", "addresses"), i, address)
        check(overlap, json_str(address, "address"), what);
}

static void check_member(void *overlap, const json_t *member)
{
    const json_t *address;
    size_t i;
    json_array_foreach(json_at(member, "addresses"), i, address)
    {
        const char *text = json_or_empty_(address);
        mem_auto char *host = *text == '[' ? mem_strndup(text + 1, strcspn(text + 1, "]"))
                                           : mem_strndup(text, strcspn(text, ":"));
        check(overlap, host, "an address of a server");
    }
}

static void check_services(void *overlap, const json_t *service_cidr)
{
    check_all(overlap, json_at(service_cidr, "spec", "cidrs"), "a ServiceCIDR");
}

static void check_floating(void *overlap, const json_t *configmap)
{
    struct overlap *o = overlap;
    struct address_pools pools;
    char text[IP_TEXT_MAX];
    json_auto_t *vips = cluster_addresses_vips(configmap);
    check_all(o, vips, "a virtual IP");
    address_pools_read(&pools, configmap);
    for (const struct address_range *pool = pools.ranges; pool < pools.ranges + pools.count; pool++) {
        const struct ip *network = ip_pair_find(&o->range, pool->first.family);
        check(o, ip_print(text, network && address_range_has(pool, network) ? network : &pool->first),
              "in a load balancer pool");
    }
}

static int check_unused(struct api_server *server, const struct ip_pair *range, struct err *err)
{
    struct overlap o = {.range = *range};
    each(server, &(struct resource_key){REGISTRY_GROUP, REGISTRY_VALIDATORS, NULL, NULL}, check_member, &o);
    each(server, &all_nodes, check_node, &o);
    each(server, &(struct resource_key){"networking.k8s.io", "servicecidrs", NULL, NULL}, check_services, &o);
    each(server,
         &(struct resource_key){"", "configmaps", CLUSTER_ADDRESSES_NAMESPACE, CLUSTER_ADDRESSES_NAME},
         check_floating, &o);
    return o.found.code ? err_set(err, ERR_INVALID, "%s", o.found.message) : 0;
}

static int check_cluster(struct api_server *server, struct err *err)
{
    struct partition_view view;
    api_partition_view(server, NULL, &view);
    if (!view.quorum)
        return err_set(
            err, ERR_UNAVAILABLE,
            "adding a pod range needs a quorum, and this node reaches only %u of %u voting nodes. A server "
            "without a pod CIDR can start with --control-plane-only",
            view.reachable, view.members);
    return feature_level_require(server, PROGRAM_LEVEL_POD_CIDRS, "a further pod range", err);
}

/* For a transaction whose output is in the state. One that the ledger no longer knows has been pruned. */
static bool is_final(struct ledger *ledger, const uint8_t tx_id[TX_ID_SIZE])
{
    struct ledger_tx_status status;
    ledger_tx_status(ledger, tx_id, &status);
    return status.level != LEDGER_ACCEPTED && status.level != LEDGER_INCLUDED;
}

/* Reserves the range, or activates the reserved one once that is final. Another range that is reserved comes
 * first, since a server that is cut off may have activated it. ERR_EXISTS: the range is active. */
static int advance(struct api_server *server, const char *text, struct err *err)
{
    struct pod_ranges ranges;
    struct ip_pair range;
    uint8_t tx_id[TX_ID_SIZE];
    char canonical[IP_PAIR_MAX];
    json_auto_t *stored = internal_object_get(server->ledger, INTERNAL_POD_RANGES, INTERNAL_CURRENT, tx_id);
    json_auto_t *next = json_is_object(stored) ? json_incref(stored) : json_object();
    json_t *reserved = json_at(next, "reserved");
    read_ranges(&ranges, server->cluster_cidr, stored);
    int rc = pod_ranges_check_next(&range, &ranges, text, err);
    if (!rc && !reserved)
        rc = check_unused(server, &range, err) ?: check_cluster(server, err);
    if (rc || (reserved && !is_final(server->ledger, tx_id)))
        return rc;
    if (reserved) {
        json_array_append(json_array_ensure(next, "ranges"), reserved);
        json_object_del(next, "reserved");
    } else {
        json_set_str(next, "reserved", ip_pair_print_networks(canonical, &range));
    }
    rc = internal_object_put(server->ledger, INTERNAL_POD_RANGES, INTERNAL_CURRENT, next,
                             stored ? tx_id : NULL, err);
    return rc == ERR_STALE || rc == ERR_EXISTS ? 0 : rc;
}

int pod_ranges_add(struct api_server *server, const char *text, struct err *err)
{
    for (int64_t until_us = clock_mono_us() + ADD_TIMEOUT_US; clock_mono_us() < until_us; usleep(POLL_US)) {
        int rc = advance(server, text, err);
        if (rc && rc != ERR_EXISTS)
            return rc;
        err_clear(err);
        if (rc)
            return 0;
    }
    return err_set(
        err, ERR_UNAVAILABLE,
        "a pod range is reserved, but that is not final yet, which needs a quorum: repeat this command");
}
