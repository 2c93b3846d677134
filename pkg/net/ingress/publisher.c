/*
 * See publisher.h. Each node records on its Node the ports on which it serves Ingresses. Their status follows
 * from the Nodes and the virtual IPs, so it is the same whoever writes it: the first server among those nodes
 * does, or all servers while none is among them. Claims and certificates need a single writer, the leader.
 * Agents write none of these.
 */
#include "ingress/publisher.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/event.h"
#include "client/kube.h"
#include "codec/json.h"
#include "ingress/acme/acme.h"
#include "ingress/acme/record.h"
#include "ingress/blocked.h"
#include "ingress/gateway/writer.h"
#include "ingress/mirror.h"
#include "ingress/settings.h"
#include "ingress/stale_status.h"
#include "ingress/subject.h"

#define RETRY_MIN_US INT64_C(100000)
#define RETRY_MAX_US INT64_C(15000000)
#define STATUSES_US INT64_C(2000000) /* of one pass, for those of Ingresses; then a newer plan is taken */
#define DISPUTE_US INT64_C(60000000)

struct publisher {
    struct client *client;
    char *node;
    bool on_agent;
    struct reconciler *planner;
    pthread_mutex_t lock;
    struct publication *current;   /* under lock: from its submission until it has been written */
    bool missed;                   /* under lock: a plan has been made meanwhile */
    bool failed, has_published;    /* under lock: of the last one */
    struct reconciler *writer;     /* all below is its own */
    struct acme *acme;             /* from the first order on that is this node's */
    struct event_recorder *events; /* made when there is something to report */
    json_t *carried;               /* of the last plan */
    json_t *reported;              /* its faults */
    json_t *gateways;              /* see gateway_release */
    json_t *blocked;               /* the list of the last plan */
    int64_t blocked_us;            /* when it last replaced the recorded one; 0: never, or in vain */
    int64_t retry_us;
};

struct pass {
    struct publisher *pub;
    struct publication *of;
    bool failed;
};

/* ---- Nodes, claims and Ingresses ---- */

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
    int rc = client_do(p->pub->client, &request, out, &err);
    json_decref(change);
    p->failed |= rc != 0;
    if (rc && rc != ERR_CONFLICT && rc != ERR_NOT_FOUND)
        log_warn("ingress", "%s %s: %s", resource->resource, kube_name(object), err.message);
}

static void add_port(struct buf *list, int port)
{
    buf_printf(list, "%s%d", list->len ? "," : "", port);
}

/* Sorts haproxy's ports into the lists of the two annotations. */
static void list_ports(const struct publication *of, struct buf *own, struct buf *gateways)
{
    json_auto_t *sockets = network_split(of->ports.gateways);
    if (of->ports.http)
        add_port(own, INGRESS_HTTP_PORT);
    if (of->ports.https)
        add_port(own, INGRESS_HTTPS_PORT);
    for (size_t i = 0; i < json_array_size(sockets); i++) {
        const int port = (int)strtol(json_or_empty_(json_array_get(sockets, i)), NULL, 10);
        add_port(ingress_plan_is_entry_point(&of->plan, port) ? own : gateways, port);
    }
}

static void note_ports(struct pass *p)
{
    buf_auto struct buf own = BUF_INIT, gateways = BUF_INIT;
    json_t *nodes = p->of->world.objects[INGRESS_NODES], *node = json_object_get(nodes, p->pub->node),
           *changed = NULL;
    list_ports(p->of, &own, &gateways);
    mem_auto char *yields = ingress_yields_to(&p->of->world, &p->of->plan, node);
    const char *const wanted[][2] = {{NETWORK_INGRESS_PORTS, buf_str(&own)},
                                     {NETWORK_GATEWAY_PORTS, buf_str(&gateways)},
                                     {NETWORK_INGRESS_YIELDS, yields}};
    json_auto_t *changes = json_object();
    for (size_t i = 0; node && i < sizeof(wanted) / sizeof(*wanted); i++) {
        const char *key = wanted[i][0], *value = wanted[i][1];
        if (strcmp(kube_annotation(node, key) ?: "", value) != 0)
            json_object_set_new(changes, key, *value ? json_string(value) : json_null());
    }
    if (json_object_size(changes))
        patch(p, &kube_nodes, NULL, node, json_pack("{s{sO}}", "metadata", "annotations", changes), &changed);
    if (changed)
        json_object_set_new(nodes, p->pub->node, changed);
}

/* Only over the version that the plan was made with. */
static void write_record(struct pass *p, json_t *data)
{
    struct client *client = p->pub->client;
    const json_t *before = json_at(p->of->world.objects[INGRESS_RECORDS], INGRESS_RECORD_KEY);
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
    p->failed |= rc != 0;
    p->pub->blocked_us = rc ? 0 : p->pub->blocked_us;
    if (rc && rc != ERR_CONFLICT && rc != ERR_EXISTS && rc != ERR_NOT_FOUND)
        log_warn("ingress", "configmaps %s: %s", INGRESS_RECORD_KEY, err.message);
}

/* The list to write, borrowed. While all servers write it, those of other releases or with other options may
 * disagree. So a server repeats the same list at most once in DISPUTE_US. */
static json_t *choose_blocked(struct pass *p, json_t *recorded, bool is_only_writer)
{
    struct publisher *pub = p->pub;
    json_auto_t *subjects = p->of->withdraws ? NULL : ingress_find_blocked(&p->of->plan, &p->of->world),
                *before = pub->blocked;
    pub->blocked = ingress_blocked_print(subjects);
    if (kube_equal(pub->blocked, recorded))
        return recorded;
    if (!is_only_writer && pub->blocked_us && kube_equal(pub->blocked, before) &&
        clock_mono_us() - pub->blocked_us < DISPUTE_US) {
        p->failed = true;
        return recorded;
    }
    pub->blocked_us = clock_mono_us();
    return pub->blocked;
}

/* The options of servers may differ, so all but the leader only delete the claims. */
static void record_claims(struct pass *p, bool leads, bool is_only_writer)
{
    json_auto_t *claims = ingress_claims_print(&p->of->plan.claims), *data = json_object();
    json_t *recorded = json_at(p->of->world.objects[INGRESS_RECORDS], INGRESS_RECORD_KEY, "data");
    json_object_update(data, leads || !claims ? claims : recorded);
    json_object_del(data, INGRESS_RECORD_BLOCKED);
    json_object_set(data, INGRESS_RECORD_BLOCKED,
                    choose_blocked(p, json_at(recorded, INGRESS_RECORD_BLOCKED), is_only_writer));
    write_record(p, json_object_size(data) ? data : NULL);
}

/* One that has become another controller's loses our addresses. */
static void write_status(struct pass *p, const char *key, json_t *addresses)
{
    const json_t *ingress = json_at(p->of->world.objects[INGRESS_INGRESSES], key),
                 *carried = json_at(p->of->plan.carried, key);
    json_t *wanted = json_is_true(carried) && json_array_size(addresses) ? addresses : NULL,
           *version = json_at(ingress, "metadata", "resourceVersion");
    const bool ours =
        carried || json_at(p->pub->carried, key) || json_equal(json_at(p->of->stale, key), version);
    if (ours && !kube_equal(json_at(ingress, "status", "loadBalancer", "ingress"), wanted))
        patch(p, ingress_resource_of(INGRESS_INGRESSES), "status", ingress,
              json_pack("{s{sO} s{s{sO?}}}", "metadata", "resourceVersion", version, "status", "loadBalancer",
                        "ingress", wanted),
              NULL);
}

/* Each pass begins somewhere else, so that writes that always hang cannot use up the time of all others. */
static void write_statuses(struct pass *p, json_t *addresses)
{
    const int64_t began_us = clock_mono_us();
    size_t count, done = 0;
    mem_auto const char **keys = json_sorted_keys(p->of->world.objects[INGRESS_INGRESSES], &count);
    for (; done < count && clock_mono_us() - began_us < STATUSES_US && !*reconciler_stopping(p->pub->writer);
         done++)
        write_status(p, keys[((size_t)began_us + done) % count], addresses);
    p->failed |= done < count;
}

/* ---- Events ---- */

/* Each once for as long as it lasts, beginning with the one at `first`. */
static void report_faults(struct pass *p, size_t first)
{
    struct publisher *pub = p->pub;
    json_auto_t *before = pub->reported;
    pub->reported = json_object();
    for (size_t i = first; i < json_array_size(p->of->plan.faults); i++) {
        const json_t *fault = json_array_get(p->of->plan.faults, i);
        const char *key = json_str_or_empty(fault, "ingress"), *message = json_str_or_empty(fault, "message");
        enum ingress_kind kind;
        const json_t *object = ingress_subject_find(&p->of->world, key, &kind);
        const struct client_resource *resource = ingress_resource_of(kind);
        mem_auto char *api_version =
            mem_printf("%s%s%s", resource->group, *resource->group ? "/" : "", resource->version);
        mem_auto char *id = mem_printf("%s %s", kube_uid(object), message);
        bool known = json_at(before, id) || json_at(pub->reported, id);
        json_object_set_new(pub->reported, id, json_true());
        if (known)
            continue;
        log_warn("ingress", "%s: %s", *key ? ingress_subject_title(key).text : INGRESS_SETTINGS_KEY, message);
        pub->events = pub->events ?: event_recorder_new(pub->client, "ingress", pub->node);
        event_record_kind(pub->events, api_version, ingress_kind_name(kind), object, EVENT_WARNING,
                          json_str_or_empty(fault, "reason"), "%s", message);
    }
}

/* ---- certificates ---- */

static void report_unordered(struct pass *p)
{
    const char *secret;
    const json_t *order;
    json_object_foreach(p->of->plan.orders, secret, order)
    {
        ingress_plan_fault(&p->of->plan, json_str_or_empty(order, "subject"), "CertificateOrderFailed",
                           "no certificate is ordered or renewed while no ready node serves Ingresses");
    }
}

/* While no node serves Ingresses, nothing can be ordered, and all that is left is to clear the failures. */
static void order_certificates(struct pass *p, bool leads, bool none_serves)
{
    struct publisher *pub = p->pub;
    json_auto_t *none = json_object(),
                *failures = acme_failures(json_at(p->of->world.objects[INGRESS_ACME], ACME_RECORD_KEY));
    const json_t *orders = leads ? p->of->plan.orders : none_serves ? none : NULL;
    if (none_serves)
        report_unordered(p);
    if (!pub->acme && orders && (json_object_size(orders) || json_object_size(failures)))
        pub->acme = acme_start(pub->client, pub->node);
    if (pub->acme)
        acme_update(pub->acme, orders, p->of->plan.settings);
}

/* ---- passes ---- */

/* While only agents serve Ingresses, the leader is chosen among all servers, which may have no Nodes. */
static bool leads_for_agents(struct publisher *pub)
{
    reconciler_follow_members(pub->planner, NULL);
    return client_owns(pub->client, &kube_configmaps, INGRESS_RECORD_KEY, strlen(INGRESS_RECORD_KEY));
}

/* Statuses come last, because the authors of the objects may have webhooks for them. */
static void publish(struct pass *p)
{
    struct publisher *pub = p->pub;
    struct publication *of = p->of;
    const char *first;
    note_ports(p);
    json_auto_t *addresses = ingress_addresses(&of->world, &first);
    const bool speaks_for_all = first ? !strcmp(first, pub->node) : !pub->on_agent;
    const bool is_served = ingress_is_served(&of->world);
    const bool leads = speaks_for_all && is_served && (first || leads_for_agents(pub));
    if (speaks_for_all)
        record_claims(p, leads, first);
    order_certificates(p, leads, speaks_for_all && !is_served);
    report_faults(p, speaks_for_all && !of->withdraws ? 0 : of->common_faults);
    if (speaks_for_all)
        write_statuses(p, addresses);
    if (!of->withdraws && of->world.has_gateway_api) {
        p->failed |= !gateway_write_classes(pub->client, &of->world);
        p->failed |= !gateway_release(pub->client, &of->world, pub->gateways);
        p->failed |= !gateway_write_all(pub->client, &of->world, &of->plan.gateway, pub->node);
    }
    json_decref(pub->carried);
    pub->carried = of->withdraws ? NULL : json_incref(of->plan.carried);
}

/* A write is never repeated from the same plan, which may be the reason why it has failed. */
static int64_t run_pass(void *arg)
{
    struct publisher *pub = arg;
    pthread_mutex_lock(&pub->lock);
    struct pass p = {.pub = pub, .of = pub->current};
    bool wakes = pub->failed;
    pthread_mutex_unlock(&pub->lock);
    if (p.of) {
        publish(&p);
        pthread_mutex_lock(&pub->lock);
        wakes = pub->missed || (pub->failed && !p.failed); /* it may have nothing left to watch */
        pub->failed = p.failed;
        pub->has_published = json_object_size(pub->carried) || (p.of->plan.gateway.count && !p.of->withdraws);
        pub->current = NULL;
        pthread_mutex_unlock(&pub->lock);
        publication_free(p.of);
        free(p.of);
        pub->retry_us = p.failed ? worker_backoff(pub->retry_us, RETRY_MIN_US, RETRY_MAX_US) : 0;
    }
    if (wakes)
        reconciler_wake(pub->planner);
    return p.failed ? pub->retry_us : RECONCILE_NEVER;
}

void publication_free(struct publication *publication)
{
    ingress_plan_free(&publication->plan);
    ingress_world_free(&publication->world);
    json_decref(publication->virtual_ips);
    json_decref(publication->stale);
}

struct publisher *publisher_new(const struct ingress_options *options, struct reconciler *planner)
{
    struct publisher *pub = mem_alloc(sizeof(*pub));
    *pub = (struct publisher){.client = options->client,
                              .node = mem_strdup(options->node_name),
                              .on_agent = options->on_agent,
                              .planner = planner,
                              .gateways = json_object()};
    pthread_mutex_init(&pub->lock, NULL);
    pub->writer = reconciler_new(
        &(struct reconciler_options){"ingress-status", pub->client, .arg = pub, .pass = run_pass});
    return pub;
}

bool publisher_is_ready(struct publisher *publisher)
{
    pthread_mutex_lock(&publisher->lock);
    const bool busy = publisher->current;
    publisher->missed |= busy;
    pthread_mutex_unlock(&publisher->lock);
    return !busy;
}

void publisher_submit(struct publisher *publisher, const struct publication *publication)
{
    pthread_mutex_lock(&publisher->lock);
    publisher->current = mem_dup(publication, sizeof(*publication));
    publisher->missed = false;
    pthread_mutex_unlock(&publisher->lock);
    reconciler_wake(publisher->writer);
}

bool publisher_is_behind(struct publisher *publisher)
{
    pthread_mutex_lock(&publisher->lock);
    const bool behind = publisher->missed || publisher->failed;
    pthread_mutex_unlock(&publisher->lock);
    return behind;
}

bool publisher_needs_plan(struct publisher *publisher)
{
    pthread_mutex_lock(&publisher->lock);
    const bool needs = publisher->missed || publisher->failed || publisher->has_published;
    pthread_mutex_unlock(&publisher->lock);
    return needs;
}

void publisher_free(struct publisher *publisher)
{
    reconciler_free(publisher->writer);
    if (publisher->current)
        publication_free(publisher->current);
    free(publisher->current);
    acme_stop(publisher->acme);
    if (publisher->events)
        event_recorder_free(publisher->events);
    json_decref(publisher->carried);
    json_decref(publisher->reported);
    json_decref(publisher->gateways);
    json_decref(publisher->blocked);
    pthread_mutex_destroy(&publisher->lock);
    free(publisher->node);
    free(publisher);
}
