/* Plans the host's state from the model, and applies a new plan; see kernel.h. */
#include "proxy/kernel_internal.h"

#include "base/fnv.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/event.h"
#include "codec/json.h"
#include "dns/resolver.h"
#include "proxy/conntrack.h"
#include "proxy/dead_flows.h"
#include "proxy/health.h"
#include "proxy/host_endpoints.h"
#include "proxy/host_listeners.h"
#include "proxy/host_plan.h"
#include "proxy/host_settings.h"
#include "proxy/migrated_ips.h"
#include "proxy/nft.h"
#include "proxy/paths.h"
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

#define OLD_TABLE "katena" /* that all nodes used before each had its own */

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

void kernel__tell(struct kernel *k, enum kernel_problem problem, const char *text)
{
    const char *name = k->options->node_name;
    if (text && (!k->told[problem] || strcmp(k->told[problem], text) != 0)) {
        json_auto_t *node = json_pack("{s{ss ss}}", "metadata", "name", name, "uid", name);
        log_warn("proxy", "%s", text);
        event_record_kind(recorder(k), "v1", "Node", node, EVENT_WARNING, "PodNetwork", "%.*s",
                          KERNEL_TOLD_MAX, text);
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
        if (text.len < KERNEL_TOLD_MAX)
            buf_printf(&text, " %s", name);
    }
    kernel__tell(k, KERNEL_POLICIES, text.len ? buf_str(&text) : NULL);
}

static bool is_api_unready(const struct kernel *k)
{
    return k->options->api_ready && !k->options->api_ready(k->options->arg);
}

void kernel_survey(struct kernel *k)
{
    THREAD_ASSERT_OWNER(&k->owner);
    k->api_unready = is_api_unready(k);
    k->ingress_user = k->options->ingress_user ? k->options->ingress_user(k->options->arg) : 0;
    if (k->options->peer_addresses)
        kernel__replace(&k->peers, k->options->peer_addresses(k->options->arg));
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
    kernel__replace(&k->node_ports, service_conflicts_node_ports(m));
    kernel__replace(&k->listeners, loopback_listeners(k));
    const struct service_conflicts_host host = {k->options, k->addresses, k->peers, k->listeners};
    service_conflicts_follow(m, &host);
    kernel__replace(&k->service_events, service_events_plan(m));
    if (m->api_unready != k->api_unready)
        json_object_set_new(m->stale_services, PROXY_MODEL_API, json_true());
    m->api_unready = k->api_unready;
}

static void plan_dns_host(struct kernel *k, const struct host_state *host)
{
    const struct proxy_options *o = k->options;
    struct ip_pair own;
    ip_pair_parse(&own, o->node_ips);
    const struct ip *address =
        o->dns_address && !o->pod_cidr ? ip_pair_find(&own, ip_family_of(o->dns_address)) : NULL;
    k->ruleset.dns_host = address && host_plan_dns_host(k->dns_host, host, address) ? k->dns_host : NULL;
}

static void plan_firewall(struct kernel *k, const struct proxy_model *m, const json_t *outside)
{
    json_t *ports = json_deep_copy(json_at(m->nodes, k->options->node_name, "ingressPorts")) ?: json_array();
    k->firewall.renew |= !json_equal(ports, k->ingress_ports) || !json_equal(outside, k->outside);
    kernel__replace(&k->ingress_ports, ports);
    k->firewall.ingress_ports = ports;
}

/* What the plan takes from the host. */
static void follow_host(struct kernel *k, const struct proxy_model *m, const struct host_state *host)
{
    json_t *outside = json_array();
    mem_auto char *overlap = host_plan_overlaps(outside, host, m, k->options);
    kernel__tell(k, KERNEL_OVERLAP, overlap);
    plan_firewall(k, m, outside);
    kernel__replace(&k->outside, outside);
    kernel__replace(&k->addresses, host_plan_addresses(host));
    k->firewall.outside = k->ruleset.outside = outside;
    const struct host_settings settings = kernel__settings(k);
    k->ruleset.bridge_bypasses = !host_filters_pods(&settings, host);
    k->ruleset.ingress_user = k->ingress_user;
    plan_dns_host(k, host);
    k->host_digest = host_state_digest(host);
}

static void plan_rule_priority(struct kernel *k, const struct host_state *host)
{
    uint32_t blocker;
    k->routes.rule_priority = host_plan_rule_priority(&blocker, host, k->options->pod_cidr);
    bool needed =
        json_array_size(json_array_get(k->ways, IP_V4)) || json_array_size(json_array_get(k->ways, IP_V6));
    mem_auto char *text =
        mem_printf("the routing rule with priority %u (see `ip rule`) may take the replies of "
                   "pods to clients of other nodes. Give it a priority above %d",
                   blocker, ROUTES_RULE_PRIORITY);
    kernel__tell(k, KERNEL_RULE_ORDER, blocker && needed ? text : NULL);
}

static void plan_routes(struct kernel *k, struct proxy_model *m, const struct host_state *host)
{
    mem_auto char *clash = routes_clash(m, k->options->node_name);
    kernel__tell(k, KERNEL_CLASH, clash);
    free(k->routes.items);
    k->routes = routes_plan(m, &k->ruleset, k->ways);
    host_plan_spare_routes(&k->routes, host);
    host_plan_bypass_vpn(&k->routes, host, k->options->service_cidr);
    plan_rule_priority(k, host);
    mem_auto char *marks = host_plan_mark_collision(host, k->ways);
    kernel__tell(k, KERNEL_MARKS, marks);
    free(k->far.items);
    k->far = routes_far(m, &k->ruleset, k->ways);
    host_endpoints_add_routes(&k->routes, m, k->options->node_name, k->ways);
    migrated_ips_add_routes(&k->routes, m, &k->ruleset, json_array_get(k->ways, IP_V4));
    migrated_ips_add_far(&k->far, m, k->options->node_name);
    transport_plan(k->transport, m, &k->routes, &k->far);
    k->routes_due = true;
}

int kernel__read_host(struct host_state *host, struct err *err)
{
    json_auto_t *resolver = resolver_read_outer("");
    int rc = host_state_read(host, err);
    host_state_add_name_servers(host, resolver);
    return rc;
}

/* A snapshot that cannot be read is empty. The next repair finds that it differs, and asks for a new plan. */
static void read_host(struct host_state *host)
{
    if (!host->link_count) {
        host_state_free(host);
        kernel__read_host(host, &(struct err){0});
    }
}

void kernel_plan(struct kernel *k, struct proxy_model *m)
{
    THREAD_ASSERT_OWNER(&k->owner);
    host_state_auto struct host_state host = {0};
    m->stale_nodes |= !k->outside || k->ingress_user != k->ruleset.ingress_user;
    /* A Service may have got the address of a name server. */
    m->stale_nodes |= json_array_size(k->outside) && json_object_size(m->stale_services);
    if (m->stale_nodes) {
        read_host(&host);
        follow_host(k, m, &host);
    }
    admit_services(k, m);
    migrated_ips_follow(m);
    host_endpoints_follow(m, k->options->node_name);
    if (m->stale_nodes && k->options->far_nodes) {
        mem_auto char *fallbacks = transport_choose(k->transport, m);
        kernel__tell(k, KERNEL_PATHS, k->told[KERNEL_WIREGUARD] ? NULL : fallbacks);
    }
    json_t *ways = routes_ways_back(m, &k->ruleset, k->options->sends_back, k->options->arg);
    m->stale_nodes |= !json_equal(ways, k->ways);
    kernel__replace(&k->ways, ways);
    if (m->stale_nodes) {
        read_host(&host);
        plan_routes(k, m, &host);
    }
    kernel__tell(k, KERNEL_BRIDGE,
                 k->ruleset.bridge_bypasses && json_object_size(m->policies)
                     ? "NetworkPolicies are not enforced between pods of this node: load the kernel module "
                       "br_netfilter"
                     : NULL);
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

struct host_settings kernel__settings(const struct kernel *k)
{
    return (struct host_settings){.families = k->families,
                                  .data_dir = k->options->data_dir,
                                  .node_ips = k->options->node_ips,
                                  .bridge = k->options->bridge,
                                  .pod_mtu = k->options->pod_mtu,
                                  .ways_back = json_array_size(json_array_get(k->ways, IP_V4)),
                                  .reflects_marks = has_host_datagrams_v6(&k->routes),
                                  .loopback_dir = k->begun ? k->options->data_dir : NULL};
}

/* For a new plan, whose changes are no repairs. */
static void apply_settings(const struct kernel *k)
{
    host_state_auto struct host_state host;
    repairs_auto struct repairs planned = {0};
    const struct host_settings wanted = kernel__settings(k);
    if (!host_state_read(&host, &(struct err){0}))
        host_settings_apply(&wanted, &host, &planned);
}

void kernel__apply_routes(struct kernel *k, struct repairs *repairs)
{
    struct err err, of_tunnel;
    size_t changes = 0;
    bool no_tunnel = tun_follow(k->tun, &k->far, &of_tunnel) != 0;
    kernel__tell(k, KERNEL_WIREGUARD,
                 transport_apply(k->transport, &k->routes, &k->far, &err) ? err.message : NULL);
    int rc =
        routes_apply(&k->routes, metric_of(k->options->data_dir), k->tunnel, k->wireguard, &changes, &err);
    if (changes && repairs)
        repairs_note(repairs, 0, "routes and routing rules");
    if (!rc && !k->options->wireguard)
        wireguard_remove(k->wireguard);
    k->routes_due = no_tunnel || rc;
    kernel__tell(k, KERNEL_ROUTES, no_tunnel ? of_tunnel.message : rc ? err.message : NULL);
}

void kernel_receive_packet(struct kernel *k, const char *node, const void *bytes, size_t len)
{
    if (!paths_receive(k->paths, node, bytes, len))
        tun_receive(k->tun, node, bytes, len);
}

/* A client that keeps its socket would go on sending to the port that the DNS had before the restart. */
static uint32_t judge_dns_flow(void *arg, const struct conntrack_flow *flow)
{
    const struct proxy_options *options = arg;
    char text[IP_TEXT_MAX];
    int port = flow->endpoint.port;
    bool stale = flow->protocol == IPPROTO_UDP && flow->destination.port == 53 && port != options->dns_port &&
                 port >= PORT_DNS_FIRST && port <= PORT_DNS_LAST &&
                 !strcmp(ip_print(text, &flow->destination.ip), options->dns_address);
    return stale ? 0 : CONNTRACK_KEEP;
}

static bool apply_rules(struct kernel *k)
{
    struct err err;
    int rc = rules_apply(k->rules, &err) ? err_wrap(&err, "the rules could not be applied") : 0;
    kernel__tell(k, KERNEL_RULES, rc ? err.message : NULL);
    if (rc || k->begun)
        return !rc;
    k->begun = true;
    if (rules_remove(OLD_TABLE, &err))
        log_warn("proxy", "%s", err.message);
    const char *dns = k->options->dns_address;
    if (dns && conntrack_visit(ip_family_of(dns), judge_dns_flow, (void *)k->options, &err))
        log_warn("proxy", "%s", err.message);
    apply_settings(k);
    return true;
}

bool kernel_apply(struct kernel *k)
{
    THREAD_ASSERT_OWNER(&k->owner);
    struct err err;
    if (k->routes_due) {
        apply_settings(k);
        kernel__apply_routes(k, NULL);
    }
    bool in_force = apply_rules(k);
    kernel__tell(k, KERNEL_HEALTH,
                 health_apply(&k->health, k->health_plan, k->families[IP_V6], &err) ? err.message : NULL);
    if (json_object_size(k->service_events))
        service_events_record(recorder(k), k->recorded_events, k->service_events);
    kernel__replace(&k->recorded_events, json_incref(k->service_events));
    return in_force;
}

json_t *kernel_on_demand(const struct kernel *k)
{
    return k->told[KERNEL_RULES] ? NULL : rules_on_demand(k->rules);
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
    kernel__tell(k, KERNEL_FLOWS, err.code ? err.message : NULL);
    return due_us;
}

void kernel_come_first(struct kernel *k)
{
    THREAD_ASSERT_OWNER(&k->owner);
    struct err err;
    if (rules_come_first(k->rules, &err))
        log_warn("proxy", "%s", err.message);
}

/* It says at once when rules may not be changed. */
static int prepare_host(struct kernel *k, const struct ip_pair *families, struct err *err)
{
    host_state_auto struct host_state host;
    repairs_auto struct repairs first = {0};
    int rc = host_state_read(&host, err);
    for (size_t i = 0; !rc && i < families->count; i++) {
        enum ip_family family = families->items[i].family;
        mem_auto char *command = mem_printf("add table %s %s", family == IP_V6 ? "ip6" : "ip", k->table);
        k->families[family] = true;
        rc = nft_run(command, err);
    }
    if (rc)
        return rc;
    const struct host_settings wanted = kernel__settings(k);
    host_load_modules(&wanted, &host);
    host_settings_apply(&wanted, &host, &first);
    return 0;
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
    name_interfaces(k->tunnel, k->wireguard, options->data_dir);
    k->ruleset = (struct ruleset_options){.table = k->table,
                                          .node_name = options->node_name,
                                          .pod_cidr = options->pod_cidr,
                                          .cluster_cidr = options->cluster_cidr,
                                          .service_cidr = options->service_cidr,
                                          .dns_address = options->dns_address,
                                          .dns_port = options->dns_port,
                                          .api_address = options->api_address,
                                          .api_port = options->api_port,
                                          .queue = kernel_queue_number(options->data_dir),
                                          .tunnel = options->far_nodes ? k->tunnel : NULL,
                                          .wireguard = options->wireguard ? k->wireguard : NULL};
    k->firewall = (struct firewall_options){
        .table = k->table,
        .cluster_cidr = options->cluster_cidr,
        .ports = {.api = options->api_port, .kubelet = options->kubelet_port, .dns = options->dns_port},
        .renew = true};
    int rc = prepare_host(k, &ranges.items[0], err);
    if (rc) {
        free(k);
        return rc;
    }
    k->dead_flows = dead_flows_new(&k->ruleset, options->client);
    k->rules = rules_new(&k->ruleset);
    k->paths = paths;
    k->transport = transport_new(options, paths, k->wireguard);
    k->tun = tun_new(k->tunnel, options);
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
    json_t *all[] = {k->ways,    k->health_plan,   k->ports,     k->ports_seen,     k->addresses,
                     k->peers,   k->node_ports,    k->listeners, k->service_events, k->recorded_events,
                     k->outside, k->ingress_ports, k->tables,    k->host_ports};
    for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++)
        json_decref(all[i]);
    free(k->routes.items);
    for (size_t i = 0; i < KERNEL_PROBLEMS; i++)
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
              : routes_apply(&(struct routes){.count = 0}, metric_of(data_dir), interface, wireguard,
                             &(size_t){0}, err);
}
