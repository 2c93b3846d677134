/* See request_plan.h. A source is {"request", "hosts": a set, "error": why none of them can be published}. */
#include "extdns/request_plan.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "client/kube.h"
#include "codec/json.h"
#include "extdns/name_plan.h"
#include "object/dns_names.h"
#include "object/dns_zone.h"
#include "object/selector/selector.h"

#include <ctype.h>

#define ANNOTATION "external-dns.alpha.kubernetes.io/"

/* ---- one object ---- */

/* One host too many is kept, so that the limit is reported. */
static void add_hosts(json_t *hosts, const char *list)
{
    mem_auto char *copy = mem_strdup(list ?: "");
    char *rest = copy;
    for (char *c = copy; *c; c++)
        *c = (char)tolower((unsigned char)*c);
    while (rest && json_object_size(hosts) <= NAMESPACE_NAMES_MAX) {
        const char *host = strsep(&rest, ", \t\n");
        size_t len = strlen(host);
        if (len)
            json_object_setn_new(hosts, host, len - (host[len - 1] == '.'), json_true());
    }
}

static json_t *balancer_addresses(const json_t *entries)
{
    json_t *addresses = json_object();
    for (size_t i = 0; i < json_array_size(entries) && json_object_size(addresses) < NAME_ADDRESSES_MAX;
         i++) {
        char text[IP_TEXT_MAX];
        struct ip ip;
        if (ip_parse(&ip, json_str(json_array_get(entries, i), "ip")))
            set_add(addresses, ip_print(text, &ip));
    }
    return addresses;
}

/* 0: it has none; -1: it is invalid. */
static json_int_t ttl_of(const json_t *object)
{
    const char *text = kube_annotation(object, ANNOTATION "ttl");
    int64_t us;
    if (!text)
        return 0;
    return timefmt_duration(text, &us) && us >= 1000000 && us / 1000000 <= DNS_ZONE_TTL_MAX_S ? us / 1000000
                                                                                              : -1;
}

static json_t *source_of(const json_t *object, const char *api_version, const char *kind, json_t *hosts)
{
    const json_t *entries = json_at(object, "status", "loadBalancer", "ingress");
    const char *controller = kube_annotation(object, ANNOTATION "controller"), *error = NULL;
    add_hosts(hosts, kube_annotation(object, ANNOTATION "hostname"));
    if (!json_object_size(hosts) || (controller && strcmp(controller, "dns-controller") != 0))
        return NULL;
    json_t *addresses = balancer_addresses(entries);
    json_int_t ttl = ttl_of(object);
    if (kube_annotation(object, ANNOTATION "target"))
        error = "the annotation " ANNOTATION "target is not supported";
    else if (json_array_size(entries) && !json_object_size(addresses))
        error = "its load balancer has no IP address, and CNAME records are not supported";
    json_t *reference =
        json_pack("{ss ss s{ss ss ss}}", "apiVersion", api_version, "kind", kind, "metadata", "namespace",
                  kube_namespace(object), "name", kube_name(object), "uid", kube_uid(object));
    return json_pack("{s{ss so sI so} sO ss* sb so}", "request", "namespace", kube_namespace(object),
                     "addresses", addresses, "ttl", ttl < 0 ? 0 : ttl, "object", reference, "hosts", hosts,
                     "error", error, "invalidTTL", ttl < 0, "order",
                     json_sprintf("%s %s %s %s", json_str_or_empty(object, "metadata", "creationTimestamp"),
                                  kube_namespace(object), kind, kube_name(object)));
}

json_t *request_source_of_ingress(void *unused, json_t *ingress)
{
    const json_t *rules = json_at(ingress, "spec", "rules");
    json_auto_t *hosts = json_object();
    (void)unused;
    for (size_t i = 0; i < json_array_size(rules); i++)
        add_hosts(hosts, json_str(json_array_get(rules, i), "host"));
    return source_of(ingress, "networking.k8s.io/v1", "Ingress", hosts);
}

json_t *request_source_of_service(void *unused, json_t *service)
{
    json_auto_t *hosts = json_object();
    json_t *source = source_of(service, "v1", "Service", hosts);
    (void)unused;
    if (source && strcmp(json_str_or_empty(service, "spec", "type"), "LoadBalancer") != 0)
        json_set_str(source, "error", "only Services of the type LoadBalancer are published");
    return source;
}

/* ---- one zone ---- */

const char *dns_zone_domain(const json_t *zone)
{
    const char *domain = json_str_or_empty(zone, "spec", "domain");
    return *domain ? domain : json_str_or_empty(zone, "spec", "zone");
}

void request_warn(json_t *warnings, const json_t *request, const char *reason, const char *name,
                  const char *text)
{
    /* Anything else may have control characters. */
    const char *shown = published_name_is_valid(name) ? name : "one of its hosts";
    json_array_append_new(warnings, json_pack("{sO ss so}", "object", json_at(request, "object"), "reason",
                                              reason, "message", json_sprintf("%s: %s", shown, text)));
}

/* A name belongs to the zones with the longest domain that contains it. */
static bool is_in_zone(const struct request_world *world, const char *name, bool among_ready)
{
    const char *domain = dns_zone_domain(world->zone);
    for (size_t i = 0; i < json_array_size(world->zones); i++) {
        const json_t *zone = json_array_get(world->zones, i);
        const char *other = dns_zone_domain(zone);
        if (strlen(other) > strlen(domain) && dns_name_is_within(name, other) &&
            (!among_ready || (!kube_deleting(zone) && !strcmp(kube_condition_status(zone, "Ready"), "True"))))
            return false;
    }
    return dns_name_is_within(name, domain);
}

static bool is_selected(const struct request_world *world, const char *namespace)
{
    const json_t *wanted = json_at(world->zone, "spec", "namespaceSelector");
    struct selector *selector;
    if (!wanted)
        return true;
    if (selector_from_object(&selector, wanted, NULL))
        return false;
    bool selected = selector_matches_labels(selector, json_object_get(world->namespaces, namespace));
    selector_free(selector);
    return selected;
}

/* NULL: it is not refused. */
static const char *refusal_of(const struct request_world *world, const char *name)
{
    if (!published_name_is_valid(name))
        return "it is not a valid host name of at most 238 characters";
    for (size_t i = 0; i < json_array_size(world->zones); i++)
        if (dns_name_is_within(name,
                               json_str_or_empty(json_array_get(world->zones, i), "spec", "clusterName")))
            return "the name is reserved for the cluster and its nodes";
    return NULL;
}

static void add_source(json_t *requests, const struct request_world *world, const json_t *source,
                       json_t *warnings)
{
    json_t *hosts = json_at(source, "hosts"), *request = json_at(source, "request");
    const char *error = is_selected(world, json_str_or_empty(request, "namespace"))
                            ? json_str(source, "error")
                            : "the DNSZone does not select this namespace";
    const char *accepted = NULL;
    bool warned = false;
    set_foreach (hosts, name) {
        if (!is_in_zone(world, name, true))
            continue;
        const char *refusal = error ?: refusal_of(world, name);
        if (!refusal) {
            accepted = name;
            json_array_append(json_array_ensure(requests, name), request);
        } else if (!warned && is_in_zone(world, name, false)) {
            warned = true;
            request_warn(warnings, request, "NotAllowed", name, refusal);
        }
    }
    if (accepted && json_bool_at(source, "invalidTTL"))
        request_warn(warnings, request, "InvalidTTL", accepted,
                     "the annotation " ANNOTATION "ttl must be from 1s to 24h, so the zone's TTL is used");
}

json_t *request_plan(const struct request_world *world, json_t *warnings)
{
    json_auto_t *by_age = json_object();
    json_t *requests = json_object();
    size_t count;
    for (size_t i = 0; i < json_array_size(world->sources); i++) {
        json_t *source = json_array_get(world->sources, i);
        json_object_set(by_age, json_str_or_empty(source, "order"), source);
    }
    mem_auto const char **keys = json_sorted_keys(by_age, &count);
    for (size_t i = 0; i < count; i++)
        add_source(requests, world, json_object_get(by_age, keys[i]), warnings);
    return requests;
}

void request_plan_cede(json_t *requests, const struct request_world *world, const json_t *published)
{
    json_auto_t *all = json_copy(requests);
    set_foreach (all, name) {
        if (!set_has(published, name) && !is_in_zone(world, name, false))
            json_object_del(requests, name);
    }
}

/* ---- limits ---- */

enum precedence { PUBLISHED, WITH_ADDRESS, WITHOUT_ADDRESS, PRECEDENCES };

static enum precedence precedence_of(const json_t *request, bool published)
{
    if (published)
        return PUBLISHED;
    return json_object_size(json_at(request, "addresses")) ? WITH_ADDRESS : WITHOUT_ADDRESS;
}

/* taken: {namespace: the set of its names}. Returns why the request is not added, or NULL. */
static const char *admit(json_t *requests, json_t *taken, const char *name, json_t *request)
{
    json_t *own = json_object_ensure(taken, json_str_or_empty(request, "namespace"));
    if (!set_has(own, name) && json_object_size(own) >= NAMESPACE_NAMES_MAX)
        return "the namespace has too many names in the zone";
    if (!set_has(requests, name) && json_object_size(requests) >= ZONE_NAMES_MAX)
        return "the zone has too many names";
    set_add(own, name);
    json_array_append(json_array_ensure(requests, name), request);
    return NULL;
}

void request_plan_limit(json_t *requests, const json_t *published, json_t *warnings)
{
    json_auto_t *all = json_copy(requests), *taken = json_object(), *warned = json_object();
    json_object_clear(requests);
    for (enum precedence turn = PUBLISHED; turn < PRECEDENCES; turn++) {
        set_foreach (all, name) {
            const json_t *list = json_object_get(all, name);
            for (size_t i = 0; i < json_array_size(list); i++) {
                json_t *request = json_array_get(list, i);
                if (precedence_of(request, set_has(published, name)) != turn)
                    continue;
                const char *refusal = admit(requests, taken, name, request);
                const char *uid = kube_uid(json_at(request, "object"));
                if (!refusal || set_has(warned, uid))
                    continue;
                set_add(warned, uid);
                request_warn(warnings, request, "NotAllowed", name, refusal);
            }
        }
    }
}
