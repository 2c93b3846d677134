/*
 * See plan.h. Ingresses are processed oldest first, and what one owns is not given to a later one. What the
 * record of claims gives to a namespace is reserved for it; if it turns out not to use that, the plan is
 * rebuilt.
 *
 * Each namespace has a limit for the memory that its Ingresses take. When all namespaces together take too
 * much, that limit is halved and the plan is rebuilt, so the largest consumers lose Ingresses first.
 */
#include "ingress/plan_internal.h"

#include "base/mem.h"
#include "codec/utf8.h"
#include "ingress/acme/record.h"
#include "ingress/filter/middleware.h"
#include "ingress/mirror.h"
#include "ingress/settings.h"
#include "ingress/subject.h"
#include "quarantine/quarantine.h"

#include <stdarg.h>
#include <stdio.h>

#define FAULTS_MAX 20 /* of one Ingress */
#define MESSAGE_MAX 1024

static bool is(const char *text, const char *wanted)
{
    return text && !strcmp(text, wanted);
}

void ingress_plan_fault(struct ingress_plan *plan, const char *ingress, const char *reason,
                        const char *format, ...)
{
    va_list args;
    va_start(args, format);
    json_t *message = json_vsprintf(format, args);
    va_end(args);
    json_array_append_new(plan->faults,
                          json_pack("{ss ss so*}", "ingress", ingress, "reason", reason, "message", message));
}

/* The names "katena" and "traefik" are ours without an object, so that Traefik's chart can bring its own. */
bool ingress_is_ours(const json_t *ingress, const json_t *classes)
{
    const char *name = ingress_class_of(ingress);
    const json_t *class = name ? json_object_get(classes, name) : NULL;
    if (class)
        return is(json_str(class, "spec", "controller"), INGRESS_CONTROLLER);
    if (name)
        return is(name, "katena") || is(name, "traefik");
    json_object_foreach((json_t *)classes, name, class)
    {
        if (is(kube_annotation(class, "ingressclass.kubernetes.io/is-default-class"), "true") &&
            !is(json_str(class, "spec", "controller"), INGRESS_CONTROLLER))
            return false;
    }
    return true;
}

/* ---- for all parts ---- */

bool planning_first_time(json_t *set, const char *name)
{
    if (json_object_get(set, name))
        return false;
    json_object_set_new(set, name, json_true());
    return true;
}

static json_t *text_of(const char *format, va_list args) __attribute__((format(printf, 1, 0)));
static json_t *text_of(const char *format, va_list args)
{
    buf_auto struct buf message = BUF_INIT;
    char text[MESSAGE_MAX];
    vsnprintf(text, sizeof(text), format, args);
    utf8_append_mended(&message, text, strlen(text)); /* users' text may have been cut within a character */
    return json_string(buf_str(&message));
}

json_t *planning_text(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    json_t *text = text_of(format, args);
    va_end(args);
    return text;
}

void planning_report(struct planning *p, const char *ingress, const char *reason, const char *format, ...)
{
    json_t *reported = json_object_ensure(p->reported, ingress);
    if (is(reason, "Refused") || is(reason, "TooLarge") || is(reason, "BadPath"))
        planning_first_time(p->plan->incomplete, ingress);
    if (json_object_size(reported) >= FAULTS_MAX)
        return;
    va_list args;
    va_start(args, format);
    json_auto_t *message = text_of(format, args);
    va_end(args);
    if (planning_first_time(reported, json_or_empty_(message)))
        ingress_plan_fault(p->plan, ingress, reason, "%s", json_or_empty_(message));
}

bool planning_charge(struct planning *p, const char *account, int64_t bytes, int64_t limit)
{
    mem_auto char *namespace = mem_strndup(p->key, strcspn(p->key, "/"));
    json_t *accounts = json_object_ensure(p->accounts, namespace);
    int64_t taken = json_int_or(0, accounts, account);
    if (bytes > limit - taken)
        return false;
    json_set_int(accounts, account, taken + bytes);
    p->total += bytes;
    return true;
}

const json_t *planning_use_key(struct planning *p, enum ingress_kind kind, const char *key)
{
    const json_t *object = json_object_get(p->world->objects[kind], key);
    planning_first_time(p->plan->used, key);
    if (!object && kind == INGRESS_SECRETS)
        planning_first_time(p->plan->missing, key);
    return object;
}

const json_t *planning_use(struct planning *p, enum ingress_kind kind, const char *name)
{
    mem_auto char *key = mem_printf("%s/%s", kube_namespace(p->ingress), name);
    return planning_use_key(p, kind, key);
}

bool planning_is_rejected(const struct planning *p)
{
    return json_object_get(p->world->rejected, p->key);
}

void planning_take_up(struct planning *p, enum ingress_kind kind, const json_t *object)
{
    kube_key(p->key, object);
    mem_auto char *subject = ingress_subject(kind, p->key);
    snprintf(p->key, sizeof(p->key), "%s", subject);
    p->ingress = object;
    p->closed = p->partly_closed = false;
    json_object_clear(p->requirements);
}

/* ---- Ingresses ---- */

void planning_begin_ingress(struct planning *p)
{
    buf_auto struct buf text = BUF_INIT;
    const char *name;
    const json_t *reason;
    ingress_annotations_read(&p->asks, p->ingress, json_bool_at(p->plan->settings, SETTING_SSL_REDIRECT));
    planning_choose_entry_points(p);
    p->closed = json_object_size(p->asks.unmet) || planning_is_rejected(p);
    json_object_foreach(p->asks.unmet, name, reason)
        planning_fault(p, "Refused", "its paths are blocked: %s %s", name, json_or_empty_(reason));
    planning_resolve_filters(p);
    json_auto_t *requirement = json_object();
    p->guarded = (planning_merge_tls_option(p, requirement) && json_object_size(requirement)) ||
                 ingress_filters_restrict(p->asks.filters);
    p->tls = planning_tls_entries(p);
    p->filters_cost = planning_filters_cost(p->asks.filters);
    *p->filters_digest = '\0';
    if (json_array_size(p->asks.filters)) {
        json_dump_buf(&text, p->asks.filters);
        fingerprint(p->filters_digest, text.data, text.len);
    }
}

void planning_leave_out(struct planning *p)
{
    p->closed = true;
    json_object_set(p->left_out, p->key, (json_t *)p->ingress);
    for (enum ingress_claim kind = 0; kind < CLAIM_KINDS; kind++)
        planning_keep_claims(p, kind);
}

/* Its paths are closed from an account of their own, so that this costs the namespace's other Ingresses
 * nothing. */
static void refuse_as_too_large(struct planning *p, int64_t routes_cost)
{
    bool closes = planning_charge(p, "closed", routes_cost, p->limit / 4);
    p->closed = true;
    planning_fault(p, "TooLarge",
                   "%s: its rules, endpoints and certificates exceed the limit of %lld KiB for all Ingresses "
                   "of a namespace",
                   closes ? "its paths are blocked" : "its hosts are blocked for its namespace",
                   (long long)(p->limit >> 10));
    if (closes) {
        planning_add_routes(p);
        planning_keep_claims(p, CLAIM_HOST);
        planning_keep_claims(p, CLAIM_CERTIFICATE);
    } else {
        planning_leave_out(p);
    }
}

void planning_end_ingress(struct planning *p)
{
    json_object_set_new(p->plan->carried, p->key, json_boolean(!p->closed && !p->partly_closed));
    for (size_t i = 0; i < json_array_size(p->asks.ignored); i++)
        planning_fault(p, "Unsupported", "%s has no effect without its own controller",
                       json_or_empty_(json_array_get(p->asks.ignored, i)));
    ingress_annotations_free(&p->asks);
    json_decref(p->tls);
}

static void read_host_requirements(struct planning *p, const json_t *ingress)
{
    quarantine_auto struct quarantine_mark mark = quarantine_begin(&(struct quarantine_work){
        "ingress controller", ingress_resource_of(INGRESS_INGRESSES), .object = ingress});
    planning_take_up(p, INGRESS_INGRESSES, ingress);
    planning_note_priority(p);
    if (!mark.refused && !ingress_is_canary(ingress))
        planning_read_host_requirements(p);
}

static void add_ingress(struct planning *p, const json_t *ingress)
{
    quarantine_auto struct quarantine_mark mark = quarantine_begin(&(struct quarantine_work){
        "ingress controller", ingress_resource_of(INGRESS_INGRESSES), .object = ingress});
    planning_take_up(p, INGRESS_INGRESSES, ingress);
    if (mark.refused) {
        planning_leave_out(p);
        return;
    }
    if (ingress_is_canary(ingress)) {
        json_object_set_new(p->plan->carried, p->key, json_true());
        planning_fault(p, "Unsupported", "a canary gets no requests: use the weights of an HTTPRoute");
        return;
    }
    planning_begin_ingress(p);
    const int64_t routes_cost = planning_routes_cost(p);
    const int64_t cost =
        routes_cost + planning_backends_cost(p) + planning_users_cost(p) + planning_certificates_cost(p);
    if (planning_charge(p, "served", cost, p->limit)) {
        planning_add_users(p);
        planning_add_authenticators(p);
        planning_add_routes(p);
        planning_add_certificates(p);
    } else {
        refuse_as_too_large(p, routes_cost);
    }
    planning_end_ingress(p);
}

static int by_age(const void *a, const void *b, void *ingresses)
{
    const char *x = *(const char *const *)a, *y = *(const char *const *)b;
    return strcmp(json_str_or_empty(ingresses, x, "metadata", "creationTimestamp"),
                  json_str_or_empty(ingresses, y, "metadata", "creationTimestamp"))
               ?: strcmp(x, y);
}

const char **planning_keys_by_age(json_t *objects, size_t *count)
{
    const char **keys = json_sorted_keys(objects, count);
    if (*count)
        qsort_r(keys, *count, sizeof(*keys), by_age, objects);
    return keys;
}

static json_t *slices_by_service(json_t *slices)
{
    json_t *all = json_object(), *slice;
    const char *key;
    json_object_foreach(slices, key, slice)
    {
        mem_auto char *service =
            mem_printf("%s/%s", kube_namespace(slice), kube_label(slice, INGRESS_SLICE_LABEL) ?: "");
        json_array_append(json_array_ensure(all, service), slice);
    }
    return all;
}

static void begin_plan(struct ingress_plan *plan, const struct ingress_world *world)
{
    json_auto_t *problems = json_array();
    const char *thumbprint = acme_thumbprint(json_at(world->objects[INGRESS_ACME], ACME_RECORD_KEY));
    *plan =
        (struct ingress_plan){.carried = json_object(),
                              .incomplete = json_object(),
                              .ports = json_object(),
                              .routes = json_object(),
                              .conditions = json_array(),
                              .overrides = json_array(),
                              .splits = json_object(),
                              .sockets = json_object(),
                              .server_names = json_object(),
                              .backends = json_object(),
                              .certificates = json_object(),
                              .client_cas = json_object(),
                              .client_hosts = json_object(),
                              .required_cas = json_object(),
                              .users = json_object(),
                              .orders = json_object(),
                              .thumbprint = thumbprint ? json_string(thumbprint) : NULL,
                              .settings = ingress_settings_read(
                                  json_at(world->objects[INGRESS_SETTINGS], INGRESS_SETTINGS_KEY), problems),
                              .faults = json_array(),
                              .used = json_object(),
                              .missing = json_object()};
    ingress_claims_parse(&plan->claims, NULL);
    for (size_t i = 0; i < json_array_size(problems); i++)
        ingress_plan_fault(plan, "", "BadSetting", "%s", json_or_empty_(json_array_get(problems, i)));
}

static void finish_plan(struct planning *p)
{
    if (ingress_world_has_ours(p->world))
        planning_add_tls_stores(p);
    planning_order_for_gateways(p);
    planning_finish_claims(p);
    planning_finish_routes(p);
    planning_finish_precedence(p);
    planning_finish_certificates(p);
    p->plan->has_ingress_routes = json_object_size(p->plan->routes) || json_array_size(p->plan->conditions) ||
                                  json_object_size(p->plan->orders);
    planning_add_gateways(p);
    planning_finish_streams(p);
    planning_finish_ranks(p);
    planning_check_authenticators(p);
    planning_finish_client_cas(p);
}

/* keys: of the Ingresses, from the oldest on. */
static void for_each_ingress(struct planning *p, const char **keys, size_t count,
                             void (*fn)(struct planning *p, const json_t *ingress))
{
    for (size_t i = 0; i < count && p->total <= INGRESS_TOTAL_BYTES; i++) {
        const json_t *ingress = json_object_get(p->world->objects[INGRESS_INGRESSES], keys[i]);
        if (ingress_is_ours(ingress, p->world->objects[INGRESS_CLASSES]))
            fn(p, ingress);
    }
}

bool ingress_world_has_ours(const struct ingress_world *world)
{
    const char *key;
    const json_t *ingress;
    json_object_foreach(world->objects[INGRESS_INGRESSES], key, ingress)
    {
        if (ingress_is_ours(ingress, world->objects[INGRESS_CLASSES]))
            return true;
    }
    for (enum ingress_kind kind = INGRESS_ROUTES; kind <= INGRESS_OLD_UDP_ROUTES; kind++) {
        json_object_foreach(world->objects[kind], key, ingress)
        {
            if (ingress_route_is_ours(ingress, world->objects[INGRESS_CLASSES]))
                return true;
        }
    }
    return false;
}

static void begin_restrictions(struct planning *p, json_t *tables)
{
    p->traefik = json_object_ensure(tables, "traefik");
    p->tls_options = json_object_ensure(tables, "tls_options");
    p->default_options = json_object_ensure(tables, "default_options");
    p->named_options = json_object_ensure(tables, "named_options");
    p->host_requirements = json_object_ensure(tables, "host_requirements");
    p->client_cas = json_object_ensure(tables, "client_cas");
    p->outer_filters = json_object_ensure(tables, "outer_filters");
    p->contenders = json_array_ensure(tables, "contenders");
    p->requirements = json_object_ensure(tables, "requirements");
    if (ingress_world_has_ours(p->world)) /* else those objects may be for a Traefik that runs */
        planning_read_traefik(p);
}

/* keys: of the Ingresses, from the oldest on. False, with nothing to free: all together take too much. */
static bool make_within(struct ingress_plan *plan, const struct ingress_world *world,
                        const struct ingress_claims *record, const char **keys, size_t count, int64_t limit)
{
    begin_plan(plan, world);
    json_auto_t *tables = json_pack("{so so so so}", "middlewares", planning_middlewares_by_id(world),
                                    "slices", slices_by_service(world->objects[INGRESS_SLICES]),
                                    "recorded_users", planning_users_of(record->of[CLAIM_HOST]),
                                    "recorded_below", planning_by_wildcard(record->of[CLAIM_CERTIFICATE]));
    struct planning p = {.plan = plan,
                         .world = world,
                         .limit = limit,
                         .accounts = json_object_ensure(tables, "accounts"),
                         .reported = json_object_ensure(tables, "reported"),
                         .slices = json_at(tables, "slices"),
                         .services = json_object_ensure(tables, "services"),
                         .fallbacks = json_object_ensure(tables, "fallbacks"),
                         .record = record,
                         .recorded_users = json_at(tables, "recorded_users"),
                         .recorded_below = json_at(tables, "recorded_below"),
                         .users = json_object_ensure(tables, "users"),
                         .keeping = json_object_ensure(tables, "keeping"),
                         .left_out = json_object_ensure(tables, "left_out"),
                         .displaced = json_object_ensure(tables, "displaced"),
                         .beginnings = json_object_ensure(tables, "beginnings"),
                         .read = json_object_ensure(tables, "read"),
                         .secured = json_object_ensure(tables, "secured"),
                         .secured_below = json_object_ensure(tables, "secured_below"),
                         .middlewares = json_at(tables, "middlewares"),
                         .routers = json_array_ensure(tables, "routers"),
                         .streams = json_object_ensure(tables, "streams"),
                         .https_hosts = json_object_ensure(tables, "https_hosts"),
                         .passwords = json_object_ensure(tables, "passwords"),
                         .routed_authenticators = json_array_ensure(tables, "routed_authenticators"),
                         .authenticators = json_array_ensure(tables, "authenticators")};
    begin_restrictions(&p, tables);
    for_each_ingress(&p, keys, count, read_host_requirements);
    planning_read_routers(&p);
    for_each_ingress(&p, keys, count, add_ingress);
    planning_add_routers(&p);
    if (p.total <= INGRESS_TOTAL_BYTES)
        finish_plan(&p);
    if (p.total > INGRESS_TOTAL_BYTES)
        ingress_plan_free(plan);
    return p.total <= INGRESS_TOTAL_BYTES;
}

void ingress_plan_make(struct ingress_plan *plan, const struct ingress_world *world)
{
    size_t count;
    mem_auto const char **keys = planning_keys_by_age(world->objects[INGRESS_INGRESSES], &count);
    struct ingress_claims record;
    ingress_claims_parse(&record, json_at(world->objects[INGRESS_RECORDS], INGRESS_RECORD_KEY, "data"));
    for (int64_t limit = INGRESS_NAMESPACE_BYTES;;) {
        if (!make_within(plan, world, &record, keys, count, limit))
            limit /= 2;
        else if (planning_release_claims(&record, &plan->claims))
            ingress_plan_free(plan);
        else
            break;
    }
    ingress_claims_free(&record);
}

void ingress_plan_free(struct ingress_plan *plan)
{
    json_decref(plan->carried);
    json_decref(plan->incomplete);
    json_decref(plan->ports);
    json_decref(plan->routes);
    json_decref(plan->conditions);
    json_decref(plan->overrides);
    json_decref(plan->splits);
    json_decref(plan->sockets);
    json_decref(plan->server_names);
    json_decref(plan->backends);
    json_decref(plan->certificates);
    json_decref(plan->default_pem);
    json_decref(plan->client_cas);
    json_decref(plan->client_hosts);
    json_decref(plan->required_cas);
    json_decref(plan->users);
    json_decref(plan->orders);
    json_decref(plan->thumbprint);
    json_decref(plan->settings);
    json_decref(plan->missing);
    json_decref(plan->faults);
    json_decref(plan->used);
    ingress_claims_free(&plan->claims);
    gateway_plan_free(&plan->gateway);
}
