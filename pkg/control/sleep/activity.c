/*
 * When each on-demand Service last had a connection on this node. The kernel's connection tracking has the
 * open ones, and keeps closed ones for ten seconds or more; what is left of that timeout shows when they
 * closed.
 */
#include "sleep/sleep_internal.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/mem.h"
#include "blob/peer_rpc.h"
#include "codec/json.h"
#include "proxy/host_settings.h"
#include "proxy/on_demand.h"
#include "sleep/packet.h"

#include <ifaddrs.h>
#include <string.h>
#include <sys/param.h>

#define RULES_POLL_MS 10
#define RULES_POLLS 300

void activity_note(struct sleeper *s, const char *service, int64_t at_us)
{
    pthread_mutex_lock(&s->lock);
    if (at_us > json_int_or(0, s->used, service))
        json_set_int(s->used, service, at_us);
    pthread_mutex_unlock(&s->lock);
}

int64_t activity_idle_us(struct sleeper *s, const json_t *services)
{
    int64_t last_us = 0;
    const json_t *key;
    size_t i;
    pthread_mutex_lock(&s->lock);
    json_array_foreach(services, i, key) last_us = MAX(last_us, json_int_or(0, s->used, json_or_empty_(key)));
    pthread_mutex_unlock(&s->lock);
    return last_us ? clock_mono_us() - last_us : INT64_MAX;
}

/* ---- connection tracking ---- */

struct scan {
    struct sleeper *sleeper;
    const json_t *rules, *services;
    int64_t time_wait_s, close_s;
    struct ifaddrs *here;
    /* "PROTOCOL DESTINATION ENDPOINT" to the Service, for the flows of the last scan and of this one. A
     * connection outlives an edit of its Service's ports. */
    json_t *former_paths, *paths;
};

/* 0 if it cannot be read: a closed connection then counts for as long as the kernel keeps it. */
static int64_t tcp_timeout_s(const char *state)
{
    mem_auto char *path = mem_printf("/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_%s", state);
    buf_auto struct buf text = BUF_INIT;
    return file_read(&text, path, NULL) ? 0 : strtol(buf_str(&text), NULL, 10);
}

/* At any port. */
static bool is_endpoint(const json_t *rules, const char *service, const struct conntrack_end *end)
{
    char text[CONNTRACK_END_MAX];
    size_t len = strcspn(conntrack_print(text, end), " ") + 1;
    const char *destination, *endpoint;
    const json_t *route, *value;
    json_object_foreach(json_object_get(rules, ip_family_name(end->ip.family)), destination, route)
    {
        if (strcmp(json_str_or_empty(route, "service"), service) != 0)
            continue;
        json_object_foreach(json_at(route, "endpoints"), endpoint, value)
        {
            if (!strncmp(endpoint, text, len))
                return true;
        }
    }
    return false;
}

/* "": the flow is not one of an on-demand Service. */
static const char *service_of(const struct scan *scan, const struct conntrack_flow *flow)
{
    char endpoint[CONNTRACK_END_MAX], destination[CONNTRACK_END_MAX], path[(2 * CONNTRACK_END_MAX) + 8];
    snprintf(path, sizeof(path), "%u %s %s", flow->protocol, conntrack_print(destination, &flow->destination),
             conntrack_print(endpoint, &flow->endpoint));
    const json_t *route = packet_route(scan->rules, flow);
    /* One that was not translated goes to a pod's address, at a port that a load balancer has too. */
    if (!strcmp(endpoint, destination) && (!route || !host_interface(scan->here, &flow->destination.ip)))
        return "";
    const char *former = json_str(scan->former_paths, path);
    if (json_at(route, "endpoints", endpoint))
        json_object_set(scan->paths, path, json_at(route, "service"));
    else if (former && !json_at(scan->paths, path) && is_endpoint(scan->rules, former, &flow->endpoint))
        json_set_str(scan->paths, path, former);
    return json_str_or_empty(scan->paths, path);
}

static uint32_t note_flow(void *arg, const struct conntrack_flow *flow)
{
    const struct scan *scan = arg;
    const char *service = service_of(scan, flow);
    if (!json_object_get(scan->services, service))
        return CONNTRACK_KEEP;
    int64_t kept_s = !flow->closed ? 0 : flow->reset ? scan->close_s : scan->time_wait_s;
    int64_t age_s = MAX(kept_s - flow->timeout_s - 1, 0); /* the kernel rounds down */
    activity_note(scan->sleeper, service, clock_mono_us() - (age_s * SLEEP_SECOND));
    return CONNTRACK_KEEP;
}

/* services: their keys as members. */
static int scan_flows(struct sleeper *s, const json_t *rules, const json_t *services, struct err *err)
{
    pthread_mutex_lock(&s->lock);
    json_auto_t *former = json_incref(s->paths), *paths = json_object();
    pthread_mutex_unlock(&s->lock);
    struct scan scan = {s,    rules,  services, tcp_timeout_s("time_wait"), tcp_timeout_s("close"),
                        NULL, former, paths};
    int rc = 0;
    if (getifaddrs(&scan.here))
        return err_set_errno(err, "list the host's addresses");
    for (enum ip_family family = IP_V4; !rc && family <= IP_V6; family++)
        if (json_object_get(rules, ip_family_name(family)))
            rc = conntrack_visit(family, note_flow, &scan, err);
    freeifaddrs(scan.here);
    if (rc)
        return rc;
    pthread_mutex_lock(&s->lock);
    json_decref(s->paths);
    s->paths = json_incref(paths);
    pthread_mutex_unlock(&s->lock);
    return 0;
}

static void forget_others(struct sleeper *s, const json_t *services)
{
    const char *key;
    json_t *value;
    void *next;
    pthread_mutex_lock(&s->lock);
    json_object_foreach_safe(s->used, next, key, value)
    {
        if (!json_object_get(services, key))
            json_object_del(s->used, key);
    }
    pthread_mutex_unlock(&s->lock);
}

bool activity_scan(struct sleeper *s)
{
    json_auto_t *rules = s->options.proxy ? proxy_on_demand(s->options.proxy) : NULL, *open = json_object();
    struct err err;
    const char *key;
    json_t *service;
    forget_others(s, json_at(rules, "services"));
    json_object_foreach(json_at(rules, "services"), key, service)
    {
        /* An agent's gate may outlast a sleep that was called off. */
        if (json_bool_at(service, "ready") && (s->options.server || !json_bool_at(service, "gated")))
            json_object_set(open, key, service);
    }
    if (json_object_size(open))
        scan_flows(s, rules, open, &err); /* activity_serve reports a failure */
    return json_object_size(open) > 0;
}

/* ---- answering the node that is responsible for a workload ---- */

/* The Services of a question as members of a new object; NULL: their rules are not yet as it expects. */
static json_t *services_in_force(const json_t *rules, const json_t *question)
{
    json_auto_t *found = json_object();
    const json_t *key;
    size_t i;
    json_array_foreach(json_at(question, "services"), i, key)
    {
        json_t *service = json_at(rules, "services", json_or_empty_(key));
        if (!service || (json_bool_at(question, "gated") && !json_bool_at(service, "gated")))
            return NULL;
        json_object_set(found, json_or_empty_(key), service);
    }
    return json_incref(found);
}

/* ERR_TIMEOUT: the rules stay different, as when a connection has just woken the workload. */
static int scan_when_in_force(struct sleeper *s, const json_t *question, struct sink answer, struct err *err)
{
    for (int polls = 0; polls < RULES_POLLS; polls++) {
        json_auto_t *rules = proxy_on_demand(s->options.proxy),
                    *services = services_in_force(rules, question);
        if (activator_check(s, err))
            return err->code;
        if (services)
            return scan_flows(s, rules, services, err);
        if (peer_rpc_linger(answer, RULES_POLL_MS, err))
            return err->code;
    }
    return err_set(err, ERR_TIMEOUT, "the rules of the Services are not in force");
}

int activity_serve(void *sleeper, const json_t *question, struct sink answer, struct err *err)
{
    struct sleeper *s = sleeper;
    if (s->options.server)
        remote_wake_gate(s, question);
    if (activator_check(s, err) || scan_when_in_force(s, question, answer, err))
        return err->code;
    pthread_mutex_lock(&s->lock);
    int64_t observed_us = s->started_us ? clock_mono_us() - s->started_us : 0;
    pthread_mutex_unlock(&s->lock);
    int64_t idle_us = activity_idle_us(s, json_at(question, "services"));
    json_auto_t *result = json_pack("{sI}", "idleMicros", (json_int_t)MIN(idle_us, observed_us));
    return peer_rpc_write_json(answer, result, err);
}
