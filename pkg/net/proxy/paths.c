/*
 * See paths.h. Each IP family has a struct paths of its own. A message in the tunnel has two bytes: MARK for
 * the first family or MARK + 1 for the second, and an enum path_message.
 */
#include "proxy/paths.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/neighbour.h"
#include "base/rand.h"
#include "base/worker.h"
#include "codec/json.h"
#include "proxy/path_plan.h"
#include "proxy/path_probe.h"

#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define SECOND_US INT64_C(1000000)
#define INTERVAL_US (30 * SECOND_US)
#define INTERVAL_PER_NODE_US SECOND_US /* in a large subnet */
#define METERED_INTERVAL_US (3600 * SECOND_US)
#define PROBES_PER_PASS 256
#define MARK 0xf0 /* no version of IP */
#define LOOPBACK_INDEX 1

struct neighbour {
    char name[254];
    struct ip network, next_hop;
    bool metered;
    bool unproven;           /* it uses the tunnel until a round has succeeded */
    uint64_t nonce;          /* of the pings that wait for an answer; 0: none does */
    enum path_message heard; /* through the tunnel, and not handled yet */
    struct path path;
};

struct paths {
    const struct proxy_options *options;
    void (*changed)(void *arg);
    void *arg;
    uint8_t mark;
    struct paths *second; /* that of the second family; NULL: there is none, or this is it */
    struct path_sockets sockets;
    const char *device; /* these two are set before the thread starts */
    size_t mtu;
    struct worker worker;
    bool runs, ended;

    pthread_mutex_t lock; /* of these */
    struct neighbour *all;
    size_t count;
};

/* ---- the thread, with the lock ---- */

static int64_t interval_us(const struct paths *p, const struct neighbour *n)
{
    return n->metered ? METERED_INTERVAL_US : MAX(INTERVAL_US, (int64_t)p->count * INTERVAL_PER_NODE_US);
}

/* Messages for the tunnel are sent without the lock: that takes locks which are held when paths_receive is
 * called. */
static void send_message(struct paths *p, struct neighbour *n, struct path_action action, json_t *for_tunnel)
{
    const struct path_probe probe = {n->network, (uint8_t)action.send, n->nonce,
                                     action.full_size ? p->mtu : 0};
    if (action.send >= PATH_ASK)
        json_set_int(for_tunnel, n->name, action.send);
    else if (action.send)
        path_probe_send(&p->sockets, &probe, p->device ? NULL : &n->next_hop);
}

static void on_probe(struct paths *p, struct path_probe *probe, int64_t now_us)
{
    struct neighbour *n = p->all;
    while (n < p->all + p->count && !ip_within(&probe->other, &n->network))
        n++;
    if (n == p->all + p->count || probe->message > PATH_PONG ||
        (probe->message == PATH_PONG && (!n->nonce || probe->nonce != n->nonce)))
        return;
    const struct path_action action = path_receive(&n->path, probe->message, now_us, interval_us(p, n));
    if (action.send == PATH_PONG) {
        *probe = (struct path_probe){n->network, PATH_PONG, probe->nonce, MIN(probe->size, p->mtu)};
        path_probe_send(&p->sockets, probe, p->device ? NULL : &n->next_hop);
    } else if (probe->message == PATH_PONG) {
        n->nonce = 0;
        n->unproven = false;
        send_message(p, n, action, NULL);
    }
}

static void advance(struct paths *p, struct neighbour *n, int64_t now_us, json_t *for_tunnel)
{
    path_receive(&n->path, n->heard, now_us, interval_us(p, n));
    n->heard = PATH_NOTHING;
    const struct path_action action = path_tick(&n->path, now_us, interval_us(p, n));
    if (action.send && n->path.pings == 1)
        rand_bytes(&n->nonce, sizeof(n->nonce));
    send_message(p, n, action, for_tunnel);
}

static json_t *list_tunnelled(const struct paths *p)
{
    json_t *names = json_object();
    for (const struct neighbour *n = p->all; n < p->all + p->count; n++)
        if (n->path.tunnel || n->unproven)
            json_object_set_new(names, n->name, json_boolean(n->path.tunnel));
    return names;
}

static int64_t pass(void *arg)
{
    struct paths *p = arg;
    json_auto_t *for_tunnel = json_object();
    struct path_probe probe;
    int64_t now_us = clock_mono_us(), wait_us = WORKER_NEVER;
    p->sockets.device = p->device ? if_nametoindex(p->device) : 0;
    pthread_mutex_lock(&p->lock);
    json_auto_t *before = list_tunnelled(p);
    for (int i = 0; i < PROBES_PER_PASS && path_probe_receive(&p->sockets, &probe); i++)
        on_probe(p, &probe, now_us);
    for (struct neighbour *n = p->all; n < p->all + p->count; n++) {
        advance(p, n, now_us, for_tunnel);
        wait_us = MIN(wait_us, n->path.due_us - now_us);
    }
    json_auto_t *after = list_tunnelled(p);
    pthread_mutex_unlock(&p->lock);
    const char *name;
    const json_t *message;
    json_object_foreach(for_tunnel, name, message) p->options->send_packet(
        p->options->arg, name, (uint8_t[]){p->mark, (uint8_t)json_integer_value(message)}, 2);
    if (!json_equal(before, after))
        p->changed(p->arg);
    return wait_us;
}

/* ---- other threads ---- */

static struct neighbour *find(const struct paths *p, const char *name)
{
    for (struct neighbour *n = p->all; n < p->all + p->count; n++)
        if (!strcmp(n->name, name))
            return n;
    return NULL;
}

bool paths_receive(struct paths *p, const char *node, const uint8_t *bytes, size_t len)
{
    if (p && len == 2 && bytes[0] != p->mark)
        p = p->second;
    if (!p || len != 2 || bytes[0] != p->mark)
        return false;
    pthread_mutex_lock(&p->lock);
    struct neighbour *n = find(p, node);
    if (n && (bytes[1] == PATH_ASK || bytes[1] == PATH_AGREE)) {
        n->heard = bytes[1];
        worker_wake(&p->worker);
    }
    pthread_mutex_unlock(&p->lock);
    return true;
}

/* A node on this host has no route to probe. */
static bool describe(const struct paths *p, struct neighbour *out, const char *name, const json_t *node)
{
    enum ip_family family = p->sockets.own.family;
    struct ip_route route;
    if (!ip_parse_network(&out->network, proxy_model_ip(node, "pods", family)) ||
        !ip_parse(&out->next_hop, proxy_model_ip(node, "inner", family)) ||
        !memcmp(&out->network, &p->sockets.own, sizeof(out->network)))
        return false;
    snprintf(out->name, sizeof(out->name), "%s", name);
    const struct neighbour *old = find(p, name);
    if (old && !memcmp(&old->next_hop, &out->next_hop, sizeof(old->next_hop)) &&
        !memcmp(&old->network, &out->network, sizeof(old->network))) {
        *out = *old;
        return true;
    }
    return !neighbour_route(&route, &out->next_hop) || route.interface != LOOPBACK_INDEX;
}

static void start(struct paths *p, const char *device, size_t mtu)
{
    struct err err;
    const struct ip own = p->sockets.own;
    if (path_sockets_open(&p->sockets, &own, &err)) {
        log_warn("proxy", "%s", err.message);
        p->ended = true;
        return;
    }
    p->device = device;
    p->mtu = mtu;
    p->worker.fd = p->sockets.in;
    worker_start(&p->worker, "paths");
    p->runs = true;
}

static json_t *follow_family(struct paths *p, const struct proxy_model *m, json_t *probed, const char *device,
                             size_t mtu)
{
    struct neighbour *all = mem_calloc(json_object_size(probed) + 1, sizeof(*all)), *n = all;
    const char *name;
    const json_t *is_trusted;
    pthread_mutex_lock(&p->lock);
    json_object_foreach(probed, name, is_trusted)
    {
        n->unproven = json_is_false(is_trusted);
        if (describe(p, n, name, json_at(m->nodes, name)))
            n++->metered = json_bool_at(m->nodes, name, "metered") ||
                           json_bool_at(m->nodes, p->options->node_name, "metered");
    }
    free(p->all);
    p->all = all;
    p->count = (size_t)(n - all);
    json_t *tunnelled = list_tunnelled(p);
    pthread_mutex_unlock(&p->lock);
    if (p->runs)
        worker_wake(&p->worker);
    else if (n > all && !p->ended)
        start(p, device, mtu);
    return tunnelled;
}

/* WireGuard carries both families in the same way, so one probe is enough for it. */
json_t *paths_follow(struct paths *p, const struct proxy_model *m, json_t *probed, const char *device,
                     size_t mtu)
{
    json_t *tunnelled = p ? follow_family(p, m, probed, device, mtu) : json_object();
    if (p && p->second && !device)
        json_object_update_new(tunnelled, follow_family(p->second, m, probed, NULL, mtu));
    return tunnelled;
}

static struct paths *new_family(const struct proxy_options *options, void (*changed)(void *arg), void *arg,
                                const struct ip *pods, uint8_t mark)
{
    struct paths *p = mem_alloc(sizeof(*p));
    *p = (struct paths){options, changed, arg, mark, .sockets = {*pods, -1, -1, 0}};
    pthread_mutex_init(&p->lock, NULL);
    worker_init(&p->worker, pass, p);
    return p;
}

struct paths *paths_new(const struct proxy_options *options, void (*changed)(void *arg), void *arg)
{
    struct ip_pair pods, own;
    if (!options->probes_routes || !ip_pair_parse_networks(&pods, options->pod_cidr))
        return NULL;
    struct paths *p = new_family(options, changed, arg, &pods.items[0], MARK);
    ip_pair_parse(&own, options->node_ips);
    if (pods.count > 1 && ip_pair_find(&own, pods.items[1].family))
        p->second = new_family(options, changed, arg, &pods.items[1], MARK + 1);
    return p;
}

void paths_stop(struct paths *p)
{
    for (; p; p = p->second)
        if (p->runs)
            worker_stop(&p->worker);
}

void paths_free(struct paths *p)
{
    if (!p)
        return;
    paths_free(p->second);
    path_sockets_close(&p->sockets);
    worker_free(&p->worker);
    pthread_mutex_destroy(&p->lock);
    free(p->all);
    free(p);
}
