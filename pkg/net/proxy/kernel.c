/* See kernel.h. */
#include "proxy/kernel.h"

#include "base/fnv.h"
#include "base/listener.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "client/event.h"
#include "codec/json.h"
#include "proxy/dead_flows.h"
#include "proxy/firewall.h"
#include "proxy/health.h"
#include "proxy/host_endpoints.h"
#include "proxy/host_listeners.h"
#include "proxy/host_settings.h"
#include "proxy/migrated_ips.h"
#include "proxy/nft.h"
#include "proxy/paths.h"
#include "proxy/routes.h"
#include "proxy/rules.h"
#include "proxy/service_conflicts.h"
#include "proxy/service_events.h"
#include "proxy/service_quota.h"
#include "proxy/transport.h"
#include "proxy/tun.h"
#include "proxy/wireguard.h"

#include <inttypes.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#define TOLD_MAX 1000
#define OLD_TABLE "katena" /* that all nodes used before each had its own */

enum problem {
    RULES,
    ROUTES,
    HEALTH,
    FIREWALL,
    CLASH,
    BRIDGE,
    HIDDEN,
    POLICIES,
    FLOWS,
    PATHS,
    WIREGUARD,
    PROBLEMS
};

struct kernel {
    struct thread_owner owner; /* between kernel_open and kernel_close */
    const struct proxy_options *options;
    char table[PROXY_TABLE_MAX];
    bool families[IP_FAMILIES];
    struct ip_pair node_ips;
    char dns_host[IP_TEXT_MAX];
    struct ruleset_options ruleset;
    struct firewall_options firewall;
    struct rules *rules;
    struct routes routes;
    struct far_networks far;
    struct tun *tun;
    char interface[IFNAMSIZ]; /* of that */
    char wireguard[IFNAMSIZ];
    struct paths *paths;
    struct transport *transport;
    json_t *ways, *health_plan;
    json_t *ports, *ports_seen; /* of load balancers here, and those at the last look for other listeners */
    json_t *addresses, *peers;  /* for service_conflicts_host */
    json_t *node_ports, *listeners; /* the same, as far as those are node ports */
    json_t *service_events, *recorded_events;
    bool api_unready;
    struct dead_flows *dead_flows;
    struct health *health;
    uint32_t others; /* nft_changes_of_others at the last look */
    bool routes_due, begun, mended, has_host_ports;
    char *told[PROBLEMS];          /* NULL: there is none */
    struct event_recorder *events; /* NULL as long as there was nothing to tell */
};

static uint32_t digest_of(const char *data_dir)
{
    uint64_t h = fnv64_text(FNV64_START, data_dir);
    return (uint32_t)(h ^ (h >> 32));
}

void proxy_table_name(char out[PROXY_TABLE_MAX], const char *data_dir)
{
    snprintf(out, PROXY_TABLE_MAX, "katena-%08" PRIx32, digest_of(data_dir));
}

/* Other software uses small numbers. */
uint16_t kernel_queue_number(const char *data_dir)
{
    return (uint16_t)(digest_of(data_dir) | 0x8000);
}

static void name_interfaces(char tunnel[IFNAMSIZ], char wireguard[IFNAMSIZ], const char *data_dir)
{
    snprintf(tunnel, IFNAMSIZ, "katenat%08" PRIx32, digest_of(data_dir));
    snprintf(wireguard, IFNAMSIZ, "katenaw%08" PRIx32, digest_of(data_dir));
}

/* Of the node's routes: small ones are left to people. */
static uint32_t metric_of(const char *data_dir)
{
    return 0x10000 + (digest_of(data_dir) & 0xffff);
}

static struct event_recorder *recorder(struct kernel *k)
{
    if (!k->events)
        k->events = event_recorder_new(k->options->client, "katena-proxy", k->options->node_name);
    return k->events;
}

static void replace(json_t **place, json_t *value)
{
    json_decref(*place);
    *place = value;
}

/* Says what is wrong, once; NULL: nothing is. */
static void tell(struct kernel *k, enum problem problem, const char *text)
{
    const char *name = k->options->node_name;
    if (text && (!k->told[problem] || strcmp(k->told[problem], text) != 0)) {
        json_auto_t *node = json_pack("{s{ss ss}}", "metadata", "name", name, "uid", name);
        log_warn("proxy", "%s", text);
        event_record_kind(recorder(k), "v1", "Node", node, EVENT_WARNING, "PodNetwork", "%.*s", TOLD_MAX,
                          text);
    }
    free(k->told[problem]);
    k->told[problem] = mem_strdup(text);
}

static void tell_too_large(struct kernel *k)
{
    buf_auto struct buf text = BUF_INIT;
    const char *name;
    json_t *value;
    json_object_foreach(rules_too_large(k->rules), name, value)
    {
        if (!text.len)
            buf_puts(&text, "the rules of these NetworkPolicies exceed this node's limit, so they allow "
                            "nothing until they are smaller or fewer:");
        if (text.len < TOLD_MAX)
            buf_printf(&text, " %s", name);
    }
    tell(k, POLICIES, text.len ? buf_str(&text) : NULL);
}

static bool is_api_unready(const struct kernel *k)
{
    return k->options->api_ready && !k->options->api_ready(k->options->arg);
}

void kernel_survey(struct kernel *k)
{
    THREAD_ASSERT_OWNER(&k->owner);
    k->api_unready = is_api_unready(k);
    if (k->options->peer_addresses)
        replace(&k->peers, k->options->peer_addresses(k->options->arg));
}

/* The node ports that a program of this host has at the loopback, as members of a new object. */
static json_t *loopback_listeners(const struct kernel *k)
{
    json_auto_t *all = json_object_size(k->node_ports) ? host_listeners() : NULL;
    json_t *found = json_object(), *at_loopback;
    const char *port;
    json_object_foreach(all, port, at_loopback)
    {
        if (json_is_true(at_loopback) && json_object_get(k->node_ports, port))
            json_object_set_new(found, port, json_true());
    }
    return found;
}

bool kernel_needs_checks(const struct kernel *k)
{
    return k->api_unready || json_object_size(k->node_ports);
}

bool kernel_is_outdated(struct kernel *k)
{
    THREAD_ASSERT_OWNER(&k->owner);
    json_auto_t *listeners = loopback_listeners(k);
    return is_api_unready(k) != k->api_unready || !json_equal(listeners, k->listeners);
}

/* Decides which Services are served, and at which of their addresses. */
static void admit_services(struct kernel *k, struct proxy_model *m)
{
    service_quota_follow(m);
    if (m->stale_nodes)
        replace(&k->addresses, host_addresses());
    replace(&k->node_ports, service_conflicts_node_ports(m));
    replace(&k->listeners, loopback_listeners(k));
    const struct service_conflicts_host host = {k->options, k->addresses, k->peers, k->listeners};
    service_conflicts_follow(m, &host);
    replace(&k->service_events, service_events_plan(m));
    if (m->api_unready != k->api_unready)
        json_object_set_new(m->stale_services, PROXY_MODEL_API, json_true());
    m->api_unready = k->api_unready;
}

void kernel_plan(struct kernel *k, struct proxy_model *m)
{
    THREAD_ASSERT_OWNER(&k->owner);
    admit_services(k, m);
    migrated_ips_follow(m);
    host_endpoints_follow(m, k->options->node_name);
    if (m->stale_nodes && k->options->far_nodes) {
        mem_auto char *fallbacks = transport_choose(k->transport, m);
        tell(k, PATHS, k->told[WIREGUARD] ? NULL : fallbacks);
    }
    json_t *ways = routes_ways_back(m, &k->ruleset, k->options->sends_back, k->options->arg);
    m->stale_nodes |= !json_equal(ways, k->ways);
    json_decref(k->ways);
    k->ways = ways;
    if (m->stale_nodes) {
        mem_auto char *clash = routes_clash(m, k->options->node_name);
        tell(k, CLASH, clash);
        free(k->routes.items);
        k->routes = routes_plan(m, &k->ruleset, ways);
        free(k->far.items);
        k->far = routes_far(m, &k->ruleset, ways);
        host_endpoints_add_routes(&k->routes, m, k->options->node_name, ways);
        migrated_ips_add_routes(&k->routes, m, &k->ruleset, json_array_get(ways, IP_V4));
        migrated_ips_add_far(&k->far, m, k->options->node_name);
        transport_plan(k->transport, m, &k->routes, &k->far);
        k->routes_due = true;
    }
    if (k->ruleset.bridge_bypasses && json_object_size(m->policies))
        tell(k, BRIDGE,
             "NetworkPolicies are not enforced between pods of this node: the kernel module br_netfilter is "
             "missing. Load it, and restart katena");
    json_decref(k->health_plan);
    k->health_plan = health_plan(m, k->options->node_name);
    json_decref(k->ports);
    k->ports = proxy_model_balanced_ports(m, k->options->node_name);
    rules_plan(k->rules, m, ways);
    tell_too_large(k);
}

static bool has_host_datagrams_v6(const struct routes *routes)
{
    for (size_t i = 0; i < routes->count; i++)
        if (routes->items[i].protocol == IPPROTO_UDP && routes->items[i].network.family == IP_V6)
            return true;
    return false;
}

static void apply_routes(struct kernel *k)
{
    struct err err, of_tunnel;
    const struct ip *own = ip_pair_find(&k->node_ips, IP_V4);
    if (own && json_array_size(json_array_get(k->ways, IP_V4)))
        host_trust_ways_back(own);
    if (has_host_datagrams_v6(&k->routes))
        host_reflect_marks();
    bool no_tunnel = tun_follow(k->tun, &k->far, &of_tunnel) != 0;
    tell(k, WIREGUARD, transport_apply(k->transport, &k->routes, &k->far, &err) ? err.message : NULL);
    int rc = routes_apply(&k->routes, metric_of(k->options->data_dir), k->interface, k->wireguard, &err);
    if (!rc && !k->options->wireguard)
        wireguard_remove(k->wireguard);
    k->routes_due = no_tunnel || rc;
    tell(k, ROUTES, no_tunnel ? of_tunnel.message : rc ? err.message : NULL);
}

void kernel_receive_packet(struct kernel *k, const char *node, const void *bytes, size_t len)
{
    if (!paths_receive(k->paths, node, bytes, len))
        tun_receive(k->tun, node, bytes, len);
}

static bool apply_rules(struct kernel *k)
{
    struct err err;
    int rc = rules_apply(k->rules, &err) ? err_wrap(&err, "the rules could not be applied") : 0;
    tell(k, RULES, rc ? err.message : NULL);
    if (rc || k->begun)
        return !rc;
    k->begun = true;
    if (rules_remove(OLD_TABLE, &err))
        log_warn("proxy", "%s", err.message);
    if (k->families[IP_V4])
        host_open_loopback(k->options->data_dir);
    return true;
}

bool kernel_apply(struct kernel *k)
{
    THREAD_ASSERT_OWNER(&k->owner);
    struct err err;
    if (k->routes_due)
        apply_routes(k);
    bool in_force = apply_rules(k);
    tell(k, HEALTH, health_apply(&k->health, k->health_plan, k->families[IP_V6], &err) ? err.message : NULL);
    if (json_object_size(k->service_events))
        service_events_record(recorder(k), k->recorded_events, k->service_events);
    replace(&k->recorded_events, json_incref(k->service_events));
    return in_force;
}

json_t *kernel_on_demand(const struct kernel *k)
{
    return k->told[RULES] ? NULL : rules_on_demand(k->rules);
}

void kernel_plan_sweep(struct kernel *k, const struct proxy_model *m)
{
    THREAD_ASSERT_OWNER(&k->owner);
    dead_flows_plan(k->dead_flows, m);
}

int64_t kernel_sweep(struct kernel *k, int64_t now_us)
{
    THREAD_ASSERT_OWNER(&k->owner);
    struct err err = {0};
    int64_t due_us = dead_flows_sweep(k->dead_flows, now_us, &err);
    if (err.code)
        err_wrap(&err, "cannot reset connections to removed endpoints");
    tell(k, FLOWS, err.code ? err.message : NULL);
    return due_us;
}

void kernel_come_first(struct kernel *k)
{
    THREAD_ASSERT_OWNER(&k->owner);
    struct err err;
    if (rules_come_first(k->rules, &err))
        log_warn("proxy", "%s", err.message);
}

static void open_firewall(struct kernel *k, bool nftables)
{
    struct err err = {0};
    int rc = (nftables ? firewall_open : firewall_legacy_open)(&k->firewall, &err);
    if (rc)
        err_wrap(&err, "the host's firewall may block pod traffic");
    tell(k, FIREWALL, rc ? err.message : NULL);
    k->firewall.renew &= rc != 0;
}

/* Whether the rules of hostPorts, which CNI's portmap makes, have gone since the last look. */
static bool host_ports_lost(struct kernel *k)
{
    json_auto_t *chain = NULL;
    mem_auto char *command =
        mem_printf("list chain %s nat CNI-HOSTPORT-DNAT", k->families[IP_V4] ? "ip" : "ip6");
    bool had = k->has_host_ports;
    k->has_host_ports = !nft_list(&chain, command, NULL);
    return had && !k->has_host_ports;
}

/* Rules come before sockets: a load balancer's port takes what was meant for a program of the host. */
static void tell_of_hidden(struct kernel *k)
{
    struct buf text buf_auto = BUF_INIT;
    json_t *item;
    size_t i;
    if (json_equal(k->ports, k->ports_seen))
        return;
    json_decref(k->ports_seen);
    k->ports_seen = json_incref(k->ports);
    json_auto_t *listeners = json_array_size(k->ports) ? host_listeners() : NULL;
    json_array_foreach(k->ports, i, item)
    {
        int port = (int)json_int_or(0, item, "port");
        mem_auto char *key = mem_printf("tcp . %d", port);
        mem_auto char *who = json_at(listeners, key) && text.len < TOLD_MAX ? listener_of(port) : NULL;
        if (who)
            buf_printf(
                &text,
                "%sport %d of this node is routed to the Service %s, and not to %s, which listens on it",
                text.len ? "; " : "", port, json_str_or_empty(item, "service"), who);
    }
    tell(k, HIDDEN, text.len ? buf_str(&text) : NULL);
}

static bool has_failed(const struct kernel *k)
{
    return k->told[RULES] || k->told[ROUTES] || k->told[HEALTH];
}

/* Whether nftables has to be read again, which with many Services would hold up their updates. */
static bool may_differ(struct kernel *k)
{
    uint32_t before = k->others;
    k->others = nft_changes_of_others();
    return !k->others || k->others != before || has_failed(k) || k->told[FIREWALL];
}

bool kernel_mend(struct kernel *k)
{
    THREAD_ASSERT_OWNER(&k->owner);
    bool look = may_differ(k), lost = look && rules_lost(k->rules);
    if (lost)
        log_info("proxy", "the Service rules were removed by another process and are being restored");
    if (lost || has_failed(k))
        kernel_apply(k);
    open_firewall(k, look);
    tell_of_hidden(k);
    /* What has happened before the first look, nobody knows. */
    if (((look && host_ports_lost(k)) || lost || !k->mended) && k->options->rules_lost)
        k->options->rules_lost(k->options->arg);
    k->mended = true;
    return !has_failed(k) && !k->told[FIREWALL];
}

static int prepare_family(struct kernel *k, enum ip_family family, struct err *err)
{
    const struct ip *own = ip_pair_find(&k->node_ips, family);
    mem_auto char *command = mem_printf("add table %s %s", family == IP_V6 ? "ip6" : "ip", k->table);
    k->families[family] = true;
    k->ruleset.bridge_bypasses |= !host_filter_bridges(family);
    if (own && family == IP_V6)
        host_keep_routers(own);
    if (!host_enable_forwarding(family))
        log_warn("proxy", "%s forwarding cannot be turned on, so Services are unreachable through this node",
                 family == IP_V6 ? "IPv6" : "IPv4");
    return nft_run(command, err);
}

/* For ruleset_options.dns_host. */
static const char *find_dns_host(struct kernel *k)
{
    const char *dns = k->options->dns_address;
    const struct ip *own =
        dns && !k->options->pod_cidr ? ip_pair_find(&k->node_ips, ip_family_of(dns)) : NULL;
    if (!own)
        return NULL;
    struct ip address = *own;
    return host_find_address(&address) ? ip_print(k->dns_host, &address) : NULL;
}

int kernel_open(struct kernel **out, const struct proxy_options *options, struct paths *paths,
                struct err *err)
{
    struct pod_ranges ranges;
    if (!pod_ranges_parse(&ranges, options->cluster_cidr))
        return err_set(err, ERR_INVALID, "\"%s\" is not a CIDR", options->cluster_cidr);
    struct kernel *k = mem_zalloc(sizeof(*k));
    k->options = options;
    proxy_table_name(k->table, options->data_dir);
    name_interfaces(k->interface, k->wireguard, options->data_dir);
    ip_pair_parse(&k->node_ips, options->node_ips);
    k->ruleset = (struct ruleset_options){.table = k->table,
                                          .node_name = options->node_name,
                                          .pod_cidr = options->pod_cidr,
                                          .cluster_cidr = options->cluster_cidr,
                                          .service_cidr = options->service_cidr,
                                          .dns_address = options->dns_address,
                                          .dns_port = options->dns_port,
                                          .dns_host = find_dns_host(k),
                                          .api_address = options->api_address,
                                          .api_port = options->api_port,
                                          .queue = kernel_queue_number(options->data_dir),
                                          .tunnel = options->far_nodes ? k->interface : NULL,
                                          .wireguard = options->wireguard ? k->wireguard : NULL};
    k->firewall = (struct firewall_options){.table = k->table,
                                            .cluster_cidr = options->cluster_cidr,
                                            .api_port = options->api_port,
                                            .kubelet_port = options->kubelet_port,
                                            .dns_port = options->dns_port,
                                            .renew = true};
    int rc = 0;
    for (size_t i = 0; !rc && i < ranges.items[0].count; i++)
        rc = prepare_family(k, ranges.items[0].items[i].family, err);
    if (rc) {
        free(k);
        return rc;
    }
    host_tune_conntrack();
    k->dead_flows = dead_flows_new(&k->ruleset, options->client);
    k->rules = rules_new(&k->ruleset);
    k->paths = paths;
    k->transport = transport_new(options, paths, k->wireguard);
    k->tun = tun_new(k->interface, options);
    *out = k;
    return 0;
}

void kernel_close(struct kernel *k)
{
    if (!k)
        return;
    health_apply(&k->health, NULL, false, NULL);
    event_recorder_free(k->events);
    rules_free(k->rules);
    tun_free(k->tun);
    transport_free(k->transport);
    free(k->far.items);
    dead_flows_free(k->dead_flows);
    json_t *all[] = {k->ways,  k->health_plan, k->ports,     k->ports_seen,     k->addresses,
                     k->peers, k->node_ports,  k->listeners, k->service_events, k->recorded_events};
    for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++)
        json_decref(all[i]);
    free(k->routes.items);
    for (size_t i = 0; i < PROBLEMS; i++)
        free(k->told[i]);
    free(k);
}

int proxy_cleanup(const char *data_dir, struct err *err)
{
    char table[PROXY_TABLE_MAX], interface[IFNAMSIZ], wireguard[IFNAMSIZ];
    proxy_table_name(table, data_dir);
    name_interfaces(interface, wireguard, data_dir);
    wireguard_remove(wireguard);
    tun_remove(interface);
    host_close_loopback(data_dir); /* before the rules go that guard it */
    int rc = rules_remove(table, err);
    if (!rc)
        rc = rules_remove(OLD_TABLE, err);
    if (!rc)
        rc = firewall_close(table, err);
    return rc ? rc
              : routes_apply(&(struct routes){.count = 0}, metric_of(data_dir), interface, wireguard, err);
}
