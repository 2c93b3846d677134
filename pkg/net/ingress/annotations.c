/*
 * See annotations.h. Controllers have hundreds of annotations and keep adding more. So one is classified by
 * the words in its name: an unknown one that sounds like access control counts as access control.
 */
#include "ingress/annotations.h"

#include "base/ip.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "ingress/plan.h"

#include <fnmatch.h>
#include <strings.h>

#define TRAEFIK "traefik.ingress.kubernetes.io/"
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
    {"ingress.class", UNRELATED},
    {"*limit-whitelist *limit-allowlist *ignored-cidrs *unauthenticated* auth-realm author *frame*deny",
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

/* Behind the semicolon or the line feed that ends it. */
static const char *skip_statement(const char *at)
{
    char quote = 0;
    for (; *at && *at != '\n' && (quote || *at != ';'); at++) {
        if (*at == '\\' && at[1] && at[1] != '\n')
            at++;
        else if (*at == quote)
            quote = 0;
        else if (!quote && (*at == '"' || *at == '\''))
            quote = *at;
    }
    return *at ? at + 1 : at;
}

/* Most snippets only set headers, sizes and timeouts. Any other statement might turn clients away. */
static bool is_harmless(const char *snippet)
{
    static const char harmless[] =
        "add_header more_set_headers more_clear_headers proxy_*_header proxy_buffer* "
        "proxy_*_timeout proxy_http_version proxy_request_buffering client_*_size "
        "client_*_timeout keepalive_timeout expires gzip* charset timeout";
    for (const char *at = snippet; *(at += strspn(at, " \t\r\n"));) {
        mem_auto char *word = mem_strndup(at, strcspn(at, " \t\r\n;"));
        if (*at != '#' && !matches(word, harmless))
            return false;
        at = *at == '#' ? strchrnul(at, '\n') : skip_statement(at);
    }
    return true;
}

/* The caller's. NULL: it is not a list of addresses and networks, or too long. */
static json_t *parse_networks(const char *value)
{
    json_auto_t *networks = json_array();
    mem_auto char *list = mem_strdup(value);
    char *rest = NULL, text[IP_TEXT_MAX];
    struct ip network;
    for (const char *one = strtok_r(list, SEPARATORS, &rest); one; one = strtok_r(NULL, SEPARATORS, &rest)) {
        if (json_array_size(networks) == INGRESS_NETWORKS_MAX ||
            (!ip_parse_network(&network, one) && !ip_parse(&network, one)))
            return NULL;
        json_array_append_new(networks, json_string(ip_print_network(text, &network)));
    }
    return json_array_size(networks) ? json_incref(networks) : NULL;
}

static bool has_network(const json_t *networks, const char *wanted)
{
    size_t i;
    const json_t *one;
    json_array_foreach(networks, i, one) if (!strcmp(json_or_empty_(one), wanted)) return true;
    return false;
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
    json_auto_t *networks = parse_networks(value);
    const json_t *before = json_at(a->clients, list);
    if (!strcmp(list, "allow") && has_network(networks, "0.0.0.0/0") && has_network(networks, "::/0"))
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
static bool read_one(struct ingress_annotations *a, const char *name, const char *value)
{
    const enum meaning meaning = meaning_of(name, value);
    switch (meaning) {
    case ACCESS_CONTROL:
    case REFERENCE:
    case SNIPPET:
        if ((meaning == ACCESS_CONTROL && is_off(value)) || (meaning == SNIPPET && is_harmless(value)))
            return meaning == ACCESS_CONTROL;
        set_unmet(a, name, "may restrict access, and needs its own controller: install that, or remove it");
        return true;
    case ALLOW_LIST:
    case DENY_LIST:
        read_clients(a, name, value, meaning == ALLOW_LIST ? "allow" : "deny");
        return true;
    case REDIRECT:
        a->redirects |= !is_off(value) && strcasecmp(value, "http") != 0;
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

void ingress_annotations_read(struct ingress_annotations *out, const json_t *ingress)
{
    const char *name;
    const json_t *value;
    *out = (struct ingress_annotations){.http = true, .https = true, .ignored = json_array()};
    json_object_foreach(json_at(ingress, "metadata", "annotations"), name, value)
    {
        if (!read_one(out, name, json_or_empty_(value)))
            json_array_append_new(out->ignored, json_string(name));
    }
    if (!out->http && !out->https)
        set_unmet(out, TRAEFIK "router.entrypoints",
                  "does not name an existing entry point: use web without TLS, or websecure with TLS");
}

void ingress_annotations_free(struct ingress_annotations *annotations)
{
    json_decref(annotations->clients);
    json_decref(annotations->ignored);
    json_decref(annotations->unmet);
}

const char *ingress_service_restriction(const json_t *service)
{
    const char *name;
    const json_t *value;
    json_object_foreach(json_at(service, "metadata", "annotations"), name, value)
    {
        struct ingress_annotations one = {.unmet = NULL};
        read_one(&one, name, json_or_empty_(value));
        bool restricts = one.unmet || one.clients;
        ingress_annotations_free(&one);
        if (restricts)
            return name;
    }
    return NULL;
}

const char *ingress_service_protocol(const json_t *service, const json_t *port)
{
    const char *named = kube_annotation(service, TRAEFIK "service.serversscheme");
    named = named && *named ? named : json_str(port, "appProtocol");
    if (named)
        return protocol_named(named) ?: "http";
    bool secure = json_int_or(0, port, "port") == INGRESS_HTTPS_PORT ||
                  !strncmp(json_str_or_empty(port, "name"), "https", 5);
    return secure ? "https" : "http";
}
