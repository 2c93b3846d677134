/* See dead_flows.h. */
#include "proxy/dead_flows.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/pod_ranges.h"
#include "proxy/flows.h"
#include "proxy/host_settings.h"
#include "proxy/probes.h"
#include "proxy/tcp_reset.h"

#include <ifaddrs.h>
#include <netinet/in.h>
#include <string.h>

#define DISCARD_PORT 9  /* closed nearly everywhere, so that no program sees the probe */
#define RESETS_MAX 4096 /* in one sweep */
#define AGAIN_US 5000000LL

/* A node, in one family. */
struct host {
    char *name;
    struct ip pods, address; /* bits 0: not known */
    uint16_t port;           /* one that its firewall leaves open */
    bool far;
    enum client_liveness liveness;
};

struct family {
    struct dead_flows *all;
    struct ruleset_scope scope;
    struct ip services;
    /* from a plan to the end of its sweep */
    json_t *destinations;
    struct host *hosts;
    size_t host_count;
    struct conntrack_flow *dead;
    size_t dead_count;
};

struct dead_flows {
    struct client *client;
    struct pod_ranges pod_ranges;
    struct family families[IP_FAMILIES];
    size_t count;
    struct probes probes;
    json_t *guests;
    struct ifaddrs *here;
    int64_t now_us;
};

struct dead_flows *dead_flows_new(const struct ruleset_options *options, struct client *client)
{
    struct dead_flows *d = mem_zalloc(sizeof(*d));
    d->client = client;
    pod_ranges_parse(&d->pod_ranges, options->cluster_cidr);
    for (enum ip_family family = IP_V4; family <= IP_V6; family++) {
        struct family *f = &d->families[d->count];
        if (!ruleset_scope(&f->scope, options, family))
            continue;
        f->all = d;
        ip_parse_network(&f->services, f->scope.services);
        d->count++;
    }
    return d;
}

static void drop_plan(struct dead_flows *d)
{
    for (struct family *f = d->families; f < d->families + d->count; f++) {
        for (size_t i = 0; i < f->host_count; i++)
            free(f->hosts[i].name);
        free(f->hosts);
        free(f->dead);
        json_decref(f->destinations);
        *f = (struct family){.all = d, .scope = f->scope, .services = f->services};
    }
    json_decref(d->guests);
    d->guests = NULL;
}

void dead_flows_free(struct dead_flows *d)
{
    drop_plan(d);
    probes_free(&d->probes);
    free(d);
}

static struct host host_of(const struct family *f, const struct proxy_model *m, const char *name)
{
    const json_t *node = json_object_get(m->nodes, name);
    const json_t *api = json_array_get(json_at(node, "ownPorts"), 0);
    struct host h = {.name = mem_strdup(name),
                     .port = (uint16_t)json_int_or(f->scope.options->api_port, api, "port"),
                     .far = json_object_get(m->far, name) != NULL};
    if (!ip_parse(&h.address, proxy_model_ip(node, "inner", f->scope.family)))
        h.address.bits = 0;
    ip_parse_network(&h.pods, proxy_model_ip(node, "pods", f->scope.family));
    return h;
}

void dead_flows_plan(struct dead_flows *d, const struct proxy_model *m)
{
    const char *name;
    json_t *node;
    drop_plan(d);
    d->guests = json_deep_copy(m->guests);
    for (struct family *f = d->families; f < d->families + d->count; f++) {
        f->destinations = ruleset_destinations(&f->scope, m, "tcp");
        f->hosts = mem_calloc(json_object_size(m->nodes) + 1, sizeof(*f->hosts));
        json_object_foreach(m->nodes, name, node) f->hosts[f->host_count++] = host_of(f, m, name);
    }
}

/* ---- one flow ---- */

static bool contains(const struct ip *network, const struct ip *address)
{
    return network->bits && ip_within(address, network);
}

/* The node on which an endpoint is; NULL: none. */
static const struct host *find_host(const struct family *f, const struct ip *endpoint)
{
    char text[IP_TEXT_MAX];
    const char *moved_to = json_str(f->all->guests, ip_print(text, endpoint));
    for (const struct host *h = f->hosts; h < f->hosts + f->host_count; h++)
        if (moved_to ? !strcmp(h->name, moved_to)
                     : contains(&h->pods, endpoint) || contains(&h->address, endpoint))
            return h;
    return NULL;
}

/* A port at which a program listens is tried last. host may be NULL. */
static bool is_silent(const struct family *f, const struct host *host, const struct conntrack_end *endpoint)
{
    const struct conntrack_end quiet = {endpoint->ip, DISCARD_PORT};
    struct conntrack_end targets[PROBES_TARGETS] = {quiet, *endpoint};
    if (host && host->address.bits) {
        targets[0] = (struct conntrack_end){host->address, DISCARD_PORT};
        targets[1] = quiet;
        targets[2] = (struct conntrack_end){host->address, host->port};
    }
    return probes_find_silent(&f->all->probes, targets, f->all->now_us);
}

/* Others translate addresses, too. The Service of a flow may be deleted by now. */
static bool is_of_service(const struct family *f, const struct conntrack_flow *flow, const char *port)
{
    return port || contains(&f->services, &flow->destination.ip) ||
           pod_ranges_find(&f->all->pod_ranges, &flow->endpoint.ip);
}

static bool is_dead(const struct family *f, const struct conntrack_flow *flow)
{
    const char *port = flows_port_of(f->destinations, f->all->here, flow);
    bool api = port && !strncmp(port, PROXY_MODEL_API ":", sizeof(PROXY_MODEL_API));
    bool left = !flows_has_endpoint(f->destinations, port, flow);
    if (!(left || api) || !is_of_service(f, flow, port) || host_interface(f->all->here, &flow->endpoint.ip))
        return false;
    const struct host *host = find_host(f, &flow->endpoint.ip);
    if (host && host->liveness == CLIENT_LIVE)
        return false;
    if (api)
        return left || (host && is_silent(f, host, &flow->endpoint));
    /* Behind the tunnel, a host that is gone cannot be told from one on which katena does not run. */
    return !(host && host->far) && is_silent(f, host, &flow->endpoint);
}

/* The kernel soon forgets a dead flow, so that a client which is gone, too, is not reset again and again. */
static uint32_t judge(void *arg, const struct conntrack_flow *flow)
{
    struct family *f = arg;
    bool translated = memcmp(&flow->destination.ip, &flow->endpoint.ip, sizeof(struct ip)) != 0;
    if (flow->protocol != IPPROTO_TCP || flow->closed || !translated || !is_dead(f, flow) ||
        f->dead_count == RESETS_MAX)
        return CONNTRACK_KEEP;
    if (!f->dead)
        f->dead = mem_calloc(RESETS_MAX, sizeof(*f->dead));
    f->dead[f->dead_count++] = *flow;
    return RULESET_RESET_S;
}

/* ---- all ---- */

static int sweep_family(struct family *f, struct err *err)
{
    for (struct host *h = f->hosts; h < f->hosts + f->host_count; h++)
        h->liveness = strcmp(h->name, f->scope.options->node_name) ? client_liveness(f->all->client, h->name)
                                                                   : CLIENT_LIVE;
    int rc = conntrack_visit(f->scope.family, judge, f, err);
    return rc || !f->dead_count ? rc : tcp_reset(&f->scope, f->dead, f->dead_count, err);
}

int64_t dead_flows_sweep(struct dead_flows *d, int64_t now_us, struct err *err)
{
    bool again = false; /* the packets of a reset may be lost */
    d->now_us = now_us;
    int rc = getifaddrs(&d->here) ? err_set_errno(err, "list the host's addresses") : 0;
    if (!rc) {
        for (struct family *f = d->families; !rc && f < d->families + d->count; f++) {
            rc = sweep_family(f, err);
            again |= f->dead_count > 0;
        }
        freeifaddrs(d->here);
    }
    drop_plan(d);
    int64_t due_us = probes_end_round(&d->probes);
    return (again || rc) && now_us + AGAIN_US < due_us ? now_us + AGAIN_US : due_us;
}
