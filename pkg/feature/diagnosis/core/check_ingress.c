/* Checks of an Ingress: its class, its backends and its certificates. See checks.h. */
#include "diagnosis/core/checks.h"

#include "base/timefmt.h"
#include "codec/json_texts.h"
#include "ingress/plan.h"

bool check_certificate(struct finding *f, const json_t *secret)
{
    int64_t now_s = f->g->facts->now_us / SECOND_US;
    int64_t from_s = json_int_or(now_s, secret, "certificate", "from"),
            until_s = json_int_or(now_s, secret, "certificate", "until");
    bool expired = until_s < now_s;
    char date[TIMEFMT_MAX];
    if (!expired && from_s <= now_s + SETTLE_US / SECOND_US)
        return false;
    /* Whoever stored a certificate that was still valid did not make it expire. */
    int64_t invalid_us = expired ? until_s * SECOND_US : 0;
    blame_fields(f, secret, "data/tls.crt", (struct blame_span){invalid_us, INT64_MAX, invalid_us});
    f->since_us = MAX(invalid_us, blame_time(f->change));
    f->warning = true;
    timefmt_seconds(date, expired ? until_s : from_s);
    return finding_cause(f, expired ? "CertificateExpired" : "BadCertificate", secret,
                         "has a certificate that %s %s", expired ? "expired at" : "is not valid before",
                         date);
}

static bool check_certificate_use(struct finding *f, const json_t *secret, const json_t *hosts)
{
    const json_t *names = json_at(secret, "certificate", "names");
    const char *error = json_str(secret, "certificate", "error");
    json_each (item, json_array_size(names) ? hosts : NULL) {
        const char *host = json_or_empty_(item);
        if (!error && !json_has_text(names, host) &&
            !json_has_text(names, graph_text(f->g, "*%s", strchrnul(host, '.'))))
            error = graph_text(f->g, "it is not valid for %s", host);
    }
    if (!error)
        return false;
    blame_fields(f, secret, "data/tls.crt data/tls.key", BLAME_ANY_TIME);
    return finding_cause(f, "BadCertificate", secret, "has an unusable certificate: %s", error);
}

static bool has_tls_entry(struct graph *g, const json_t *ingress, const void *entry)
{
    (void)g;
    json_each (tls, json_at(ingress, "spec", "tls"))
        if (json_equal(tls, entry))
            return true;
    return false;
}

static bool check_tls(struct finding *f, const json_t *ingress, const json_t *tls)
{
    const json_t *secret =
        graph_ref(f->g, "Secret", kube_namespace(ingress), json_str_or_empty(tls, "secretName"));
    if (!check_missing(f, secret) && !check_certificate(f, secret) &&
        !check_certificate_use(f, secret, json_at(tls, "hosts")))
        return false;
    blame_fault(f, ingress, has_tls_entry, tls,
                (struct blame_span){f->since_us, INT64_MAX, f->change ? INT64_MAX : f->since_us});
    f->since_us = MAX(f->since_us, blame_time(f->change));
    f->warning = false;
    return finding_effect(f, ingress, "has no valid certificate");
}

static bool has_backend(struct graph *g, const json_t *ingress, const void *wanted)
{
    json_each (backend, references_backends(g, ingress))
        if (json_equal(backend, wanted))
            return true;
    return false;
}

/* The first field that has one of its backends. */
static const char *field_of(struct graph *g, const json_t *ingress, const json_t *backend)
{
    const json_t *rules = json_at(ingress, "spec", "rules");
    for (size_t i = 0; i < json_array_size(rules); i++) {
        const json_t *paths = json_at(json_array_get(rules, i), "http", "paths");
        for (size_t k = 0; k < json_array_size(paths); k++)
            if (json_equal(json_at(json_array_get(paths, k), "backend", "service"), backend))
                return graph_text(g, "spec.rules[%zu].http.paths[%zu].backend.service", i, k);
    }
    return "spec.defaultBackend.service";
}

static bool check_route(struct finding *f, const json_t *ingress, const json_t *backend, bool ours)
{
    const json_t *service =
        graph_ref(f->g, "Service", kube_namespace(ingress), json_str_or_empty(backend, "name"));
    const json_t *port = json_at(backend, "port", "name") ?: json_at(backend, "port", "number");
    if (ours && json_is("ExternalName", service, "spec", "type")) {
        blame_fields(f, service, "spec/type", BLAME_ANY_UPDATE);
        finding_cause(f, "IngressRefused", service, "is an ExternalName, which cannot be a backend");
    } else if (!check_backend(f, service, port) && !(ours && check_policy_from_ingress(f, service, port))) {
        return false;
    }
    if (check_service_port(service, port))
        return finding_effect(f, ingress, "cannot serve requests");
    if (blame_fault(f, ingress, has_backend, backend, BLAME_ANY_TIME))
        f->since_us = blame_time(f->change);
    return finding_effect(f, ingress, "cannot serve requests at %s", field_of(f->g, ingress, backend));
}

/* Controllers give an address to the Ingresses that they serve. */
static bool check_served(struct finding *f, const json_t *ingress, bool ours)
{
    const json_t *class =
        graph_ref(f->g, "IngressClass", "", json_str_or_empty(ingress, "spec", "ingressClassName"));
    const json_t *event = graph_event(f->g, ingress, NULL, "");
    if (json_array_size(json_at(ingress, "status", "loadBalancer", "ingress")))
        return false;
    if (!ours && check_missing(f, class)) {
        blame_fields(f, ingress, "spec/ingressClassName", BLAME_ANY_TIME);
        f->since_us = blame_time(f->change);
        return finding_effect(f, ingress, "is not served");
    }
    if (!event)
        return false;
    f->since_us = graph_event_first(event);
    if (json_is("Refused", event, "reason"))
        blame_fields(f, ingress, "metadata/annotations", blame_before(f->since_us));
    return finding_cause(f, "IngressRefused", ingress, "is not served: %s",
                         json_str_or_empty(event, "message"));
}

bool check_ingress(struct finding *f, const json_t *ingress)
{
    const json_t *classes = json_at(f->g->facts->objects, "IngressClass", "");
    bool ours = classes && ingress_is_ours(ingress, classes);
    if (graph_age(f->g, kube_created(ingress)) < SETTLE_US)
        return false;
    json_each (backend, references_backends(f->g, ingress))
        if (graph_spend(f->g, 1) && check_route(f, ingress, backend, ours))
            return true;
    json_each (tls, json_at(ingress, "spec", "tls"))
        if (graph_spend(f->g, 1) && check_tls(f, ingress, tls))
            return true;
    return check_served(f, ingress, ours);
}
