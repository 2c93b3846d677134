/*
 * See annotations.h. Controllers have hundreds of annotations and keep adding more. So one is classified by
 * the words in its name: an unknown one that sounds like access control counts as access control.
 */
#include "ingress/annotations.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json_texts.h"
#include "ingress/filter/middleware.h"
#include "ingress/filter/nginx.h"
#include "ingress/filter/snippet.h"
#include "ingress/plan.h"

#include <fnmatch.h>
#include <strings.h>

#define MIDDLEWARES TRAEFIK_ANNOTATION "router.middlewares"
#define RESOLVER TRAEFIK_ANNOTATION "router.tls.certresolver"
#define SEPARATORS ", \t\r\n"

enum meaning {
    UNRELATED, /* not for an ingress controller */
    IGNORED,
    ACCESS_CONTROL, /* a login or client certificates, unless its value switches that off */
    REFERENCE,      /* to a plugin or a policy, which may be access control */
    SNIPPET,        /* of the controller's configuration language */
    ALLOW_LIST,
    DENY_LIST,
    REDIRECT,
    ALLOW_HTTP,
    TLS_ONLY,
    SCHEMES,
    ENTRY_POINTS,
    PROTOCOL,
};

/* All patterns here are the shell's, in any case, with spaces between them. */
static const char controllers[] =
    "*ingress*/* kubernetes.io/ingress.* traefik.* *nginx.org/* *nginx.com/* *.f5.com/* haproxy.* "
    "*konghq.com* projectcontour.io/* contour.heptio.com/* *apisix.apache.org/* zalando.org/* higress.io/* "
    "networking.gke.io/* getambassador.io/* *ngrok.com/* bunkerweb.io/* katena.io/ssl-redirect";

/* By the part behind the slash. The first that matches counts. */
static const struct {
    const char *names;
    enum meaning meaning;
} meanings[] = {
    {"ingress.class router.tls.certresolver", UNRELATED},
    {"auth-tls-error-page auth-tls-verify-depth auth-tls-pass-certificate-to-upstream", IGNORED},
    {"*limit-whitelist *limit-allowlist *ignored-cidrs *unauthenticated* auth-realm author *frame*deny "
     "auth-cache-* auth-keepalive* auth-always-set-cookie auth-request-redirect",
     IGNORED},
    {"*whitelist-source-range *allowlist-source-range *whitelist.sourcerange whitelist allow-list "
     "inbound-cidrs",
     ALLOW_LIST},
    {"*denylist-source-range *blocklist-source-range *blacklist-source-range blacklist deny-list", DENY_LIST},
    {"*middlewares *tls.options router.pathmatcher *plugins* plugin-config* policies policy policy-* "
     "*traffic-policy modules skipper-filter skipper-predicate skipper-routes allowed_* *security-groups "
     "*prefix-lists conditions.* *ssl-profile",
     REFERENCE},
    {"*snippet* config-backend config-frontend", SNIPPET},
    {"*auth* *jwt* *oidc* *login* *api-key* *apikey* *mtls* *client-ca* *client-crl* *client-cert* "
     "*verify-client* *tls-client* *white*list* *allow*list* *black*list* *block*list* *deny* *source-range* "
     "*cidr*",
     ACCESS_CONTROL},
    {"*ssl-redirect ssl-temporary-redirect redirect-to-https force-https http-to-https *redirect?entry*point",
     REDIRECT},
    {"ingress.allow-http", ALLOW_HTTP},
    {"router.tls", TLS_ONLY},
    {"protocols frontend-entry-points traefik.frontend.entrypoints listen-ports", SCHEMES},
    {"router.entrypoints", ENTRY_POINTS},
    {"backend-protocol", PROTOCOL},
};

/* Of those that may restrict access, these hold for a whole host. */
static const char for_hosts[] =
    "*auth-tls* *server-snippet* *frontend*snippet* config-frontend *mtls* *client-ca* *client-crl* "
    "*client-cert* *verify-client* *tls-client* *mutual-auth* *ssl-profile";

static bool matches(const char *text, const char *patterns)
{
    mem_auto char *copy = mem_strdup(patterns);
    char *rest = NULL;
    for (const char *one = strtok_r(copy, " ", &rest); one; one = strtok_r(NULL, " ", &rest))
        if (!fnmatch(one, text, FNM_CASEFOLD))
            return true;
    return false;
}

static enum meaning meaning_of(const char *name, const char *value)
{
    const char *slash = strchr(name, '/');
    if (!*value || !matches(name, controllers))
        return UNRELATED;
    for (size_t i = 0; i < sizeof(meanings) / sizeof(*meanings); i++)
        if (matches(slash ? slash + 1 : name, meanings[i].names))
            return meanings[i].meaning;
    return IGNORED;
}

/* ---- values ---- */

static bool is_off(const char *value)
{
    return matches(value, "false f 0 off no none disabled");
}

/* NULL: it is none that is spoken here. */
static const char *protocol_named(const char *name)
{
    return matches(name, "h2c kubernetes.io/h2c grpc http2")       ? "h2c"
           : matches(name, "https kubernetes.io/wss wss grpcs h2") ? "https"
           : matches(name, "http kubernetes.io/ws ws")             ? "http"
                                                                   : NULL;
}

/* ---- one annotation ---- */

static void set_unmet(struct ingress_annotations *a, const char *name, const char *reason)
{
    a->unmet = a->unmet ?: json_object();
    json_set_str(a->unmet, name, reason);
}

static void read_clients(struct ingress_annotations *a, const char *name, const char *value, const char *list)
{
    json_auto_t *words = ingress_words(value), *networks = ingress_networks(words);
    const json_t *before = json_at(a->clients, list);
    if (!strcmp(list, "allow") && json_has_text(networks, "0.0.0.0/0") && json_has_text(networks, "::/0"))
        return;
    if (!networks) {
        set_unmet(a, name, "is not a list of at most 1000 addresses and networks: correct it");
    } else if (before && !json_equal(before, networks)) {
        set_unmet(a, name, "differs from another annotation's client list: keep one of them");
    } else {
        a->clients = a->clients ?: json_object();
        json_object_set(a->clients, list, networks);
    }
}

/* Whether one of the words of a value matches. */
static bool mentions(const char *value, const char *patterns)
{
    static const char between[] = SEPARATORS "[]{}\":";
    mem_auto char *list = mem_strdup(value);
    char *rest = NULL;
    for (const char *word = strtok_r(list, between, &rest); word; word = strtok_r(NULL, between, &rest))
        if (matches(word, patterns))
            return true;
    return false;
}

/* False: it has no effect. */
static bool read_one(struct ingress_annotations *a, const char *name, const char *value, bool *by_default)
{
    const enum meaning meaning = meaning_of(name, value);
    switch (meaning) {
    case ACCESS_CONTROL:
    case REFERENCE:
    case SNIPPET:
        if ((meaning == ACCESS_CONTROL && is_off(value)) ||
            (meaning == SNIPPET && ingress_snippet_is_harmless(value)))
            return meaning == ACCESS_CONTROL;
        set_unmet(a, name, "may restrict access, and needs its own controller: install that, or remove it");
        return true;
    case ALLOW_LIST:
    case DENY_LIST:
        read_clients(a, name, value, meaning == ALLOW_LIST ? "allow" : "deny");
        return true;
    case REDIRECT:
        a->redirects |= !is_off(value) && strcasecmp(value, "http") != 0;
        *by_default = false;
        return true;
    case ALLOW_HTTP:
        a->http &= !is_off(value);
        return true;
    case TLS_ONLY:
        a->http &= is_off(value);
        return true;
    case SCHEMES:
        a->redirects |= !mentions(value, "http grpc ws web");
        return true;
    case ENTRY_POINTS:
        a->http &= mentions(value, "web");
        a->https &= mentions(value, "websecure");
        return true;
    case PROTOCOL:
        a->protocol = protocol_named(value);
        return a->protocol;
    default:
        return meaning == UNRELATED;
    }
}

/* ---- objects ---- */

/* The redirect and the lists of clients come before all others. */
static void prepend_filters(struct ingress_annotations *a)
{
    json_auto_t *later = a->filters;
    a->filters = json_array();
    if (a->redirects)
        ingress_filter_add(a->filters, FILTER_SCHEME, json_pack("{ss si}", "scheme", "https", "code", 308),
                           NULL);
    ingress_filter_add(a->filters, FILTER_ALLOW, json_pack("{sO}", "networks", json_at(a->clients, "allow")),
                       NULL);
    ingress_filter_add(a->filters, FILTER_DENY, json_pack("{sO}", "networks", json_at(a->clients, "deny")),
                       NULL);
    json_array_extend(a->filters, later);
}

static bool is_priority(const char *text)
{
    text += *text == '-';
    return !text[strspn(text, "0123456789")];
}

/* A copy without those that the planner resolves, because they refer to other objects. */
static json_t *other_annotations(const json_t *ingress)
{
    json_t *rest = json_copy(json_at(ingress, "metadata", "annotations"));
    const char *options = kube_annotation(ingress, TRAEFIK_TLS_OPTIONS) ?: "";
    json_object_del(rest, MIDDLEWARES);
    json_object_del(rest, NGINX_CLIENT_CA);
    json_object_del(rest, NGINX_VERIFY_CLIENT);
    if (is_priority(kube_annotation(ingress, TRAEFIK_PRIORITY) ?: "") &&
        !strstr(ingress_class_of(ingress) ?: "", "nginx"))
        json_object_del(rest, TRAEFIK_PRIORITY);
    if (matches(options, "default *" TRAEFIK_PROVIDER))
        json_object_del(rest, TRAEFIK_TLS_OPTIONS);
    return rest;
}

void ingress_annotations_read(struct ingress_annotations *out, const json_t *ingress, bool redirects)
{
    json_auto_t *rest = other_annotations(ingress);
    const char *name;
    const json_t *value;
    *out = (struct ingress_annotations){.http = true,
                                        .https = true,
                                        .middlewares = kube_annotation(ingress, MIDDLEWARES),
                                        .filters = json_array(),
                                        .ignored = json_array(),
                                        .unmet = json_object()};
    ingress_nginx_read(out->filters, out->unmet, rest, ingress);
    json_object_foreach(rest, name, value)
    {
        if (!read_one(out, name, json_or_empty_(value), &redirects))
            json_array_append_new(out->ignored, json_string(name));
    }
    out->redirects |= redirects && out->https;
    prepend_filters(out);
    if (!out->http && !out->https)
        set_unmet(out, TRAEFIK_ANNOTATION "router.entrypoints",
                  "does not name an existing entry point: use web without TLS, or websecure with TLS");
}

void ingress_annotations_free(struct ingress_annotations *annotations)
{
    json_decref(annotations->filters);
    json_decref(annotations->clients);
    json_decref(annotations->ignored);
    json_decref(annotations->unmet);
}

const char *ingress_class_of(const json_t *ingress)
{
    const char *name = kube_annotation(ingress, "kubernetes.io/ingress.class");
    return name && *name ? name : json_str(ingress, "spec", "ingressClassName");
}

/* Traefik does not know the annotation. */
bool ingress_is_canary(const json_t *ingress)
{
    const char *name;
    const json_t *value;
    json_object_foreach(json_at(ingress, "metadata", "annotations"), name, value)
    {
        if (matches(name, "*ingress*/canary") && matches(json_or_empty_(value), "true t 1"))
            return strcmp(ingress_class_of(ingress) ?: "", "traefik") != 0;
    }
    return false;
}

/* With NGINX Inc's controller, the other Ingresses of a host inherit from its master. */
const char *ingress_unmet_host_annotation(const json_t *ingress)
{
    const bool is_master =
        matches(kube_annotation(ingress, "nginx.org/mergeable-ingress-type") ?: "", "master");
    const char *name;
    const json_t *value;
    json_object_foreach(json_at(ingress, "metadata", "annotations"), name, value)
    {
        struct ingress_annotations one = {.unmet = NULL};
        if (!strcmp(name, NGINX_CLIENT_CA) || !strcmp(name, NGINX_VERIFY_CLIENT) ||
            (!is_master && !matches(strrchr(name, '/') ? strrchr(name, '/') + 1 : name, for_hosts)))
            continue;
        read_one(&one, name, json_or_empty_(value), &one.redirects);
        const bool unmet = one.unmet || one.clients;
        ingress_annotations_free(&one);
        if (unmet)
            return name;
    }
    return NULL;
}

const char *ingress_service_restriction(const json_t *service)
{
    const char *name;
    const json_t *value;
    json_object_foreach(json_at(service, "metadata", "annotations"), name, value)
    {
        struct ingress_annotations one = {.unmet = NULL};
        read_one(&one, name, json_or_empty_(value), &one.redirects);
        bool restricts = one.unmet || one.clients;
        ingress_annotations_free(&one);
        if (restricts)
            return name;
    }
    return NULL;
}

bool ingress_asks_for_acme(const json_t *ingress)
{
    const char *own = kube_annotation(ingress, INGRESS_ACME_ANNOTATION);
    if (kube_annotation(ingress, "cert-manager.io/issuer") ||
        kube_annotation(ingress, "cert-manager.io/cluster-issuer"))
        return false;
    return own ? !strcasecmp(own, "true") : *(kube_annotation(ingress, RESOLVER) ?: "");
}

const char *ingress_service_protocol(const json_t *service, const json_t *port)
{
    const char *named = kube_annotation(service, TRAEFIK_ANNOTATION "service.serversscheme");
    named = named && *named ? named : json_str(port, "appProtocol");
    if (named)
        return protocol_named(named) ?: "http";
    bool secure = json_int_or(0, port, "port") == INGRESS_HTTPS_PORT ||
                  !strncmp(json_str_or_empty(port, "name"), "https", 5);
    return secure ? "https" : "http";
}
