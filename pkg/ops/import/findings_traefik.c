/* See findings.h: objects that rely on k3s' Traefik. */
#include "import/findings_internal.h"

#include "codec/json_texts.h"
#include "helpers/ingress_identity.h"
#include "ingress/annotations.h"
#include "ingress/filter/middleware.h"
#include "ingress/filter/nginx.h"
#include "ingress/plan.h"
#include "ingress/settings.h"
#include "ingress/traefik/entry_points.h"
#include "ingress/traefik/rule.h"
#include "ingress/traefik/values.h"

#define INSTALL "install Traefik's chart"
#define SERVICE_OPTION "traefik.ingress.kubernetes.io/service."

static bool lacks_traefik(const struct finder *f)
{
    return !finder_runs(f, "?(mirrored-library-)traefik?(-hub)", "traefik");
}

static json_t *classes_by_name(const struct finder *f)
{
    const json_t *all = finder_list(f, "ingressclasses.networking.k8s.io"), *class;
    json_t *classes = json_object();
    size_t i;
    json_array_foreach(all, i, class) json_object_set(classes, kube_name(class), (json_t *)class);
    return classes;
}

static bool is_served_here(const struct finder *f, const json_t *ingress)
{
    json_auto_t *classes = classes_by_name(f);
    return ingress_is_ours(ingress, classes);
}

static void find_middleware(const struct finder *f)
{
    json_auto_t *filters = json_array(), *ignored = json_array();
    struct err err;
    if (ingress_middleware_read(filters, ignored, f->object, &err))
        finder_add(f, "katena's ingress blocks the paths that use it: %s", err.message);
    for (size_t i = 0; i < json_array_size(ignored); i++)
        finder_add(f, "%s has no effect in katena's ingress: " INSTALL,
                   json_or_empty_(json_array_get(ignored, i)));
}

static void find_tls_option(const struct finder *f)
{
    const char *namespace = kube_namespace(f->object);
    if (matches(kube_name(f->object), "default") && !ingress_is_admin_namespace(NULL, namespace))
        finder_add(f,
                   "katena's ingress applies it only to the Ingresses of its namespace: "
                   "set " SETTING_ADMIN_NAMESPACES "=%s in the ConfigMap " INGRESS_SETTINGS_KEY,
                   namespace);
    else
        finder_add(f, "katena's ingress enforces only its clientAuth and minVersion; for the rest, " INSTALL);
}

static void find_router_class(const struct finder *f)
{
    json_auto_t *classes = classes_by_name(f);
    if (!ingress_route_is_ours(f->object, classes))
        finder_add(f, "it is not served, because its class is not that of katena's ingress: " INSTALL);
}

static void find_tls_store(const struct finder *f)
{
    const char *namespace = kube_namespace(f->object);
    if (json_at(f->object, "spec", "defaultCertificate") && !ingress_is_admin_namespace(NULL, namespace))
        finder_add(f,
                   "its defaultCertificate serves only the hosts that it names: set " SETTING_ADMIN_NAMESPACES
                   "=%s in the ConfigMap " INGRESS_SETTINGS_KEY,
                   namespace);
}

void find_traefik_kind(const struct finder *f)
{
    const char *kind = json_str(f->object, "kind");
    if (json_at(f->object, "spec", "weighted") || !lacks_traefik(f))
        return;
    if (matches(kind, "Middleware"))
        find_middleware(f);
    else if (matches(kind, "TLSOption"))
        find_tls_option(f);
    else if (matches(kind, "TLSStore"))
        find_tls_store(f);
    else if (matches(kind, "ServersTransport"))
        finder_add(f, "it applies only to IngressRoutes, and blocks them if it has client certificates, or "
                      "verifies without a serverName and CAs in Secrets");
    else if (matches(kind, "IngressRoute?(TCP)"))
        find_router_class(f);
    else if (matches(kind, "@(TraefikService|MiddlewareTCP|ServersTransportTCP)"))
        finder_add(f, "katena's ingress blocks the routes that use it: " INSTALL);
    else
        finder_add(f, "it has no effect, because katena's ingress is not Traefik: " INSTALL "%s",
                   matches(kind, "IngressRouteUDP") ? ", or use a Service of type LoadBalancer" : "");
}

static size_t count_declared(const struct finder *f, const json_t *entry_points)
{
    json_auto_t *values = traefik_values_read(
        finder_get(f, "helmchartconfigs.helm.cattle.io", TRAEFIK_CONFIG_NAMESPACE, TRAEFIK_CONFIG_NAME));
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(entry_points); i++)
        count += !!json_at(traefik_entry_point_find(json_at(values, "entryPoints"),
                                                    json_or_empty_(json_array_get(entry_points, i))),
                           "port");
    return count;
}

/* What can be checked without other objects. The ingress reports the rest. */
void find_traefik_routes(const struct finder *f)
{
    const json_t *spec = json_at(f->object, "spec"), *names = json_at(spec, "entryPoints"), *route;
    const bool old = matches(json_str(f->object, "apiVersion"), "traefik.containo.us/*"),
               tcp = matches(json_str(f->object, "kind"), "*TCP");
    int64_t cost = 0;
    size_t i;
    if (!lacks_traefik(f))
        return;
    if (old)
        finder_add(f, "katena's ingress serves it, although Traefik 3 ignores its API group: delete it if it "
                      "is out of use");
    if (json_array_size(names) >
        (tcp ? count_declared(f, names) : json_has_text(names, "web")) + json_has_text(names, "websecure"))
        finder_add(f, "katena's ingress lacks one of its entry points: use a Service of type LoadBalancer");
    json_array_foreach(cost < INGRESS_NAMESPACE_BYTES ? json_at(spec, "routes") : NULL, i, route)
    {
        const struct traefik_syntax syntax = {old || matches(json_str(route, "syntax"), "v2"), tcp};
        struct err err;
        json_decref(traefik_rule_parse(json_str_or_empty(route, "match"), syntax, &cost, &err));
        if (err.code)
            finder_add(f, "katena's ingress does not serve spec.routes[%zu]: %s", i, err.message);
    }
}

void find_traefik_class(const struct finder *f)
{
    if (matches(json_str(f->object, "spec", "controller"), TRAEFIK_CONTROLLER) && lacks_traefik(f))
        finder_add(f, "no controller serves its Ingresses: " INSTALL
                      ", or create it with the controller " INGRESS_CONTROLLER);
}

void find_traefik_gateway(const struct finder *f)
{
    bool bundled = matches(json_str(f->object, "spec", "gatewayClassName"), "traefik");
    const json_t *parent;
    size_t i;
    json_array_foreach(json_at(f->object, "spec", "parentRefs"), i, parent) bundled |=
        matches(json_str(parent, "name"), "traefik-gateway");
    if (bundled && lacks_traefik(f))
        finder_add(f, "it is not served, because it belongs to Traefik: " INSTALL
                      ", or use a Gateway of the class katena");
}

/* Also with a Traefik that was installed in another way: only a HelmChart reads these values. */
void find_traefik_values(const struct finder *f)
{
    const char *name = kube_name(f->object);
    if (!matches(name, "traefik?(-crd)") ||
        finder_get(f, "helmcharts.helm.cattle.io", kube_namespace(f->object), name))
        return;
    json_auto_t *values = traefik_values_read(matches(name, TRAEFIK_CONFIG_NAME) ? f->object : NULL);
    const char *blocked = json_str(values, "websecure", "blocked");
    finder_add(f,
               "it has no effect except for its restrictions and entry points, because katena has no "
               "HelmChart %s: create one "
               "for Traefik's chart. katena's "
               "ingress has its settings in the ConfigMap " INGRESS_SETTINGS_KEY,
               name);
    if (blocked)
        finder_add(f, "katena's ingress blocks the Ingresses that it applies to: %s", blocked);
}

/* nativelb changes only how the pods are reached. */
static bool is_lost(const char *option, const char *value)
{
    if (!strcmp(option, "passhostheader"))
        return matches(value, "false");
    return !matches(option, "@(serversscheme|nativelb|nodeportlb|sticky.cookie?(.*))") &&
           !matches(value, "?(false)");
}

void find_traefik_annotations(const struct finder *f)
{
    const char *name;
    const json_t *value;
    json_object_foreach(json_at(f->object, "metadata", "annotations"), name, value)
    {
        if (matches(name, SERVICE_OPTION "*") &&
            is_lost(name + strlen(SERVICE_OPTION), json_or_empty_(value)) && lacks_traefik(f))
            finder_add(f, "%s has no effect in katena's ingress: " INSTALL, name);
    }
}

void find_traefik_selector(const struct finder *f)
{
    const json_t *selector = json_at(f->object, "spec", "selector");
    if (selector && ingress_selected(selector) == INGRESS_BY_LABEL && lacks_traefik(f))
        finder_add(f, "it selects nothing, because katena's ingress has no pods and no Service: " INSTALL
                      ", or use the addresses in the status of an Ingress");
}

/* ---- NetworkPolicies ---- */

struct peers {
    bool by_label, among_others, by_address;
};

static struct peers read_peers(const struct finder *f, const char *direction, const char *member)
{
    json_auto_t *labels = json_pack("{ss}", "kubernetes.io/metadata.name", INGRESS_IDENTITY_NAMESPACE);
    const json_t *rule, *peer;
    struct peers peers = {false, false, false};
    size_t i, k;
    json_array_foreach(json_at(f->object, "spec", direction), i, rule)
    {
        json_array_foreach(json_at(rule, member), k, peer)
        {
            enum ingress_selection how = ingress_selected_by_peer(peer, kube_namespace(f->object), labels);
            peers.by_label |= how == INGRESS_BY_LABEL;
            peers.among_others |= how == INGRESS_AMONG_OTHERS;
            peers.by_address |= json_at(peer, "ipBlock") != NULL;
        }
    }
    return peers;
}

static bool may_have_ingress(const struct finder *f)
{
    const json_t *all = finder_list(f, "ingresses.networking.k8s.io"), *ingress;
    size_t i;
    json_array_foreach(all, i, ingress)
    {
        if (!strcmp(kube_namespace(ingress), kube_namespace(f->object)) && is_served_here(f, ingress))
            return true;
    }
    return !f->cluster;
}

void find_traefik_policy(const struct finder *f)
{
    struct peers from = read_peers(f, "ingress", "from"), to = read_peers(f, "egress", "to");
    if (from.among_others && !from.by_label && !from.by_address && may_have_ingress(f))
        finder_add(f,
                   "it admits k3s' Traefik as one of many pods, but not katena's ingress on other nodes: add "
                   "a peer for the label app.kubernetes.io/name=traefik in the namespace kube-system");
    if (to.by_label && lacks_traefik(f))
        finder_add(f,
                   "its egress rule for Traefik's pods does not lead to katena's ingress: allow the nodes' "
                   "addresses with an ipBlock");
    if (!strcmp(kube_namespace(f->object), INGRESS_IDENTITY_NAMESPACE) &&
        ingress_selected(json_at(f->object, "spec", "podSelector")) == INGRESS_BY_LABEL && lacks_traefik(f))
        finder_add(f, "it does not restrict katena's ingress, which is not a pod: annotate each Ingress with "
                      "ingress.kubernetes.io/allowlist-source-range");
}

/* ---- what the built-in ingress reports by itself ---- */

void find_ingress_annotations(const struct finder *f)
{
    struct ingress_annotations asks;
    struct err err;
    const char *name;
    const json_t *value;
    size_t i;
    if (!is_served_here(f, f->object))
        return;
    if (ingress_is_canary(f->object)) {
        finder_add(f, "katena's ingress sends no requests to a canary: use the weights of an HTTPRoute");
        return;
    }
    if (ingress_nginx_client_ca(f->object, &name, &err))
        finder_add(f, "katena's ingress blocks its hosts: %s", err.message);
    if (ingress_unmet_host_annotation(f->object))
        finder_add(f, "katena's ingress also blocks its namespace's other Ingresses for the same hosts");
    ingress_annotations_read(&asks, f->object, false);
    json_object_foreach(asks.unmet, name, value)
        finder_add(f, "katena's ingress blocks its paths: %s %s", name, json_or_empty_(value));
    json_array_foreach(asks.ignored, i, value)
        finder_add(f, "%s has no effect without its own controller", json_or_empty_(value));
    ingress_annotations_free(&asks);
}

void find_blocked_service(const struct finder *f)
{
    const char *name = ingress_service_restriction(f->object);
    if (name)
        finder_add(f, "katena's ingress blocks the paths to it: %s may restrict access", name);
}
