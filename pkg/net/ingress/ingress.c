/* See ingress.h. Its pass makes the plans and keeps haproxy up to date. It never writes to the API. */
#include "ingress/ingress.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/listener.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/tree_remove.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"
#include "ingress/access_log.h"
#include "ingress/gateway/addresses.h"
#include "ingress/gateway/writer.h"
#include "ingress/haproxy.h"
#include "ingress/mirror.h"
#include "ingress/publisher.h"
#include "ingress/rejection.h"
#include "ingress/settings.h"
#include "ingress/stale_status.h"
#include "ingress/subject.h"

#include <pwd.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

#define RETRY_MIN_US INT64_C(100000)
#define RETRY_MAX_US INT64_C(15000000)
#define START_GAP_US INT64_C(1000000) /* each start leaves a process behind for a while */

struct ingress {
    struct client *client;
    char *dir, *node;
    bool disabled, exclusive_hosts, on_agent, for_agents;
    atomic_bool has_allowed_agent; /* there has been one */
    pthread_mutex_t lock;
    json_t *allowed_agents;        /* under lock: by name, whether it serves */
    json_t *virtual_ips;           /* under lock */
    struct reconciler *reconciler; /* all below belongs to its pass */
    int process_fd;                /* of haproxy; -1: none */
    struct ingress_mirror *mirror;
    struct publisher *publisher;
    struct ingress_rejections rejections;
    struct access_log *access_log; /* while haproxy has one */
    json_t *checked;               /* see ingress_find_stale */
    int64_t next_start_us, retry_us;
};

struct pass {
    struct ingress *in;
    struct ingress_world world;
    struct ingress_plan plan;
    struct haproxy_info running;
    bool withdraws; /* see struct publication */
    bool suspects;  /* haproxy has just failed to start, and no object has been looked for as the cause */
    bool again;     /* something is left to do of which no watch will tell */
};

/* ---- haproxy ---- */

static bool is_shared(int port)
{
    return port == INGRESS_HTTP_PORT || port == INGRESS_HTTPS_PORT;
}

static bool uses_socket(const struct gateway *gateway, int socket)
{
    for (size_t i = 0; i < gateway->listener_count; i++)
        if (gateway->listeners[i].socket && (!socket || gateway->listeners[i].socket == socket))
            return true;
    return false;
}

/* What is wrong here is so for all Ingresses and Gateways that use a port, or with 0 any. */
static void hindered(struct pass *p, int port, const char *reason, const char *message)
{
    const struct gateway_plan *gateways = &p->plan.gateway;
    const char *key;
    const json_t *carried;
    json_object_foreach(p->plan.carried, key, carried)
    {
        const json_t *ports = json_object_get(p->plan.ports, key);
        if (!port || (ports ? ingress_ports_have(ports, port) : is_shared(port)))
            ingress_plan_fault(&p->plan, key, reason, "on node %s, %s", p->in->node, message);
    }
    for (const struct gateway *g = gateways->gateways; g < gateways->gateways + gateways->count; g++) {
        char gateway[KUBE_KEY_MAX];
        kube_key(gateway, g->object);
        mem_auto char *name = ingress_subject(INGRESS_GATEWAYS, gateway);
        if (uses_socket(g, port))
            ingress_plan_fault(&p->plan, name, reason, "on node %s, %s", p->in->node, message);
    }
}

/* A port belongs to whoever had it first. The Node's annotations keep Services and pods from those that the
 * ingress has, so a taker was earlier, or is of a namespace to which the ingress yields. */
static bool can_have(struct pass *p, int port, bool has_it)
{
    const bool yields = is_shared(port) || ingress_plan_is_entry_point(&p->plan, port);
    mem_auto char *taker = yields ? ingress_port_taker(&p->world, p->in->node, port) : NULL;
    if (!taker && !has_it && !is_shared(port) && yields)
        taker = ingress_entry_point_taker(&p->world, p->in->node, port);
    if (!taker && !has_it) {
        taker = listener_of(port);
        p->again |= taker != NULL;
    }
    if (!taker)
        return true;
    mem_auto char *message = mem_printf("port %d is in use by %s", port, taker);
    hindered(p, port, "PortTaken", message);
    return false;
}

static int update(struct pass *p, const struct haproxy_setup *setup, struct err *err)
{
    struct ingress *in = p->in;
    char digest[FINGERPRINT_MAX];
    haproxy_config_digest(digest, setup);
    /* Also when it is to be replaced: that may have to wait, or fail. */
    int rc = p->running.pid ? haproxy_set_servers(in->dir, &p->plan, err) : 0;
    if (!strcmp(digest, p->running.digest)) {
        in->rejections.suspected = false;
        if (!rc)
            return 0;
        log_warn("ingress", "%s", err->message);
    }
    if (clock_mono_us() < in->next_start_us) {
        p->again = true;
        in->retry_us = 0;
        return 0;
    }
    rc = haproxy_start(in->dir, setup, p->running.pid, err);
    p->suspects = rc == ERR_INVALID && !in->rejections.suspected;
    in->rejections.suspected = rc == ERR_INVALID;
    if (rc)
        return rc;
    in->next_start_us = clock_mono_us() + START_GAP_US;
    rc = haproxy_look(in->dir, &p->running, err);
    p->again |= !p->running.pid;
    log_info("ingress", "haproxy is running as process %d", p->running.pid);
    return rc;
}

/* Debian's package creates it; the portable installation does not. */
uint32_t ingress_user(void)
{
    struct passwd entry, *found = NULL;
    char strings[1024];
    getpwnam_r("haproxy", &entry, strings, sizeof(strings), &found);
    return found ? found->pw_uid : INGRESS_NOBODY;
}

/* The ports that the plan needs, as far as they are free. */
static void choose_ports(struct pass *p, struct haproxy_ports *out)
{
    const struct haproxy_ports *has = &p->running.ports;
    json_t *sockets = p->plan.sockets;
    buf_auto struct buf list = BUF_INIT;
    const char *name;
    const json_t *socket;
    if (p->plan.has_ingress_routes || json_object_get(sockets, "80"))
        out->http = can_have(p, INGRESS_HTTP_PORT, has->http);
    if (p->plan.has_ingress_routes || json_object_get(sockets, "443"))
        out->https = can_have(p, INGRESS_HTTPS_PORT, has->https);
    json_object_foreach(sockets, name, socket)
    {
        const int port = (int)strtol(name, NULL, 10);
        if (port == INGRESS_HTTP_PORT    ? out->http
            : port == INGRESS_HTTPS_PORT ? out->https
                                         : can_have(p, port, haproxy_has_socket(has, port)))
            buf_printf(&list, "%s%d", list.len ? "," : "", port);
    }
    snprintf(out->gateways, sizeof(out->gateways), "%s", buf_str(&list));
}

static int carry(struct pass *p, struct err *err)
{
    struct ingress *in = p->in;
    struct haproxy_setup setup = {.plan = &p->plan,
                                  .ipv6 = access("/proc/net/if_inet6", F_OK) == 0,
                                  .memory =
                                      (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE)};
    int rc = haproxy_look(in->dir, &p->running, err);
    if (rc)
        return rc;
    if (!in->disabled && !in->for_agents)
        choose_ports(p, &setup.ports);
    const bool is_wanted = setup.ports.http || setup.ports.https || *setup.ports.gateways;
    setup.as_nobody = is_wanted && ingress_user() == INGRESS_NOBODY;
    if (!is_wanted)
        p->running = (struct haproxy_info){.pid = 0};
    if (!p->running.pid) /* also one that cannot be asked, as after a crash in the middle of its start */
        haproxy_end(in->dir, false);
    return is_wanted ? update(p, &setup, err) : 0;
}

static int follow_access_log(struct pass *p, struct err *err)
{
    struct ingress *in = p->in;
    if (!p->running.pid || !json_bool_at(p->plan.settings, SETTING_ACCESS_LOG)) {
        access_log_stop(in->access_log);
        in->access_log = NULL;
        return 0;
    }
    mem_auto char *path = mem_printf("%s/" HAPROXY_ROOT HAPROXY_LOG_SOCKET, in->dir);
    in->access_log = in->access_log ?: access_log_start(path, err);
    return in->access_log ? 0 : err->code;
}

/* Its end makes for a pass. pid 0: nobody's. */
static bool watch_process(struct ingress *in, int pid)
{
    if (in->process_fd >= 0)
        close(in->process_fd);
    in->process_fd = pid ? (int)syscall(SYS_pidfd_open, pid, 0) : -1;
    reconciler_set_fd(in->reconciler, in->process_fd);
    return !pid || in->process_fd >= 0;
}

/* ---- passes ---- */

static int check_setup(void *arg, const struct haproxy_setup *setup, struct err *err)
{
    const struct ingress *in = arg;
    return haproxy_check(in->dir, setup, err);
}

static void reconcile(struct pass *p)
{
    struct ingress *in = p->in;
    struct err err;
    const char *subject;
    const json_t *why;
    json_object_foreach(in->rejections.objects, subject, why)
    {
        enum ingress_kind kind;
        if (ingress_subject_find(&p->world, subject, &kind))
            ingress_plan_fault(&p->plan, subject, "Refused", "on node %s, it is blocked: %s", in->node,
                               json_or_empty_(why));
    }
    if (carry(p, &err) || follow_access_log(p, &err)) {
        hindered(p, 0, "ProxyFailed", err.message);
        p->again = true;
    }
    p->again |= !watch_process(in, p->running.pid);
}

static bool has_ports(const json_t *node)
{
    return kube_annotation(node, NETWORK_INGRESS_PORTS) || kube_annotation(node, NETWORK_GATEWAY_PORTS);
}

/* Whether this node has served Ingresses or Gateways, perhaps before its start, and has not taken that back.
 */
static bool has_traces(const struct ingress *in)
{
    json_auto_t *node = NULL;
    struct haproxy_info running;
    struct err err;
    if (in->retry_us || publisher_needs_plan(in->publisher) || haproxy_look(in->dir, &running, &err) ||
        running.pid)
        return true;
    client_get(in->client, &kube_nodes, NULL, in->node, &node, &err);
    return has_ports(node);
}

static bool has_gateway_work(const struct ingress_world *world)
{
    const char *key;
    const json_t *gateway;
    json_object_foreach(world->objects[INGRESS_GATEWAYS], key, gateway)
    {
        if (gateway_is_ours(gateway, world->objects[INGRESS_GATEWAY_CLASSES]))
            return true;
    }
    return !gateway_classes_are_current(world);
}

/* *again: an object could not be read. *stale is the caller's; see ingress_find_stale. */
static bool is_needed(const struct ingress *in, json_t **stale, bool *again)
{
    struct ingress_world world;
    if (!ingress_mirror_read(in->mirror, false, &world))
        return false;
    const bool needed = has_gateway_work(&world) || ingress_world_has_ours(&world);
    *stale = in->on_agent ? NULL : ingress_find_stale(in->client, &world, in->checked, again);
    ingress_world_free(&world);
    return needed || json_object_size(*stale);
}

/* Takes the world of the pass. Returns whether anything is served. */
static bool plan_and_apply(struct pass *p, json_t *stale, bool publishes)
{
    struct ingress *in = p->in;
    pthread_mutex_lock(&in->lock);
    json_t *virtual_ips = json_deep_copy(in->virtual_ips);
    pthread_mutex_unlock(&in->lock);
    p->world.virtual_ips = virtual_ips;
    p->world.exclusive_hosts = in->exclusive_hosts;
    ingress_plan_make_accepted(&p->plan, &p->world, &in->rejections);
    if (ingress_mirror_fetch_missing(in->mirror, &p->plan, &p->world)) {
        ingress_plan_free(&p->plan);
        ingress_plan_make_accepted(&p->plan, &p->world, &in->rejections);
    }
    p->again |= !ingress_mirror_narrow(in->mirror, &p->plan);
    const size_t common_faults = json_array_size(p->plan.faults);
    const bool serves = !p->withdraws && (json_object_size(p->plan.carried) || p->plan.gateway.count);
    reconcile(p);
    struct publication publication = {p->world,           p->plan,       p->running.ports, virtual_ips,
                                      json_incref(stale), common_faults, p->withdraws};
    if (publishes && !p->suspects)
        publisher_submit(in->publisher, &publication);
    else
        publication_free(&publication);
    return serves;
}

enum agents_state { AGENTS_NONE, AGENTS_ALLOWED, AGENTS_SERVE };

static enum agents_state agents_state(struct ingress *in)
{
    const char *name;
    const json_t *serves;
    enum agents_state state = AGENTS_NONE;
    pthread_mutex_lock(&in->lock);
    json_object_foreach(in->allowed_agents, name, serves)
    {
        if (state != AGENTS_SERVE)
            state = json_is_true(serves) ? AGENTS_SERVE : AGENTS_ALLOWED;
    }
    pthread_mutex_unlock(&in->lock);
    return state;
}

/* An agent begins to serve Ingresses by itself, but Gateways only once a server has written their class. */
static bool is_needed_by_agents(struct ingress *in)
{
    struct ingress_world world;
    const enum agents_state state = agents_state(in);
    if (state != AGENTS_ALLOWED || !ingress_mirror_read(in->mirror, false, &world))
        return state == AGENTS_SERVE;
    const bool needed = has_gateway_work(&world);
    ingress_world_free(&world);
    return needed;
}

static int64_t run_pass(void *arg)
{
    struct ingress *in = arg;
    struct pass p = {.in = in, .withdraws = in->disabled && !is_needed_by_agents(in)};
    json_auto_t *stale = NULL;
    if (in->for_agents && !in->has_allowed_agent)
        return RECONCILE_NEVER;
    const bool publishes = publisher_is_ready(in->publisher);
    if ((p.withdraws || !is_needed(in, &stale, &p.again)) && !p.again && !has_traces(in)) {
        ingress_mirror_rest(in->mirror);
        return RECONCILE_NEVER;
    }
    if (!ingress_mirror_read(in->mirror, true, &p.world))
        return RECONCILE_NEVER;
    if (!plan_and_apply(&p, stale, publishes) && !p.again && !publisher_is_behind(in->publisher))
        ingress_mirror_rest(in->mirror);
    in->retry_us = p.again ? worker_backoff(p.suspects ? 0 : in->retry_us, RETRY_MIN_US, RETRY_MAX_US) : 0;
    return in->retry_us ?: RECONCILE_NEVER;
}

static void on_kinds(void *ingress)
{
    ingress_mirror_note_kinds(((struct ingress *)ingress)->mirror);
}

static void on_node(void *arg, enum client_event event, const json_t *node)
{
    struct ingress *in = arg;
    if (!node)
        return;
    const bool is_allowed = node_is_agent(node) && node_is_allowed(node, AGENT_ALLOW_INGRESS);
    const bool is_first = is_allowed && !atomic_exchange(&in->has_allowed_agent, true);
    const enum agents_state before = agents_state(in);
    pthread_mutex_lock(&in->lock);
    if (is_allowed && event != CLIENT_DELETED)
        json_object_set_new(in->allowed_agents, kube_name(node), json_boolean(has_ports(node)));
    else
        json_object_del(in->allowed_agents, kube_name(node));
    pthread_mutex_unlock(&in->lock);
    if (is_first || before != agents_state(in))
        reconciler_wake(in->reconciler);
}

static const struct reconcile_source node_sources[] = {{&kube_nodes, on_node, .metadata = true}, {0}};

struct ingress *ingress_start(const struct ingress_options *options)
{
    struct ingress *in = mem_zalloc(sizeof(*in));
    in->client = options->client;
    in->dir = file_run_dir(options->data_dir, "ingress");
    in->node = mem_strdup(options->node_name);
    in->disabled = options->disabled;
    in->exclusive_hosts = options->exclusive_hosts;
    in->on_agent = options->on_agent;
    in->for_agents = options->for_agents;
    in->checked = json_object();
    in->allowed_agents = json_object();
    in->virtual_ips = json_deep_copy(options->virtual_ips);
    pthread_mutex_init(&in->lock, NULL);
    in->process_fd = -1;
    in->reconciler = reconciler_new(&(struct reconciler_options){
        "ingress", in->client, .node_name = in->node, .arg = in, .pass = run_pass, .gate = GATE_LOCAL});
    in->mirror = ingress_mirror_new(in->client, options->on_agent, in->reconciler);
    in->publisher = publisher_new(options, in->reconciler);
    in->rejections = (struct ingress_rejections){.check = check_setup, .arg = in};
    reconciler_follow_kinds(in->reconciler, on_kinds);
    if (in->for_agents || (in->disabled && !in->on_agent))
        reconciler_watch(in->reconciler, node_sources);
    reconciler_wake(in->reconciler);
    return in;
}

void ingress_set_virtual_ips(struct ingress *ingress, const json_t *addresses)
{
    pthread_mutex_lock(&ingress->lock);
    if (!json_equal(ingress->virtual_ips, addresses)) {
        json_decref(ingress->virtual_ips);
        ingress->virtual_ips = json_deep_copy(addresses);
        reconciler_wake(ingress->reconciler);
    }
    pthread_mutex_unlock(&ingress->lock);
}

void ingress_stop(struct ingress *ingress)
{
    if (!ingress)
        return;
    reconciler_stop(ingress->reconciler);
    publisher_free(ingress->publisher);
    ingress_mirror_free(ingress->mirror);
    access_log_stop(ingress->access_log);
    watch_process(ingress, 0);
    reconciler_free(ingress->reconciler);
    json_decref(ingress->rejections.objects);
    json_decref(ingress->checked);
    json_decref(ingress->allowed_agents);
    json_decref(ingress->virtual_ips);
    pthread_mutex_destroy(&ingress->lock);
    free(ingress->dir);
    free(ingress->node);
    free(ingress);
}

void ingress_cleanup(const char *data_dir)
{
    mem_auto char *dir = file_run_dir(data_dir, "ingress");
    haproxy_end(dir, true);
    tree_remove(dir);
}
