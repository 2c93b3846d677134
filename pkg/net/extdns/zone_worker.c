/* Decides when a zone is reconciled, and with which view of the cluster; see zone_internal.h. */
#include "extdns/zone_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/worker.h"
#include "client/kube.h"
#include "client/partition.h"
#include "codec/json.h"
#include "extdns/request_plan.h"
#include "object/dns_names.h"

#include <sys/param.h>

#define STABLE_US INT64_C(15000000) /* longer than a connection takes to time out on the other side */
#define FLAPPING_US INT64_C(60000000)
#define STALE_US INT64_C(3600000000)
#define BACKOFF_MAX_US INT64_C(30000000)

/* ---- the view ---- */

/* A member that has been coming and going for FLAPPING_US no longer delays removals. */
static void note_changes(struct zone_worker *z, json_t *members, int64_t now_us)
{
    json_auto_t *all = json_copy(members);
    json_object_update(all, z->members);
    set_foreach (all, name) {
        if (json_equal(json_object_get(members, name), json_object_get(z->members, name)))
            continue;
        const json_t *series = json_object_get(z->flapping, name);
        bool continues =
            series && now_us < json_integer_value(json_array_get(series, 1)) + STABLE_US + ZONE_RETRY_US;
        json_int_t first_us = continues ? json_integer_value(json_array_get(series, 0)) : now_us;
        if (now_us < first_us + FLAPPING_US)
            z->members_changed_us = now_us;
        if (set_has(members, name))
            json_object_set_new(z->flapping, name, json_pack("[II]", first_us, (json_int_t)now_us));
        else
            json_object_del(z->flapping, name);
    }
}

static void observe_cluster(struct zone_worker *z, struct zone_view *view, int64_t now_us)
{
    struct partition_view side;
    client_partition(z->client, NULL, &side);
    json_t *members = z->options->members(z->options->arg);
    note_changes(z, members, now_us);
    if (zone_remember(&z->members, members)) {
        z->search_us = now_us;
        z->search_backoff_us = 0;
    }
    view->node = z->options->node_name;
    view->addresses = z->addresses;
    view->members = z->members;
    view->quorum = side.quorum;
    view->majority = side.majority;
    view->stale =
        !side.majority && side.minority_since_us && side.minority_since_us < z->started_us - STALE_US;
    view->stable = json_object_size(z->members) < 2 || now_us >= z->members_changed_us + STABLE_US;
    /* A node that has just started may have old objects: it first looks for the others. */
    view->coordinates = client_owns(z->client, &extdns_zones, z->name, strlen(z->name)) &&
                        (side.quorum || now_us >= z->started_us + STABLE_US);
}

static void configure(const struct zone_worker *z, struct zone_pass *pass, bool gone)
{
    const json_t *spec = json_at(z->zone, "spec");
    struct publisher *p = &pass->publisher;
    p->server.host = json_str_or_empty(spec, "server");
    p->server.port = (int)json_int_or(0, spec, "port");
    p->server.zone = json_str_or_empty(spec, "zone");
    p->server.key = (struct tsig_key){json_str_or_empty(spec, "tsig", "keyName"),
                                      json_str_or_empty(spec, "tsig", "algorithm"), z->secret};
    p->view.tags = owner_tags_of(z->owner_id);
    p->view.domain = dns_zone_domain(z->zone);
    p->view.cluster_name = json_str_or_empty(spec, "clusterName");
    p->view.ttl = (uint32_t)json_int_or(0, spec, "ttl");
    if (gone || kube_deleting(z->zone)) {
        p->view.goal = !gone && p->view.coordinates && p->view.majority ? ZONE_PURGE : ZONE_WITHDRAW;
        pass->has_key = z->secret != NULL;
    }
}

/* It changes when a DNSZone with a wider domain hands names over to this one. */
static json_int_t published_by_wider_zones(const struct zone_pass *pass)
{
    const char *domain = pass->publisher.view.domain;
    json_int_t count = 0;
    for (size_t i = 0; i < json_array_size(pass->zones); i++) {
        const json_t *zone = json_array_get(pass->zones, i);
        if (strcmp(domain, dns_zone_domain(zone)) != 0 && dns_name_is_within(domain, dns_zone_domain(zone)))
            count += json_int_or(0, zone, "status", "published");
    }
    return count;
}

/* Drops the results that rest on something that has changed. Returns whether anything has. */
static bool invalidate(struct zone_worker *z, const struct zone_pass *pass)
{
    const struct zone_view *view = &pass->publisher.view;
    json_auto_t *results = json_copy(z->results);
    set_foreach (results, name) {
        const json_t *before = json_object_get(z->requests, name),
                     *now = json_object_get(view->requests, name);
        if ((before != now && !json_equal(before, now)) || (view->stable && set_has(z->deferred, name)))
            json_object_del(z->results, name);
    }
    if (view->stable)
        json_object_clear(z->deferred);
    bool changed = zone_remember(&z->settings,
                                 json_pack("[O s? i b]", json_at(z->zone, "spec"),
                                           pass->has_key ? z->secret : NULL, view->goal, view->coordinates));
    if (changed)
        json_object_clear(z->results);
    changed |= zone_remember(&z->side,
                             json_pack("[O bbb I]", view->members, view->quorum, view->majority, view->stable,
                                       view->coordinates ? published_by_wider_zones(pass) : 0));
    if (changed) {
        zone_remember(&z->soa, NULL);
        z->check_us = z->retry_us = z->search_us = 0;
    }
    changed |= zone_remember(&z->requests, json_copy(view->requests));
    changed |= zone_remember(&z->warnings, json_copy(pass->warnings));
    return changed;
}

/* ---- a pass ---- */

/* failure: why the server could not be used; or NULL. */
static int report(struct zone_worker *z, struct zone_pass *pass, const char *failure, struct err *err)
{
    const struct publisher *p = &pass->publisher;
    const struct zone_report outcome = {&p->view,       z->owner_id,      z->results,
                                        pass->warnings, p->server.reason, failure};
    if (!failure && p->view.goal == ZONE_PURGE && !json_object_size(z->index))
        return zone_remove_finalizer(z, err);
    if (!failure) {
        status_add_warnings(&outcome);
        zone_write_events(z, pass->warnings);
    }
    return zone_write_status(z, &outcome, err);
}

static void reconcile(struct zone_worker *z, struct zone_pass *pass)
{
    int64_t interval_us = MAX(1, json_int_or(0, z->zone, "spec", "intervalSeconds")) * 1000000;
    bool check = clock_mono_us() >= z->check_us;
    struct err failure, err;
    int rc = zone_sync(z, pass, check, &failure);
    if (*reconciler_stopping(z->reconciler))
        return;
    if (rc == ERR_UNAVAILABLE && !z->retry_us)
        log_warn("external-dns", "DNSZone %s: %s", z->name, failure.message);
    z->retry_us = rc == ERR_UNAVAILABLE ? worker_backoff(z->retry_us, ZONE_RETRY_US, BACKOFF_MAX_US) : 0;
    z->unfinished = rc == ERR_CONFLICT || report(z, pass, rc ? failure.message : NULL, &err) == ERR_CONFLICT;
    z->unfinished |= !rc && json_object_size(z->recheck);
    if (z->retry_us)
        z->check_us = clock_mono_us() + MIN(z->retry_us, interval_us);
    else if (check)
        z->check_us = clock_mono_us() + interval_us;
}

/* This node may have written records after the others had cleaned up, if it had not heard of the deletion. */
static int64_t withdraw(struct zone_worker *z, struct zone_pass *pass)
{
    struct err err;
    if (z->secret) {
        configure(z, pass, true);
        json_object_clear(z->results);
        zone_remember(&z->soa, NULL);
        if (zone_sync(z, pass, true, &err))
            log_warn("external-dns", "records of the deleted DNSZone %s may be left: %s", z->name,
                     err.message);
    }
    z->done = true;
    reconciler_wake(z->supervisor);
    return RECONCILE_NEVER;
}

/* Returns when the next pass is due. */
static int64_t run(struct zone_worker *z, struct zone_pass *pass)
{
    struct zone_view *view = &pass->publisher.view;
    int64_t now_us = clock_mono_us();
    struct err err;
    observe_cluster(z, view, now_us);
    int rc = zone_read(z, pass, &err);
    if ((rc && rc != ERR_GONE) || !merge_gate_is_open(z->client, GATE_ACT, GATE_LOCAL) ||
        !merge_gate_is_open(z->client, GATE_ACT, z->name))
        return now_us + ZONE_RETRY_US;
    if (rc)
        return merge_gate_is_open(z->client, GATE_DESTROY, z->name) ? withdraw(z, pass)
                                                                    : now_us + ZONE_RETRY_US;
    configure(z, pass, false);
    if (view->coordinates && view->goal == ZONE_PUBLISH && zone_read_requests(z, pass, &err))
        return now_us + ZONE_RETRY_US;
    /* While the server fails, only a check can show that it works again. */
    bool has_work = (invalidate(z, pass) || z->unfinished) && !z->retry_us;
    if (has_work || now_us >= z->check_us)
        reconcile(z, pass);
    if (now_us >= z->search_us) {
        z->search_backoff_us = worker_backoff(z->search_backoff_us, ZONE_RETRY_US, BACKOFF_MAX_US);
        z->search_us = zone_find_members(z, pass) ? clock_mono_us() + z->search_backoff_us : RECONCILE_NEVER;
    }
    int64_t due_us = MIN(z->check_us, z->search_us);
    if (z->unfinished)
        due_us = MIN(due_us, now_us + ZONE_RETRY_US);
    return view->stable ? due_us : MIN(due_us, z->members_changed_us + STABLE_US);
}

static int64_t pass_once(void *arg)
{
    struct zone_worker *z = arg;
    struct zone_pass pass = {.publisher = {.server = {.fd = -1, .stop_fd = reconciler_stop_fd(z->reconciler)},
                                           .client = z->client,
                                           .strangers = json_object()},
                             .warnings = json_array()};
    int64_t due_us = z->done ? RECONCILE_NEVER : run(z, &pass);
    name_server_close(&pass.publisher.server);
    json_decref(pass.publisher.view.requests);
    json_decref(pass.publisher.strangers);
    json_decref(pass.zones);
    json_decref(pass.warnings);
    return reconcile_until(due_us);
}

/* ---- start and stop ---- */

/* A host without a network has only its loopback address, which is of no use to others. */
static json_t *public_addresses(const char *list)
{
    json_t *addresses = json_object();
    char text[IP_TEXT_MAX];
    struct ip_pair pair;
    ip_pair_parse(&pair, list);
    for (size_t i = 0; i < pair.count; i++)
        if (!ip_is_loopback(ip_print(text, &pair.items[i])))
            set_add(addresses, text);
    return addresses;
}

struct zone_worker *zone_worker_start(const struct extdns_options *options, const char *name,
                                      struct reconciler *supervisor)
{
    struct zone_worker *z = mem_zalloc(sizeof(*z));
    z->options = options;
    z->name = mem_strdup(name);
    z->supervisor = supervisor;
    z->client = client_as(options->client, "dns-zone-controller");
    z->addresses = public_addresses(options->addresses);
    z->started_us = clock_mono_us();
    z->results = json_object();
    z->recheck = json_object();
    z->deferred = json_object();
    z->conflicts = json_object();
    z->flapping = json_object();
    z->heartbeats = json_object();
    z->queue_name = mem_printf("dns-zone-%s", name);
    z->reconciler =
        reconciler_new(&(struct reconciler_options){z->queue_name, z->client, .arg = z, .pass = pass_once});
    reconciler_wake(z->reconciler);
    return z;
}

void zone_worker_stop(struct zone_worker *z)
{
    reconciler_free(z->reconciler);
    free(z->queue_name);
    json_t *const values[] = {z->addresses, z->zone,     z->members,    z->settings, z->requests, z->warnings,
                              z->soa,       z->results,  z->index,      z->recorded, z->recheck,  z->deferred,
                              z->conflicts, z->flapping, z->heartbeats, z->side,     z->roster,   z->silent};
    for (size_t i = 0; i < sizeof(values) / sizeof(json_t *); i++)
        json_decref(values[i]);
    free(z->name);
    free(z->owner_id);
    free(z->secret);
    free(z);
}
