/*
 * The restrictions that an Ingress gets from other objects: from other Ingresses of its hosts, from
 * TLSOptions and from entry points. They become filters that come before its own. See plan_internal.h.
 *
 * A requirement is what is asked of a client's connection. All members are optional:
 *
 *     clientCa  the client needs a certificate of this entry of the plan's client_cas
 *     tls13     the client has to use TLS 1.3
 *     identify  as with ingress-nginx: the pods get the certificate's names, and port 80 redirects
 *     blocked   why nobody is admitted by HTTPS; with "identify", not by HTTP either
 *     byAdmin   it comes from an admin namespace
 */
#include "ingress/plan_internal.h"

#include "base/mem.h"
#include "ingress/filter/middleware.h"
#include "ingress/filter/nginx.h"
#include "ingress/settings.h"
#include "ingress/traefik/values.h"

#define CHALLENGE_PATH "/.well-known/acme-challenge/"

void planning_merge_requirement(json_t *requirement, const json_t *other)
{
    const json_t *own = json_at(requirement, "clientCa"), *theirs = json_at(other, "clientCa");
    json_object_update_missing(requirement, (json_t *)other);
    if (own && theirs && !json_equal(own, theirs) && !json_at(requirement, "blocked"))
        json_set_str(requirement, "blocked",
                     "it would need client certificates of two different sets of CAs");
}

/* ---- before the first Ingress ---- */

static int read_client_certificates(struct planning *p, json_t *requirement, struct err *err)
{
    const char *secret;
    const int rc = ingress_nginx_client_ca(p->ingress, &secret, err);
    if (rc || !secret)
        return rc;
    json_auto_t *names = json_pack("[s]", secret);
    return planning_require_client_ca(p, requirement, names, true, err);
}

/* A new requirement: what the annotations of the Ingress at hand ask for its whole hosts. */
static json_t *read_annotations(struct planning *p)
{
    json_t *requirement = json_object();
    const char *unmet = ingress_unmet_host_annotation(p->ingress);
    struct err err;
    if (unmet)
        err_set(&err, ERR_INVALID, "%s may restrict access to the whole host, and needs its own controller",
                unmet);
    if (unmet || read_client_certificates(p, requirement, &err))
        json_object_set_new(requirement, "blocked", planning_text("Ingress %s: %s", p->key, err.message));
    if (json_object_size(requirement))
        json_object_set_new(requirement, "identify", json_true());
    return requirement;
}

/* namespace: "" for all. */
static void add_to_host(struct planning *p, const char *namespace, const char *host,
                        const json_t *requirement)
{
    if (json_object_size(requirement))
        planning_merge_requirement(
            json_object_ensure(json_object_ensure(p->host_requirements, namespace), host), requirement);
}

/* Traefik finds a named TLSOption only by a host, and takes the default where the Ingresses of a host differ.
 */
static bool replaces_default_option(struct planning *p, const char *host)
{
    json_t *named = json_object_ensure(p->named_options, kube_namespace(p->ingress));
    const char *option = kube_annotation(p->ingress, TRAEFIK_TLS_OPTIONS) ?: "";
    if (!json_object_get(named, host))
        json_set_str(named, host, option);
    return *host && !strcmp(json_str_or_empty(named, host), option);
}

void planning_read_host_requirements(struct planning *p)
{
    const char *namespace = kube_namespace(p->ingress);
    const bool by_admin = ingress_is_admin_namespace(p->plan->settings, namespace);
    const json_t *rules = json_at(p->ingress, "spec", "rules");
    json_auto_t *annotated = read_annotations(p), *by_default = json_object();
    const bool names_option = planning_merge_tls_option(p, by_default);
    if (names_option) {
        json_object_clear(by_default);
        planning_merge_default_option(p, by_default);
    }
    if (by_admin && json_object_size(annotated))
        json_object_set_new(annotated, "byAdmin", json_true());
    for (size_t i = 0; i < json_array_size(rules) + !!json_at(p->ingress, "spec", "defaultBackend"); i++) {
        const char *host = json_str_or_empty(json_array_get(rules, i), "host");
        /* A default backend is no reason to restrict the rules without a host of all namespaces. */
        add_to_host(p, by_admin && i < json_array_size(rules) ? "" : namespace, host, annotated);
        if (!names_option || !replaces_default_option(p, host))
            add_to_host(p, namespace, host, by_default);
    }
}

/* ---- the Ingress at hand ---- */

/* A host has one handshake, so it has one set of CAs, which the host's namespace chooses. */
static void check_handshake(const struct planning *p, json_t *requirement, const char *host)
{
    const json_t *wanted = json_at(requirement, "clientCa"),
                 *chosen = json_object_get(p->plan->client_hosts, host);
    const char *rival = planning_rival(p, CLAIM_HOST, host);
    if (!wanted || json_at(requirement, "blocked") || json_equal(wanted, chosen))
        return;
    if (chosen)
        json_set_str(requirement, "blocked",
                     "an older Ingress requires client certificates of other CAs for it");
    else if (rival && !json_at(requirement, "byAdmin"))
        json_object_set_new(requirement, "blocked",
                            planning_text("only the namespace of %s can require client certificates for it",
                                          ingress_subject_title(rival).text));
}

/* Borrowed. */
static const json_t *requirement_for(struct planning *p, const char *host)
{
    json_t *requirement = json_object_get(p->requirements, host);
    if (requirement)
        return requirement;
    requirement = json_object_ensure(p->requirements, host);
    planning_merge_tls_option(p, requirement);
    planning_merge_requirement(requirement, json_at(p->host_requirements, "", host));
    planning_merge_requirement(requirement, json_at(p->host_requirements, kube_namespace(p->ingress), host));
    check_handshake(p, requirement, host);
    return requirement;
}

static json_t *blocked(json_t *why)
{
    return json_pack("{so}", "blocked", why);
}

/* entry: NULL for none. */
static json_t *make_outer(const json_t *requirement, const json_t *entry, const char *name, bool redirects)
{
    json_auto_t *filters = json_array(), *connection = json_copy((json_t *)requirement);
    buf_auto struct buf text = BUF_INIT;
    char digest[FINGERPRINT_MAX];
    if (json_at(requirement, "blocked"))
        return blocked(json_incref(json_at(requirement, "blocked")));
    if (json_at(entry, "blocked"))
        return blocked(planning_text("the entry point %s in HelmChartConfig " TRAEFIK_CONFIG_KEY ": %s", name,
                                     json_str(entry, "blocked")));
    if (redirects)
        ingress_filter_add(filters, FILTER_SCHEME, json_pack("{ss si}", "scheme", "https", "code", 308),
                           NULL);
    json_object_del(connection, "byAdmin");
    if (json_object_size(connection))
        ingress_filter_add(filters, FILTER_TLS, json_incref(connection), NULL);
    json_dump_buf(&text, filters);
    buf_puts(&text, json_str_or_empty(entry, "digest"));
    fingerprint(digest, text.data, text.len);
    json_array_extend(filters, json_at(entry, "filters"));
    return json_pack("{sO ss sI}", "filters", filters, "digest", json_array_size(filters) ? digest : "",
                     "cost", (json_int_t)planning_filters_cost(filters));
}

/* A request at a port that only redirects can still reach the pods through a trusted proxy, so it is treated
 * like one for port 443. A solver of cert-manager has to stay reachable, as it does with ingress-nginx. */
const json_t *planning_outer_filters(struct planning *p, const char *host, const char *path, bool secure)
{
    const json_t *requirement = requirement_for(p, host);
    const bool traefik = planning_is_for_traefik(p),
               to_https = traefik && json_bool_at(p->traefik, "web", "redirects"),
               only_https = to_https || (!p->asks.http && p->asks.redirects);
    const bool identify = json_at(requirement, "identify") &&
                          (secure || strncmp(path, CHALLENGE_PATH, strlen(CHALLENGE_PATH)) != 0);
    const char *name = traefik_entry_points[secure || only_https];
    const json_t *entry = traefik ? json_at(p->traefik, name) : NULL;
    const bool redirects = only_https || identify;
    buf_auto struct buf key = BUF_INIT;
    requirement = secure || redirects ? requirement : NULL;
    if (!json_object_size(requirement) && !to_https && !json_at(entry, "filters") &&
        !json_at(entry, "blocked"))
        return NULL;
    buf_printf(&key, "%s %d ", entry ? name : "", redirects);
    if (requirement)
        json_dump_buf(&key, requirement);
    if (!json_object_get(p->outer_filters, key.data))
        json_object_set_new(p->outer_filters, key.data, make_outer(requirement, entry, name, redirects));
    return json_object_get(p->outer_filters, key.data);
}

const char *planning_client_ca_for(struct planning *p, const char *host)
{
    const json_t *requirement = requirement_for(p, host);
    return p->closed || json_at(requirement, "blocked") ? NULL : json_str(requirement, "clientCa");
}
