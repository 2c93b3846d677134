/* See reporter.h. The watch callbacks only set flags; all else belongs to the reconciler, which syncs one of
 * its two keys at a time. */
#include "import/reporter.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/event_once.h"
#include "client/kube.h"
#include "codec/json.h"
#include "import/findings.h"
#include "object/registry.h"
#include "reconcile/reconciler.h"

#include <sodium.h>
#include <string.h>

#define DELAY_US 5000000
#define JITTER_US 3000000 /* so that one node records an Event, and the others find it */
#define RETRY_US 60000000
#define EVENTS_PER_PASS 100
#define KEY_KINDS "kinds"
#define KEY_CHECK "check"

struct watched_kind {
    struct watched_kind *next;
    struct findings_reporter *reporter;
    const struct schema_kind *kind;
    char *resource;
    struct client_resource of;
    struct reconcile_source sources[2];
    bool short_lived; /* pods and Jobs: many, and mostly created from a template that has the Event */
    atomic_bool changed;
    bool pending;     /* it has objects whose findings depend on other objects */
    json_t *recorded; /* the names of its Events, as members */
};

struct findings_reporter {
    struct client *client;
    struct reconciler *reconciler;
    const struct kind_set *kinds;
    struct watched_kind *watched;
    int64_t delay_us;
    atomic_bool pending, context_changed;
    int budget;  /* of Events in this pass */
    bool failed; /* a list of this pass, so that its findings may be wrong */
};

static struct client_resource resource_of(const struct schema_kind *kind)
{
    return (struct client_resource){kind->group, kind->version, kind->plural};
}

/* As in plan.h; the caller's. NULL: its objects are not stored as this kind. */
static char *name_of(const struct schema_kind *kind)
{
    if (kind->virtual_ || !schema_is_storage(kind))
        return NULL;
    return mem_printf("%s%s%s", kind->plural, *kind->group ? "." : "", kind->group);
}

/* ---- on the dispatcher's thread ---- */

static bool is_candidate(const struct watched_kind *w, const json_t *object)
{
    if (kube_deleting(object) || (w->short_lived && kube_controller(object)))
        return false;
    findings_auto struct findings found = findings_of(w->resource, object, NULL);
    return json_array_size(found.events);
}

static void check_soon(struct findings_reporter *r)
{
    reconciler_add_after(r->reconciler, KEY_CHECK, r->delay_us);
}

/* A component may be gone, or an Ingress new behind a policy. */
static void note_context(struct findings_reporter *r)
{
    r->context_changed = true;
    if (r->pending)
        check_soon(r);
}

static void on_object(void *arg, enum client_event event, const json_t *object)
{
    struct watched_kind *w = arg;
    if (event == CLIENT_SYNCED || (w->short_lived && event != CLIENT_ADDED))
        return;
    if (event == CLIENT_DELETED) {
        note_context(w->reporter);
    } else if (is_candidate(w, object)) {
        w->changed = w->reporter->pending = true;
        check_soon(w->reporter);
    }
}

static void on_ingress(void *arg, enum client_event event, const json_t *ingress)
{
    (void)ingress;
    if (event == CLIENT_ADDED)
        note_context(arg);
}

/* ---- a pass ---- */

static json_t *list_resource(void *arg, const char *resource)
{
    struct findings_reporter *r = arg;
    json_t *items = NULL;
    struct err err;
    for (size_t i = 0; i < kind_set_count(r->kinds); i++) {
        mem_auto char *name = name_of(kind_set_at(r->kinds, i));
        struct client_resource of = resource_of(kind_set_at(r->kinds, i));
        if (name && !strcmp(name, resource))
            r->failed |= client_list(r->client, &of, NULL, NULL, NULL, &items, &err) != 0;
    }
    return items;
}

static json_t *pick_candidate(void *arg, json_t *object)
{
    return is_candidate(arg, object) ? json_incref(object) : NULL;
}

/* False: it is still to be recorded. A refusal, as in a namespace that is being deleted, is final. */
static bool record(struct watched_kind *w, const json_t *object, const char *message, json_t *recorded)
{
    struct findings_reporter *r = w->reporter;
    char version[256];
    struct err err;
    registry_api_version(version, sizeof(version), w->kind);
    struct event_once about = {FINDINGS_COMPONENT, FINDINGS_REASON, version, w->kind->kind, object};
    json_auto_t *event = event_once_new(&about, message, clock_wall_us());
    if (!json_at(w->recorded, kube_name(event))) {
        if (r->failed || *reconciler_stopping(r->reconciler) || r->budget-- <= 0)
            return false;
        int rc = client_create(r->client, &kube_events, kube_namespace(event), event, NULL, &err);
        if (rc && rc != ERR_EXISTS)
            log_debug(FINDINGS_COMPONENT, "event %s not recorded: %s", kube_name(event), err.message);
        if (rc == ERR_UNAVAILABLE || rc == ERR_TIMEOUT)
            return false;
    }
    json_object_set_new(recorded, kube_name(event), json_true());
    return true;
}

/* False: some are left for the next pass. */
static bool check_kind(struct watched_kind *w, struct findings_cluster *cluster)
{
    struct client_request request = {.verb = CLIENT_LIST,
                                     .resource = w->of,
                                     .namespace = w->sources->namespace,
                                     .extent = CLIENT_LEAN,
                                     .pick = pick_candidate,
                                     .pick_arg = w};
    json_auto_t *list = NULL;
    const json_t *object, *message;
    struct err err;
    size_t i, k;
    if (client_do(w->reporter->client, &request, &list, &err))
        return false;
    json_t *recorded = json_object();
    bool done = true;
    json_array_foreach(json_at(list, "items"), i, object)
    {
        findings_auto struct findings found = findings_of(w->resource, object, cluster);
        json_array_foreach(found.events, k, message) done &=
            record(w, object, json_or_empty_(message), recorded);
    }
    json_decref(w->recorded);
    w->recorded = recorded;
    w->pending = json_array_size(json_at(list, "items"));
    return done && !w->reporter->failed;
}

/* False: something is left for later. */
static bool check(struct findings_reporter *r)
{
    json_auto_t *cache = json_object();
    struct findings_cluster cluster = {.list = list_resource, .arg = r, .cache = cache};
    bool all = atomic_exchange(&r->context_changed, false), done = true;
    r->budget = EVENTS_PER_PASS;
    r->failed = false;
    for (struct watched_kind *w = r->watched; w && !*reconciler_stopping(r->reconciler); w = w->next) {
        if ((atomic_exchange(&w->changed, false) || (all && w->pending)) && !check_kind(w, &cluster)) {
            w->changed = true;
            done = false;
        }
    }
    return done;
}

/* ---- kinds come and go ---- */

static struct watched_kind *watch_kind(struct findings_reporter *r, const struct schema_kind *kind)
{
    mem_auto char *resource = name_of(kind);
    const char *namespace = resource ? findings_watched_in(resource) : NULL;
    if (!namespace)
        return NULL;
    struct watched_kind *w = mem_zalloc(sizeof(*w));
    w->reporter = r;
    w->kind = kind;
    w->resource = mem_strdup(resource);
    w->of = resource_of(kind);
    w->sources[0] =
        (struct reconcile_source){&w->of, on_object, .namespace = *namespace ? namespace : NULL, .arg = w};
    w->short_lived = !strcmp(resource, "pods") || !strcmp(resource, "jobs.batch");
    reconciler_watch(r->reconciler, w->sources);
    return w;
}

static struct watched_kind *take(struct watched_kind **list, const struct schema_kind *kind)
{
    while (*list && (*list)->kind != kind)
        list = &(*list)->next;
    struct watched_kind *w = *list;
    if (w)
        *list = w->next;
    return w;
}

static void unwatch_all(struct findings_reporter *r)
{
    while (r->watched) {
        struct watched_kind *w = r->watched;
        r->watched = w->next;
        reconciler_unwatch(r->reconciler, w->sources);
        json_decref(w->recorded);
        free(w->resource);
        free(w);
    }
    if (r->kinds)
        kind_set_release(r->kinds);
}

static void follow(struct findings_reporter *r)
{
    const struct kind_set *kinds = client_kinds(r->client);
    struct watched_kind *served = NULL;
    for (size_t i = 0; i < kind_set_count(kinds); i++) {
        struct watched_kind *w =
            take(&r->watched, kind_set_at(kinds, i)) ?: watch_kind(r, kind_set_at(kinds, i));
        if (w) {
            w->next = served;
            served = w;
        }
    }
    unwatch_all(r);
    r->watched = served;
    r->kinds = kinds;
}

static int sync_key(void *r, const char *key, int64_t *again_us, struct err *err)
{
    (void)err;
    if (!strcmp(key, KEY_KINDS))
        follow(r);
    else if (!check(r))
        *again_us = RETRY_US;
    return 0;
}

static void on_kinds(void *arg)
{
    struct findings_reporter *r = arg;
    reconciler_add(r->reconciler, KEY_KINDS);
}

struct findings_reporter *findings_reporter_start(struct client *client)
{
    static const struct client_resource ingresses = {"networking.k8s.io", "v1", "ingresses"};
    static const struct reconcile_source sources[] = {{&ingresses, on_ingress, .metadata = true}, {0}};
    struct findings_reporter *r = mem_zalloc(sizeof(*r));
    r->client = client;
    r->delay_us = DELAY_US + randombytes_uniform(JITTER_US);
    r->reconciler = reconciler_new(
        &(struct reconciler_options){"k3s-findings", client, .arg = r, .sync = sync_key, .gate = GATE_LOCAL});
    reconciler_follow_kinds(r->reconciler, on_kinds);
    reconciler_watch(r->reconciler, sources);
    on_kinds(r);
    return r;
}

void findings_reporter_stop(struct findings_reporter *r)
{
    if (!r)
        return;
    reconciler_stop(r->reconciler);
    unwatch_all(r);
    reconciler_free(r->reconciler);
    free(r);
}
