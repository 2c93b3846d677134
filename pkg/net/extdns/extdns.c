/* See extdns.h. The supervisor starts, wakes and ends a worker for each DNSZone. */
#include "extdns/extdns.h"

#include "base/clock.h"
#include "base/fnv.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "extdns/request_plan.h"
#include "extdns/zone_internal.h"

#define BATCH_US 250000 /* each change makes the workers read the cluster's objects again */

const struct client_resource extdns_zones = {"katena.io", "v1alpha1", "dnszones"};
const struct client_resource extdns_ingresses = {"networking.k8s.io", "v1", "ingresses"};

struct extdns {
    struct extdns_options options;
    atomic_bool started; /* there has been a DNSZone */
    struct reconciler *supervisor;
    json_t *ingresses, *services; /* {UID: a hash of what it requests}; each belongs to its watch */
    /* The supervisor's: */
    struct zone_worker *workers[DNS_ZONES_MAX];
    size_t count;
    int64_t next_us;
};

void extdns_node_names(json_t *out, const json_t *zones, const char *node)
{
    for (size_t i = 0; i < json_array_size(zones) && i < DNS_ZONES_MAX; i++) {
        const char *cluster = json_str_or_empty(json_array_get(zones, i), "spec", "clusterName");
        mem_auto char *own = mem_printf("%s.%s", node, cluster);
        if (*cluster)
            json_array_append_new(out, json_string(cluster));
        if (published_name_is_valid(own))
            json_array_append_new(out, json_string(own));
    }
}

/* Takes the source over. */
static void note_source(struct extdns *e, json_t *hashes, const char *uid, json_t *source)
{
    mem_auto char *text = source ? json_dumps(source, JSON_COMPACT) : NULL;
    int64_t hash = text ? (int64_t)fnv64(FNV64_START, text, strlen(text)) : 0;
    json_decref(source);
    if (hash == json_int_or(0, hashes, uid))
        return;
    if (hash)
        json_set_int(hashes, uid, hash);
    else
        json_object_del(hashes, uid);
    reconciler_wake(e->supervisor);
}

static void on_ingress(void *arg, enum client_event event, const json_t *object)
{
    struct extdns *e = arg;
    if (object)
        note_source(e, e->ingresses, kube_uid(object),
                    event == CLIENT_DELETED ? NULL : request_source_of_ingress(NULL, (json_t *)object));
}

static void on_service(void *arg, enum client_event event, const json_t *object)
{
    struct extdns *e = arg;
    if (object)
        note_source(e, e->services, kube_uid(object),
                    event == CLIENT_DELETED ? NULL : request_source_of_service(NULL, (json_t *)object));
}

static const struct reconcile_source while_there_are_zones[] = {
    {&extdns_ingresses, .fn = on_ingress},
    {&kube_services, .fn = on_service},
    {&kube_secrets, .namespace = ZONE_SECRET_NAMESPACE},
    {&kube_namespaces, .metadata = true},
    {0}};

static void stop_watches(struct extdns *e)
{
    reconciler_unwatch(e->supervisor, while_there_are_zones);
    zone_remember(&e->ingresses, json_object());
    zone_remember(&e->services, json_object());
}

static void ensure_worker(struct extdns *e, const json_t *zone)
{
    for (size_t i = 0; i < e->count; i++)
        if (!strcmp(e->workers[i]->name, kube_name(zone)))
            return;
    if (e->count < DNS_ZONES_MAX)
        e->workers[e->count++] = zone_worker_start(&e->options, kube_name(zone), e->supervisor);
}

static int64_t supervise(void *arg)
{
    struct extdns *e = arg;
    json_auto_t *zones = NULL;
    struct err err;
    if (clock_mono_us() < e->next_us)
        return e->next_us - clock_mono_us();
    e->next_us = clock_mono_us() + BATCH_US;
    if (client_list(e->options.client, &extdns_zones, NULL, NULL, NULL, &zones, &err))
        return ZONE_RETRY_US;
    for (size_t i = e->count; i-- > 0;) {
        reconciler_wake(e->workers[i]->reconciler);
        if (e->workers[i]->done) {
            zone_worker_stop(e->workers[i]);
            e->workers[i] = e->workers[--e->count];
        }
    }
    for (size_t i = 0; i < json_array_size(zones); i++)
        ensure_worker(e, json_array_get(zones, i));
    if (!e->count)
        stop_watches(e);
    else
        reconciler_watch(e->supervisor, while_there_are_zones);
    return RECONCILE_NEVER;
}

static void on_zone(void *arg, enum client_event event, const json_t *zone)
{
    struct extdns *e = arg;
    (void)event;
    e->started = e->started || zone;
    extdns_members_changed(e);
}

void extdns_members_changed(struct extdns *e)
{
    if (e->started)
        reconciler_wake(e->supervisor);
}

struct extdns *extdns_start(const struct extdns_options *options)
{
    static const struct reconcile_source sources[] = {{&extdns_zones, .fn = on_zone}, {0}};
    struct extdns *e = mem_alloc(sizeof(*e));
    *e = (struct extdns){.options = *options, .ingresses = json_object(), .services = json_object()};
    e->supervisor = reconciler_new(
        &(struct reconciler_options){"external-dns", options->client, .arg = e, .pass = supervise});
    reconciler_watch(e->supervisor, sources);
    return e;
}

void extdns_stop(struct extdns *e)
{
    reconciler_stop(e->supervisor);
    for (size_t i = 0; i < e->count; i++)
        zone_worker_stop(e->workers[i]);
    reconciler_free(e->supervisor);
    json_decref(e->ingresses);
    json_decref(e->services);
    free(e);
}
