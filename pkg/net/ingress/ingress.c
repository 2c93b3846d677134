/*
 * See ingress.h. Each node records on its Node the ports on which it serves Ingresses. Their status follows
 * from the Nodes and the virtual IPs, so it is the same whoever writes it: the first of those nodes does, or
 * all nodes while none serves Ingresses. That node also writes the record of claims. Agents write neither.
 */
#include "ingress/ingress.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/listener.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/tree_remove.h"
#include "client/agent_node.h"
#include "client/event.h"
#include "client/kube.h"
#include "codec/json.h"
#include "ingress/access_log.h"
#include "ingress/acme/acme.h"
#include "ingress/acme/record.h"
#include "ingress/gateway/addresses.h"
#include "ingress/gateway/writer.h"
#include "ingress/haproxy.h"
#include "ingress/mirror.h"
#include "ingress/settings.h"
#include "ingress/stale_status.h"

#include <pwd.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

#define RETRY_MIN_US INT64_C(100000)
#define RETRY_MAX_US INT64_C(15000000)
#define START_GAP_US INT64_C(1000000) /* each start leaves a process behind for a while */
#define GATEWAY_MARK "Gateway "       /* before the key in a fault that is not of an Ingress */

struct ingress {
    struct client *client;
    char *dir, *node;
    bool disabled, exclusive_hosts, on_agent;
    pthread_mutex_t lock;
    json_t *virtual_ips;  /* under lock */
    struct worker worker; /* all below is its thread's */
    struct ingress_mirror *mirror;
    struct acme *acme;             /* from the first order on that is this node's */
    struct access_log *access_log; /* while haproxy has one */
    struct event_recorder *events; /* made when there is something to tell */
    json_t *carried;               /* of the last plan that was told */
    bool had_gateways;             /* likewise */
    json_t *told;                  /* its faults */
    json_t *checked;               /* see ingress_find_stale */
    int64_t next_start_us, retry_us;
};

struct pass {
    struct ingress *in;
    struct ingress_world world;
    struct ingress_plan plan;
    struct haproxy_info running;
    const json_t *stale; /* see ingress_find_stale */
    bool again;          /* something is left to do of which no watch will tell */
};

/* ---- haproxy ---- */

/* The others are node ports of Gateways, which no Service may take. */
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
    json_object_foreach(!port || is_shared(port) ? p->plan.carried : NULL, key, carried)
        ingress_plan_fault(&p->plan, key, reason, "on node %s, %s", p->in->node, message);
    for (const struct gateway *g = gateways->gateways; g < gateways->gateways + gateways->count; g++) {
        mem_auto char *name =
            mem_printf(GATEWAY_MARK "%s/%s", kube_namespace(g->object), kube_name(g->object));
        if (uses_socket(g, port))
            ingress_plan_fault(&p->plan, name, reason, "on node %s, %s", p->in->node, message);
    }
}

static bool can_have(struct pass *p, int port, bool has_it)
{
    mem_auto char *taker = is_shared(port) ? ingress_port_taker(&p->world, p->in->node, port) : NULL;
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
    if (rc)
        return rc;
    in->next_start_us = clock_mono_us() + START_GAP_US;
    rc = haproxy_look(in->dir, &p->running, err);
    p->again |= !p->running.pid;
    log_info("ingress", "haproxy is running as process %d", p->running.pid);
    return rc;
}

/* Debian's package creates it; the portable installation does not. */
static bool has_haproxy_user(void)
{
    struct passwd entry, *found = NULL;
    char strings[1024];
    getpwnam_r("haproxy", &entry, strings, sizeof(strings), &found);
    return found != NULL;
}

/* The ports that the plan needs, as far as they are free. */
static void choose_ports(struct pass *p, struct haproxy_ports *out)
{
    const struct haproxy_ports *has = &p->running.ports;
    json_t *sockets = p->plan.gateway.sockets;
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
    if (!in->disabled)
        choose_ports(p, &setup.ports);
    const bool is_wanted = setup.ports.http || setup.ports.https || *setup.ports.gateways;
    setup.as_nobody = is_wanted && !has_haproxy_user();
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
static bool watch_process(struct worker *worker, int pid)
{
    if (worker->fd >= 0)
        close(worker->fd);
    worker->fd = pid ? (int)syscall(SYS_pidfd_open, pid, 0) : -1;
    return !pid || worker->fd >= 0;
}

/* ---- telling ---- */

static void patch(struct pass *p, const struct client_resource *resource, const char *subresource,
                  const json_t *object, json_t *change, json_t **out)
{
    struct err err;
    const struct client_request request = {.verb = CLIENT_PATCH,
                                           .resource = *resource,
                                           .subresource = subresource,
                                           .namespace = json_str(object, "metadata", "namespace"),
                                           .name = kube_name(object),
                                           .body = change,
                                           .patch = CLIENT_PATCH_MERGE,
                                           .field_manager = subresource ? INGRESS_FIELD_MANAGER : NULL};
    int rc = client_do(p->in->client, &request, out, &err);
    json_decref(change);
    p->again |= rc != 0;
    if (rc && rc != ERR_CONFLICT && rc != ERR_NOT_FOUND)
        log_warn("ingress", "%s %s: %s", resource->resource, kube_name(object), err.message);
}

static void note_ports(struct pass *p)
{
    const struct haproxy_ports *has = &p->running.ports;
    const char *ports = has->http && has->https ? "80,443" : has->http ? "80" : has->https ? "443" : NULL;
    json_t *nodes = p->world.objects[INGRESS_NODES], *node = json_object_get(nodes, p->in->node),
           *changed = NULL;
    if (node && (strcmp(kube_annotation(node, NETWORK_INGRESS_PORTS) ?: "", ports ?: "") != 0 ||
                 strcmp(kube_annotation(node, NETWORK_GATEWAY_PORTS) ?: "", has->gateways) != 0))
        patch(p, &kube_nodes, NULL, node,
              json_pack("{s{s{ss? ss?}}}", "metadata", "annotations", NETWORK_INGRESS_PORTS, ports,
                        NETWORK_GATEWAY_PORTS, *has->gateways ? has->gateways : NULL),
              &changed);
    if (changed)
        json_object_set_new(nodes, p->in->node, changed);
}

/* Only over the version that the plan was made with. */
static void write_record(struct pass *p, json_t *data)
{
    struct client *client = p->in->client;
    const json_t *before = json_at(p->world.objects[INGRESS_RECORDS], INGRESS_RECORD_KEY);
    if (data ? json_equal(json_at(before, "data"), data) : !before)
        return;
    json_auto_t *record =
        json_pack("{ss ss s{ss ss sO*} sO*}", "apiVersion", "v1", "kind", "ConfigMap", "metadata",
                  "namespace", INGRESS_RECORD_NAMESPACE, "name", INGRESS_RECORD_NAME, "resourceVersion",
                  json_at(before, "metadata", "resourceVersion"), "data", data);
    json_auto_t *options = json_pack("{s{sO*}}", "preconditions", "resourceVersion",
                                     json_at(before, "metadata", "resourceVersion"));
    struct err err;
    int rc;
    if (!data)
        rc = client_delete(client, &kube_configmaps, INGRESS_RECORD_NAMESPACE, INGRESS_RECORD_NAME, options,
                           &err);
    else if (before)
        rc = client_update(client, &kube_configmaps, NULL, record, NULL, &err);
    else
        rc = client_create(client, &kube_configmaps, INGRESS_RECORD_NAMESPACE, record, NULL, &err);
    p->again |= rc != 0;
    if (rc && rc != ERR_CONFLICT && rc != ERR_EXISTS && rc != ERR_NOT_FOUND)
        log_warn("ingress", "configmaps %s: %s", INGRESS_RECORD_KEY, err.message);
}

/* While no node carries Ingresses all would write, and their options may differ: then it is only deleted. */
static void record_claims(struct pass *p, bool is_first)
{
    json_auto_t *data = ingress_claims_print(&p->plan.claims);
    if (is_first || !data)
        write_record(p, data);
}

/* One that has become another controller's loses our addresses. */
static void write_statuses(struct pass *p, json_t *addresses)
{
    const char *key;
    const json_t *ingress;
    json_object_foreach(p->world.objects[INGRESS_INGRESSES], key, ingress)
    {
        json_t *wanted = json_bool_at(p->plan.carried, key) && json_array_size(addresses) ? addresses : NULL;
        bool ours = json_at(p->plan.carried, key) || json_at(p->in->carried, key) ||
                    json_equal(json_at(p->stale, key), json_at(ingress, "metadata", "resourceVersion"));
        if (ours && !kube_equal(json_at(ingress, "status", "loadBalancer", "ingress"), wanted))
            patch(p, ingress_resource_of(INGRESS_INGRESSES), "status", ingress,
                  json_pack("{s{sO} s{s{sO?}}}", "metadata", "resourceVersion",
                            json_at(ingress, "metadata", "resourceVersion"), "status", "loadBalancer",
                            "ingress", wanted),
                  NULL);
    }
}

struct subject {
    const char *api_version, *kind;
    const json_t *object;
};

static struct subject subject_of(const struct pass *p, const char *key)
{
    json_t *const *objects = p->world.objects;
    if (!*key)
        return (struct subject){"v1", "ConfigMap", json_at(objects[INGRESS_SETTINGS], INGRESS_SETTINGS_KEY)};
    if (!strncmp(key, GATEWAY_MARK, strlen(GATEWAY_MARK)))
        return (struct subject){GATEWAY_GROUP "/v1", "Gateway",
                                json_at(objects[INGRESS_GATEWAYS], key + strlen(GATEWAY_MARK))};
    return (struct subject){"networking.k8s.io/v1", "Ingress", json_at(objects[INGRESS_INGRESSES], key)};
}

/* Each once for as long as it lasts, beginning with the one at `first`. */
static void tell_faults(struct pass *p, size_t first)
{
    struct ingress *in = p->in;
    json_auto_t *before = in->told;
    in->told = json_object();
    for (size_t i = first; i < json_array_size(p->plan.faults); i++) {
        const json_t *fault = json_array_get(p->plan.faults, i);
        const char *key = json_str_or_empty(fault, "ingress"), *message = json_str_or_empty(fault, "message");
        const struct subject subject = subject_of(p, key);
        mem_auto char *id = mem_printf("%s %s", kube_uid(subject.object), message);
        bool known = json_at(before, id) || json_at(in->told, id);
        json_object_set_new(in->told, id, json_true());
        if (known)
            continue;
        log_warn("ingress", "%s: %s", *key ? key : INGRESS_SETTINGS_KEY, message);
        in->events = in->events ?: event_recorder_new(in->client, "ingress", in->node);
        event_record_kind(in->events, subject.api_version, subject.kind, subject.object, EVENT_WARNING,
                          json_str_or_empty(fault, "reason"), "%s", message);
    }
}

/* ---- passes ---- */

static void report_unordered(struct pass *p)
{
    char ingress[KUBE_KEY_MAX];
    const char *secret;
    const json_t *order;
    json_object_foreach(p->plan.orders, secret, order)
    {
        kube_key(ingress, json_at(order, "ingress"));
        ingress_plan_fault(&p->plan, ingress, "CertificateOrderFailed",
                           "no certificate is ordered or renewed while no ready server serves Ingresses");
    }
}

/* While no server serves Ingresses, nothing can be ordered, and all that is left is to clear the failures. */
static void order_certificates(struct pass *p, bool speaks_for_all, bool is_first)
{
    struct ingress *in = p->in;
    json_auto_t *none = json_object(),
                *failures = acme_failures(json_at(p->world.objects[INGRESS_ACME], ACME_RECORD_KEY));
    const json_t *orders = is_first ? p->plan.orders : speaks_for_all ? none : NULL;
    if (speaks_for_all && !is_first && json_object_size(p->plan.orders))
        report_unordered(p);
    if (!in->acme && orders && (json_object_size(orders) || json_object_size(failures)))
        in->acme = acme_start(in->client, in->dir, in->node);
    if (in->acme)
        acme_update(in->acme, orders, p->plan.settings);
}

static void reconcile(struct pass *p)
{
    struct ingress *in = p->in;
    struct err err;
    const size_t common_faults = json_array_size(p->plan.faults);
    if (carry(p, &err) || follow_access_log(p, &err)) {
        hindered(p, 0, "ProxyFailed", err.message);
        p->again = true;
    }
    p->again |= !watch_process(&in->worker, p->running.pid);
    note_ports(p);
    const char *first;
    json_auto_t *addresses = ingress_addresses(&p->world, &first);
    bool speaks_for_all =
        first ? !strcmp(first, in->node) : !node_is_agent(json_at(p->world.objects[INGRESS_NODES], in->node));
    if (speaks_for_all) {
        record_claims(p, first != NULL);
        write_statuses(p, addresses);
    }
    if (!in->disabled)
        p->again |= !gateway_write_all(in->client, &p->world, &p->plan.gateway, in->node);
    order_certificates(p, speaks_for_all, speaks_for_all && first);
    tell_faults(p, speaks_for_all && !in->disabled ? 0 : common_faults);
    json_decref(in->carried);
    in->carried = json_incref(p->plan.carried);
    in->had_gateways = p->plan.gateway.count && !in->disabled;
}

/* Whether this node has served Ingresses or Gateways, perhaps before its start, and has not taken that back.
 */
static bool has_traces(const struct ingress *in)
{
    json_auto_t *node = NULL;
    struct haproxy_info running;
    struct err err;
    if (in->retry_us || json_object_size(in->carried) || in->had_gateways ||
        haproxy_look(in->dir, &running, &err) || running.pid)
        return true;
    client_get(in->client, &kube_nodes, NULL, in->node, &node, &err);
    return kube_annotation(node, NETWORK_INGRESS_PORTS) || kube_annotation(node, NETWORK_GATEWAY_PORTS);
}

/* Also does what needs no plan. *again: that has failed. *stale is the caller's; see ingress_find_stale. */
static bool is_needed(const struct ingress *in, json_t **stale, bool *again)
{
    struct ingress_world world;
    const char *key;
    const json_t *ingress, *gateway;
    bool needed = false;
    if (in->disabled || !ingress_mirror_read(in->mirror, false, &world))
        return false;
    json_object_foreach(world.objects[INGRESS_INGRESSES], key, ingress) needed =
        needed || ingress_is_ours(ingress, world.objects[INGRESS_CLASSES]);
    json_object_foreach(world.objects[INGRESS_GATEWAYS], key, gateway) needed =
        needed || gateway_is_ours(gateway, world.objects[INGRESS_GATEWAY_CLASSES]);
    *again = !gateway_write_classes(in->client, &world);
    *stale = in->on_agent ? NULL : ingress_find_stale(in->client, &world, in->checked, again);
    ingress_world_free(&world);
    return needed || json_object_size(*stale);
}

static int64_t run_pass(void *arg)
{
    struct ingress *in = arg;
    struct pass p = {.in = in};
    json_auto_t *stale = NULL;
    client_await_settled(in->client, &in->worker.stopping);
    if (!is_needed(in, &stale, &p.again) && !p.again && !has_traces(in)) {
        ingress_mirror_rest(in->mirror);
        return WORKER_NEVER;
    }
    if (!ingress_mirror_read(in->mirror, true, &p.world))
        return WORKER_NEVER;
    pthread_mutex_lock(&in->lock);
    json_auto_t *virtual_ips = json_deep_copy(in->virtual_ips);
    pthread_mutex_unlock(&in->lock);
    p.stale = stale;
    p.world.virtual_ips = virtual_ips;
    p.world.exclusive_hosts = in->exclusive_hosts;
    ingress_plan_make(&p.plan, &p.world);
    p.again |= !ingress_mirror_narrow(in->mirror, &p.plan);
    reconcile(&p);
    ingress_plan_free(&p.plan);
    ingress_world_free(&p.world);
    if (in->disabled)
        json_object_clear(in->carried);
    if (!p.again && !json_object_size(in->carried) && !in->had_gateways)
        ingress_mirror_rest(in->mirror);
    in->retry_us = p.again ? worker_backoff(in->retry_us, RETRY_MIN_US, RETRY_MAX_US) : 0;
    return in->retry_us ?: WORKER_NEVER;
}

struct ingress *ingress_start(const struct ingress_options *options)
{
    struct ingress *in = mem_zalloc(sizeof(*in));
    in->client = options->client;
    in->dir = file_run_dir(options->data_dir, "ingress");
    in->node = mem_strdup(options->node_name);
    in->disabled = options->disabled;
    in->exclusive_hosts = options->exclusive_hosts;
    in->on_agent = options->on_agent;
    in->checked = json_object();
    in->virtual_ips = json_deep_copy(options->virtual_ips);
    pthread_mutex_init(&in->lock, NULL);
    worker_init(&in->worker, run_pass, in);
    in->mirror = ingress_mirror_new(in->client, in->node, options->on_agent, &in->worker);
    worker_start(&in->worker, "ingress");
    return in;
}

void ingress_set_virtual_ips(struct ingress *ingress, const json_t *addresses)
{
    pthread_mutex_lock(&ingress->lock);
    if (!json_equal(ingress->virtual_ips, addresses)) {
        json_decref(ingress->virtual_ips);
        ingress->virtual_ips = json_deep_copy(addresses);
        worker_wake(&ingress->worker);
    }
    pthread_mutex_unlock(&ingress->lock);
}

void ingress_stop(struct ingress *ingress)
{
    if (!ingress)
        return;
    worker_stop(&ingress->worker);
    ingress_mirror_free(ingress->mirror);
    access_log_stop(ingress->access_log);
    acme_stop(ingress->acme);
    watch_process(&ingress->worker, 0);
    worker_free(&ingress->worker);
    if (ingress->events)
        event_recorder_free(ingress->events);
    json_decref(ingress->carried);
    json_decref(ingress->told);
    json_decref(ingress->checked);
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
