/*
 * See proxy.h. Watch callbacks update the model under the lock; the pass plans under the lock, and
 * applies the plan without it.
 */
#include "proxy/proxy.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/worker.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/network.h"
#include "host/host_state.h"
#include "proxy/kernel.h"
#include "proxy/nft.h"
#include "proxy/on_demand.h"
#include "proxy/paths.h"
#include "quarantine/quarantine.h"
#include "reconcile/reconciler.h"

#include <pthread.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#define NEVER INT64_MAX
#define COALESCE_US 5000LL /* changes that come this close together are applied as one */
#define RELOAD_US 100000LL /* a firewall that is reloaded changes more than once */
#define RETRY_MIN_US 1000000LL
#define REPAIR_US 15000000LL /* for the changes of which the kernel does not notify */
#define CHECK_US 5000000LL   /* see kernel_needs_checks */
#define SWEEP_US 2000000LL   /* endpoints that leave this close together cost one look at the flows */
#define GUARD_US 10000000LL

/* In the order in which they are watched: the last two only from the first policy or lent address on. */
enum source_id { SERVICES, SLICES, NODES, POLICIES, NAMESPACES, PODS, SOURCES };

static const struct {
    const struct client_resource *resource;
    proxy_model_note *note;
} kinds[SOURCES] = {
    [SERVICES] = {&kube_services, proxy_model_service},
    [SLICES] = {&kube_endpointslices, proxy_model_slice},
    [NODES] = {&kube_nodes, proxy_model_node},
    [POLICIES] = {&kube_networkpolicies, proxy_model_policy},
    [NAMESPACES] = {&kube_namespaces, proxy_model_namespace},
    [PODS] = {&kube_pods, proxy_model_pod},
};

struct source {
    struct proxy *proxy;
    proxy_model_note *note;
    struct reconcile_source watched[2];
};

struct proxy {
    struct proxy_options options;
    struct nft_watch *firewall_watch;
    int host_watch;
    struct reconciler *reconciler;
    /* the pass's */
    struct paths *paths;
    struct kernel *kernel;
    struct source sources[SOURCES];
    size_t watched;
    int64_t retry_us;
    struct repair_limit limit;
    char *last_repairs;

    pthread_mutex_t lock; /* everything below */
    pthread_cond_t done;  /* of those who wait for the kernel */
    struct proxy_model model;
    size_t synced;              /* sources */
    uint64_t version, in_force; /* of the model, and the one whose rules the kernel has */
    int64_t update_us, repair_us, check_us, sweep_us; /* when they are due, of the monotonic clock */
    bool other_members;                               /* than at the last update */
    int64_t repair_allowed_us;
    bool firewall_notified;
    json_t *report;
    void (*report_changed)(void *arg);
    void *report_arg;
    json_t *on_demand;
    void (*on_demand_changed)(void *arg);
    void *on_demand_arg;
};

/* ---- with the lock held ---- */

static void ask(struct proxy *p, int64_t *due_us, int64_t delay_us)
{
    int64_t due = clock_mono_us() + delay_us;
    if (due < *due_us) {
        *due_us = due;
        reconciler_add_after(p->reconciler, "", delay_us);
    }
}

static void ask_repair(struct proxy *p, int64_t delay_us)
{
    ask(p, &p->repair_us, MAX(delay_us, p->repair_allowed_us - clock_mono_us()));
}

static void changed(struct proxy *p, int64_t delay_us)
{
    p->version++;
    ask(p, &p->update_us, delay_us);
}

static size_t sources_needed(const struct proxy *p)
{
    if (p->model.lends)
        return SOURCES;
    return !p->options.policies ? POLICIES : json_object_size(p->model.policies) ? SOURCES : NAMESPACES;
}

/* ---- what happens ---- */

static bool is_ignored(const struct proxy *p, const struct source *source)
{
    if (source == &p->sources[POLICIES])
        return !p->options.policies;
    return p->options.leaves_services && (source == &p->sources[SERVICES] || source == &p->sources[SLICES]);
}

/* Whether connections may be waiting for the endpoints of this slice. The lock is held. */
static bool is_awaited(const struct proxy *p, const json_t *slice)
{
    char key[KUBE_KEY_MAX];
    kube_key(key, slice);
    const json_t *service =
        json_at(p->on_demand, "services", json_str_or_empty(p->model.slice_services, key));
    return service && !json_bool_at(service, "ready");
}

static void object_event(void *arg, enum client_event event, const json_t *object)
{
    const struct source *source = arg;
    struct proxy *p = source->proxy;
    /* A Service in quarantine stays out of the model, so that whatever lifts that is a change of it. */
    bool gone = event == CLIENT_DELETED || (object && source == &p->sources[SERVICES] &&
                                            quarantine_has(&kube_services, object, "proxy"));
    pthread_mutex_lock(&p->lock);
    if (event == CLIENT_SYNCED) {
        p->synced++;
        reconciler_wake(p->reconciler);
    } else if (!is_ignored(p, source) && source->note(&p->model, object, gone)) {
        changed(p, source == &p->sources[SLICES] && is_awaited(p, object) ? 0 : COALESCE_US);
    }
    pthread_mutex_unlock(&p->lock);
}

/* A node may have ended, or have another program now. */
static void members_event(void *arg)
{
    struct proxy *p = arg;
    pthread_mutex_lock(&p->lock);
    p->other_members = true;
    ask(p, &p->update_us, COALESCE_US);
    pthread_mutex_unlock(&p->lock);
}

static void firewall_event(void *arg)
{
    struct proxy *p = arg;
    pthread_mutex_lock(&p->lock);
    p->firewall_notified = true;
    ask_repair(p, RELOAD_US);
    pthread_mutex_unlock(&p->lock);
}

void proxy_check_routes(struct proxy *p)
{
    pthread_mutex_lock(&p->lock);
    p->model.stale_nodes = true;
    ask(p, &p->update_us, COALESCE_US);
    pthread_mutex_unlock(&p->lock);
}

static void on_paths_changed(void *proxy)
{
    proxy_check_routes(proxy);
}

void proxy_set_virtual_ips(struct proxy *p, const json_t *addresses)
{
    pthread_mutex_lock(&p->lock);
    if (!json_equal(p->model.virtual_ips, addresses)) {
        json_decref(p->model.virtual_ips);
        p->model.virtual_ips = json_deep_copy(addresses);
        changed(p, COALESCE_US);
    }
    pthread_mutex_unlock(&p->lock);
}

void proxy_receive_packet(struct proxy *p, const char *node, const void *bytes, size_t len)
{
    kernel_receive_packet(p->kernel, node, bytes, len);
}

const struct proxy_options *proxy_options_of(const struct proxy *p)
{
    return &p->options;
}

json_t *proxy_report(struct proxy *p)
{
    pthread_mutex_lock(&p->lock);
    json_t *report = json_deep_copy(p->report);
    pthread_mutex_unlock(&p->lock);
    return report;
}

void proxy_follow_report(struct proxy *p, void (*fn)(void *arg), void *arg)
{
    pthread_mutex_lock(&p->lock);
    p->report_changed = fn;
    p->report_arg = arg;
    pthread_mutex_unlock(&p->lock);
}

void proxy_read_model(struct proxy *p, void (*fn)(void *arg, const struct proxy_model *model), void *arg)
{
    pthread_mutex_lock(&p->lock);
    fn(arg, &p->model);
    pthread_mutex_unlock(&p->lock);
}

/* ---- on_demand.h ---- */

json_t *proxy_on_demand(struct proxy *p)
{
    pthread_mutex_lock(&p->lock);
    json_t *on_demand = json_incref(p->on_demand);
    pthread_mutex_unlock(&p->lock);
    return on_demand;
}

void proxy_follow_on_demand(struct proxy *p, void (*fn)(void *arg), void *arg)
{
    pthread_mutex_lock(&p->lock);
    p->on_demand_changed = fn;
    p->on_demand_arg = arg;
    pthread_mutex_unlock(&p->lock);
}

void proxy_gate(struct proxy *p, json_t *services)
{
    pthread_mutex_lock(&p->lock);
    if (!json_equal(p->model.gated, services)) {
        json_object_update(p->model.stale_services, p->model.gated);
        json_object_update(p->model.stale_services, services);
        json_decref(p->model.gated);
        p->model.gated = json_incref(services);
        changed(p, 0);
    }
    pthread_mutex_unlock(&p->lock);
}

uint16_t proxy_queue_number(const struct proxy *p)
{
    return kernel_queue_number(p->options.data_dir);
}

/* ---- the pass: each step begins and ends with the lock held ---- */

static void watch_next(struct proxy *p)
{
    size_t id = p->watched++;
    struct source *source = &p->sources[id];
    *source = (struct source){p, kinds[id].note, {{kinds[id].resource, object_event, .arg = source}}};
    pthread_mutex_unlock(&p->lock);
    reconciler_watch(p->reconciler, source->watched);
    pthread_mutex_lock(&p->lock);
}

static void publish_on_demand(struct proxy *p)
{
    json_auto_t *now = kernel_on_demand(p->kernel);
    if (!now || json_equal(now, p->on_demand))
        return;
    json_decref(p->on_demand);
    p->on_demand = json_incref(now);
    if (p->on_demand_changed)
        p->on_demand_changed(p->on_demand_arg);
}

static void update(struct proxy *p)
{
    bool other_members = p->other_members || !p->in_force;
    p->other_members = false;
    p->update_us = NEVER;
    if (other_members) {
        pthread_mutex_unlock(&p->lock);
        kernel_survey(p->kernel);
        pthread_mutex_lock(&p->lock);
    }
    uint64_t version = p->version;
    if (!p->options.leaves_services && (other_members || p->model.endpoint_left || p->model.stale_nodes))
        ask(p, &p->sweep_us, SWEEP_US);
    p->model.endpoint_left = false;
    kernel_plan(p->kernel, &p->model);
    if (other_members ||
        kernel_needs_checks(p->kernel)) /* a node that is back may show this one to be behind */
        ask(p, &p->check_us, CHECK_US);
    pthread_mutex_unlock(&p->lock);
    bool in_force = kernel_apply(p->kernel);
    if (in_force && other_members)
        kernel_come_first(p->kernel);
    pthread_mutex_lock(&p->lock);
    ask_repair(p, p->in_force ? RETRY_MIN_US : 0);
    if (in_force)
        p->in_force = version;
    publish_on_demand(p);
    pthread_cond_broadcast(&p->done);
}

static void publish_report(struct proxy *p, bool host_changed)
{
    json_auto_t *now = kernel_report(p->kernel);
    json_set_int(now, "changes", json_int_or(0, p->report, "changes") + host_changed);
    if (p->limit.exhausted)
        json_array_append_new(
            json_at(now, "faults"),
            json_sprintf("another program keeps changing %s, so the node restores that only "
                         "every %d seconds",
                         p->last_repairs, (int)(REPAIR_REFILL_US / 1000000)));
    if (json_equal(now, p->report))
        return;
    json_decref(p->report);
    p->report = json_incref(now);
    if (p->report_changed)
        p->report_changed(p->report_arg);
}

/* While another program fights the node, the log does not repeat each repair. */
static void count_repairs(struct proxy *p, const struct repairs *repairs)
{
    if (repairs->done.len && !p->limit.exhausted) {
        log_info("proxy", "%s %s", p->report ? "restored" : "set up", buf_str(&repairs->done));
        free(p->last_repairs);
        p->last_repairs = mem_strdup(buf_str(&repairs->done));
    }
    p->repair_allowed_us = repair_limit_count(&p->limit, repairs->done.len, clock_mono_us());
}

static void repair(struct proxy *p)
{
    repairs_auto struct repairs repairs = {0};
    bool notified = p->firewall_notified;
    p->firewall_notified = false;
    p->repair_us = NEVER;
    pthread_mutex_unlock(&p->lock);
    const struct kernel_outcome outcome = kernel_repair(p->kernel, notified, &repairs);
    pthread_mutex_lock(&p->lock);
    count_repairs(p, &repairs);
    p->repair_us = MAX(p->repair_us, p->repair_allowed_us);
    if (outcome.plan_outdated) {
        p->model.stale_nodes = true;
        ask(p, &p->update_us, 0);
    }
    publish_on_demand(p);
    publish_report(p, outcome.plan_outdated || outcome.firewall_changed || repairs.done.len);
    ask_repair(p, outcome.unfinished ? p->retry_us : REPAIR_US);
    p->retry_us = outcome.unfinished ? worker_backoff(p->retry_us, RETRY_MIN_US, REPAIR_US) : RETRY_MIN_US;
}

static void check(struct proxy *p)
{
    p->check_us = NEVER;
    pthread_mutex_unlock(&p->lock);
    bool outdated = kernel_is_outdated(p->kernel);
    pthread_mutex_lock(&p->lock);
    p->other_members |= outdated; /* for a new survey */
    if (outdated)
        ask(p, &p->update_us, 0);
    else if (kernel_needs_checks(p->kernel))
        ask(p, &p->check_us, CHECK_US);
}

static void sweep(struct proxy *p)
{
    kernel_plan_sweep(p->kernel, &p->model);
    pthread_mutex_unlock(&p->lock);
    int64_t due_us = kernel_sweep(p->kernel, clock_mono_us());
    pthread_mutex_lock(&p->lock);
    p->sweep_us = due_us;
}

static int64_t next_due_us(const struct proxy *p)
{
    return p->synced < p->watched ? NEVER
                                  : MIN(MIN(p->update_us, p->repair_us), MIN(p->check_us, p->sweep_us));
}

/* Takes one step. Until all is known, the kernel keeps what it has. The first step then is an update, which
 * is due from the start. */
static int64_t pass(void *arg)
{
    struct proxy *p = arg;
    bool host_changed = host_watch_drain(p->host_watch);
    pthread_mutex_lock(&p->lock);
    if (host_changed)
        ask_repair(p, RELOAD_US);
    while (p->watched < sources_needed(p))
        watch_next(p);
    int64_t due_us = next_due_us(p);
    if (due_us <= clock_mono_us())
        (due_us == p->update_us   ? update
         : due_us == p->repair_us ? repair
         : due_us == p->check_us  ? check
                                  : sweep)(p);
    due_us = p->watched < sources_needed(p) ? 0 : next_due_us(p);
    pthread_mutex_unlock(&p->lock);
    return reconcile_until(due_us);
}

/* ---- pods that start ---- */

/* *version: of the model that has the pod's addresses; 0 as long as none has. The lock is held. */
static bool is_guarded(struct proxy *p, const json_t *pod, const char *addresses, uint64_t *version)
{
    if (p->synced < sources_needed(p))
        return false;
    if (json_object_size(p->model.policies) == 0 && !p->model.lends)
        return true;
    if (strcmp(proxy_model_pod_node(&p->model, pod), p->options.node_name) != 0) /* it is moving here */
        return false;
    if (!*version && proxy_model_pod_addresses(&p->model, pod, addresses)) {
        changed(p, 0);
        *version = p->version;
    }
    return *version && p->in_force >= *version;
}

int proxy_guard_pod(struct proxy *p, const json_t *pod, const char *addresses, struct err *err)
{
    int64_t until_us = clock_mono_us() + GUARD_US;
    const struct timespec until = {until_us / 1000000, until_us % 1000000 * 1000};
    uint64_t version = 0;
    bool guarded;
    pthread_mutex_lock(&p->lock);
    do
        guarded = is_guarded(p, pod, addresses, &version);
    while (!guarded && !pthread_cond_clockwait(&p->done, &p->lock, CLOCK_MONOTONIC, &until));
    pthread_mutex_unlock(&p->lock);
    return guarded ? 0 : err_set(err, ERR_TIMEOUT, "the pod's NetworkPolicies are not in force yet");
}

/* ---- start and end ---- */

static void proxy_free(struct proxy *p)
{
    nft_watch_stop(p->firewall_watch);
    paths_stop(p->paths);
    reconciler_free(p->reconciler);
    kernel_close(p->kernel);
    paths_free(p->paths);
    proxy_model_free(&p->model);
    if (p->host_watch >= 0)
        close(p->host_watch);
    free(p->last_repairs);
    json_decref(p->report);
    json_decref(p->on_demand);
    pthread_cond_destroy(&p->done);
    pthread_mutex_destroy(&p->lock);
    free(p);
}

int proxy_start(struct proxy **out, const struct proxy_options *options, struct err *err)
{
    struct proxy *p = mem_alloc(sizeof(*p));
    *p = (struct proxy){.options = *options,
                        .host_watch = host_watch_open(),
                        .firewall_notified = true,
                        .retry_us = RETRY_MIN_US,
                        .lock = PTHREAD_MUTEX_INITIALIZER,
                        .done = PTHREAD_COND_INITIALIZER,
                        .version = 1,
                        .repair_us = NEVER,
                        .check_us = NEVER,
                        .sweep_us = NEVER};
    proxy_model_init(&p->model);
    p->model.virtual_ips = json_deep_copy(options->virtual_ips);
    p->reconciler = reconciler_new(
        &(struct reconciler_options){"proxy", options->client, .arg = p, .pass = pass, .resident = true});
    p->paths = paths_new(&p->options, on_paths_changed, p);
    int rc = kernel_open(&p->kernel, &p->options, p->paths, err);
    if (!rc)
        rc = nft_watch_start(&p->firewall_watch, firewall_event, p, err);
    if (rc) {
        proxy_free(p);
        return rc;
    }
    reconciler_set_fd(p->reconciler, p->host_watch);
    reconciler_follow_members(p->reconciler, members_event);
    reconciler_wake(p->reconciler);
    *out = p;
    return 0;
}

void proxy_stop(struct proxy *p)
{
    if (!p)
        return;
    reconciler_stop(p->reconciler);
    proxy_free(p);
}
