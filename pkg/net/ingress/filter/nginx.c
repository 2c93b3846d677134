/* See nginx.h. Each feature is a function, which takes its annotations; they run in the order of a request.
 */
#include "ingress/filter/nginx.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "ingress/filter/regex.h"
#include "ingress/filter/snippet.h"
#include "ingress/filter/template.h"
#include "ingress/path.h"

#include <ctype.h>
#include <strings.h>
#include <sys/param.h>

#define SECOND_US INT64_C(1000000)
#define READ_TIMEOUT_S 60     /* the default of ingress-nginx */
#define TIMEOUT_MAX_S 2000000 /* haproxy takes a little more */
#define HSTS_MAX_AGE_S 31536000

struct reading {
    json_t *filters;
    json_t *rest; /* the annotations that were not taken; may be NULL */
    const json_t *ingress;
    struct err *err;
};

/* NULL: it is absent or empty. */
static const char *peek(const struct reading *r, const char *name)
{
    mem_auto char *full = mem_printf(NGINX_ANNOTATION "%s", name);
    const char *value = kube_annotation(r->ingress, full);
    return value && *value ? value : NULL;
}

static const char *take(const struct reading *r, const char *name)
{
    mem_auto char *full = mem_printf(NGINX_ANNOTATION "%s", name);
    json_object_del(r->rest, full);
    return peek(r, name);
}

/* Leaves an annotation to be judged like those of other controllers. */
static int put_back(const struct reading *r, const char *name)
{
    mem_auto char *full = mem_printf(NGINX_ANNOTATION "%s", name);
    json_object_set(r->rest, full, json_at(r->ingress, "metadata", "annotations", full));
    return 0;
}

/* Traefik ignores these annotations, so its Ingresses often have some that were copied from an example. */
static bool is_for_traefik(const json_t *ingress)
{
    const char *class = kube_annotation(ingress, "kubernetes.io/ingress.class");
    return !strcmp(class && *class ? class : json_str_or_empty(ingress, "spec", "ingressClassName"),
                   "traefik");
}

static bool is_true(const char *value)
{
    return value && (!strcasecmp(value, "true") || !strcmp(value, "1"));
}

/* -1: it is not a number from 0 to a billion. */
static json_int_t take_number(const struct reading *r, const char *name, json_int_t fallback)
{
    const char *text = take(r, name);
    if (!text)
        return fallback;
    return strlen(text) > 9 || text[strspn(text, "0123456789")] ? -1 : strtol(text, NULL, 10);
}

static int add(const struct reading *r, enum ingress_filter_type type, json_t *members)
{
    return ingress_filter_add(r->filters, type, members, r->err);
}

/* ---- redirects ---- */

static int add_redirect(const struct reading *r, const char *location, json_int_t code, bool root_only)
{
    return add(r, FILTER_REDIRECT,
               json_pack("{so sI sb}", "location", ingress_template_nginx(location, r->err), "code", code,
                         "rootOnly", root_only));
}

static int read_app_root(const struct reading *r, const char *value)
{
    if (*value != '/')
        return err_set(r->err, ERR_INVALID, "it must begin with /");
    return strcmp(value, "/") ? add_redirect(r, value, 302, true) : 0;
}

static int read_permanent_redirect(const struct reading *r, const char *value)
{
    return add_redirect(r, value, take_number(r, "permanent-redirect-code", 301), false);
}

static int read_temporal_redirect(const struct reading *r, const char *value)
{
    return add_redirect(r, value, take_number(r, "temporal-redirect-code", 302), false);
}

/* ---- limits ---- */

static int add_limit(const struct reading *r, enum ingress_filter_type type, json_t *limits)
{
    json_auto_t *members = limits;
    const char *old = take(r, "limit-whitelist"), *exempt = take(r, "limit-allowlist") ?: old;
    json_auto_t *words = ingress_words(exempt);
    json_set_int(members, "status", 503);
    if (exempt && json_object_set_new(members, "networks", ingress_networks(words)))
        return err_set(r->err, ERR_INVALID, "limit-whitelist is not a list of addresses and networks");
    return add(r, type, json_incref(members));
}

static int add_rate(const struct reading *r, const char *name, int64_t period_us)
{
    const json_int_t rate = take_number(r, name, 0), multiplier = take_number(r, "limit-burst-multiplier", 5);
    if (rate < 0 || multiplier < 0)
        return err_set(r->err, ERR_INVALID, "it or limit-burst-multiplier is not a number");
    return rate ? add_limit(r, FILTER_RATE_LIMIT,
                            json_pack("{sI sI}", "intervalMicros", (json_int_t)(period_us / rate ?: 1),
                                      "burst", (rate * multiplier) + 1))
                : 0;
}

static int read_rate_per_second(const struct reading *r, const char *value)
{
    (void)value;
    return add_rate(r, "limit-rps", SECOND_US);
}

static int read_rate_per_minute(const struct reading *r, const char *value)
{
    (void)value;
    return add_rate(r, "limit-rpm", 60 * SECOND_US);
}

static int read_connections(const struct reading *r, const char *value)
{
    (void)value;
    const json_int_t limit = take_number(r, "limit-connections", 0);
    return limit ? add_limit(r, FILTER_IN_FLIGHT, json_pack("{sI}", "limit", limit)) : 0;
}

static int read_body_size(const struct reading *r, const char *value)
{
    static const char units[] = "bkmg";
    const size_t digits = strspn(value, "0123456789");
    const char *unit = strchr(units, value[digits] ? tolower((unsigned char)value[digits]) : 'b');
    if (!digits || digits > 15 || !unit || strlen(value) > digits + 1)
        return put_back(r, "proxy-body-size");
    const json_int_t number = strtoll(value, NULL, 10), factor = 1 << (10 * (unit - units));
    if (!number || number > (INT64_C(1) << 52) / factor)
        return 0;
    return add(r, FILTER_BODY_LIMIT, json_pack("{sI}", "bytes", number * factor));
}

/* 0: it is absent, or is left to be reported. */
static json_int_t take_seconds(const struct reading *r, const char *name)
{
    const json_int_t seconds = take_number(r, name, 0);
    return seconds > 0 ? MIN(seconds, TIMEOUT_MAX_S) : put_back(r, name);
}

/* haproxy has one timeout for both directions, so the longer counts. */
static int read_timeouts(const struct reading *r, const char *value)
{
    const json_int_t read = take_seconds(r, "proxy-read-timeout"),
                     send = take_seconds(r, "proxy-send-timeout");
    (void)value;
    if ((!read && !send) || ingress_filters_count(r->filters, FILTER_TIMEOUT))
        return 0;
    return add(r, FILTER_TIMEOUT, json_pack("{sI}", "millis", 1000 * MAX(read ?: READ_TIMEOUT_S, send)));
}

/* ---- TLS ---- */

static int read_hsts(const struct reading *r, const char *value)
{
    const json_int_t seconds = take_number(r, "hsts-max-age", HSTS_MAX_AGE_S);
    const bool subdomains = is_true(take(r, "hsts-include-subdomains")),
               preload = is_true(take(r, "hsts-preload"));
    if (seconds < 0)
        return put_back(r, "hsts-max-age") ?: put_back(r, "hsts");
    if (!is_true(value))
        return 0;
    mem_auto char *header = mem_printf("max-age=%lld%s%s", (long long)seconds,
                                       subdomains ? "; includeSubDomains" : "", preload ? "; preload" : "");
    return add(
        r, FILTER_RESPONSE_HEADER,
        json_pack("{ss s[s] sb}", "name", "Strict-Transport-Security", "value", header, "httpsOnly", true));
}

/* haproxy always chooses by its own order. */
static int read_cipher_order(const struct reading *r, const char *value)
{
    return is_true(value) ? 0 : put_back(r, "ssl-prefer-server-ciphers");
}

bool ingress_nginx_passes_through(const json_t *ingress)
{
    return is_true(kube_annotation(ingress, NGINX_ANNOTATION "ssl-passthrough")) && !is_for_traefik(ingress);
}

/* ---- authentication ---- */

static int read_basic_auth(const struct reading *r, const char *value)
{
    const char *secret = take(r, "auth-secret"), *namespace = kube_namespace(r->ingress);
    const char *slash = secret ? strchr(secret, '/') : NULL;
    take(r, "auth-secret-type"); /* the content shows it */
    if (strcmp(value, "basic") != 0)
        return err_set(r->err, ERR_INVALID, "only basic is supported");
    mem_auto char *key = mem_printf("%s/%s", namespace, slash ? slash + 1 : secret ?: "");
    if (!secret || (slash && strcmp(key, secret) != 0))
        return err_set(r->err, ERR_INVALID, "auth-secret must name a Secret in the namespace of the Ingress");
    return add(r, FILTER_BASIC_AUTH,
               json_pack("{ss ss sb}", "secret", key, "realm", take(r, "auth-realm") ?: "Restricted",
                         "removeHeader", true));
}

/* With the address to return to, unless the URL has such a parameter. */
static json_t *sign_in_template(const struct reading *r, const char *url)
{
    const char *parameter = take(r, "auth-signin-redirect-param") ?: "rd", *query = strchr(url, '?');
    mem_auto char *first = mem_printf("?%s=", parameter), *later = mem_printf("&%s=", parameter);
    if (query && (strstr(query, first) || strstr(query, later)))
        return ingress_template_nginx(url, r->err);
    mem_auto char *whole =
        mem_printf("%s%s$scheme://$http_host$escaped_request_uri", url, query ? later : first);
    return ingress_template_nginx(whole, r->err);
}

static int read_forward_auth(const struct reading *r, const char *value)
{
    const char *sign_in = take(r, "auth-signin"), *method = take(r, "auth-method") ?: "GET";
    json_auto_t *copied = ingress_words(take(r, "auth-response-headers"));
    json_auto_t *members = ingress_template_url(value, true, r->err);
    if (ingress_snippet_sets_other_headers(peek(r, "auth-snippet") ?: ""))
        return err_set(r->err, ERR_INVALID, "auth-snippet sets headers, which is not supported");
    if (!members || (sign_in && json_object_set_new(members, "signIn", sign_in_template(r, sign_in))))
        return ERR_INVALID;
    json_object_update_new(members, json_pack("{ss ss sO s[s]}", "relay", sign_in ? "403" : "401,403",
                                              "method", method, "copyHeaders", copied, "cookies", "*"));
    return add(r, FILTER_FORWARD_AUTH, json_incref(members));
}

/* ---- headers ---- */

static int read_cors(const struct reading *r, const char *value)
{
    if (!is_true(value))
        return 0;
    const char *credentials = take(r, "cors-allow-credentials");
    const json_int_t max_age = take_number(r, "cors-max-age", 1728000);
    return add(r, FILTER_CORS,
               json_pack("{so si sb ss ss ss* so*}", "origins",
                         ingress_words(take(r, "cors-allow-origin") ?: "*"), "status", 204, "credentials",
                         !credentials || is_true(credentials), "methods",
                         take(r, "cors-allow-methods") ?: "GET, PUT, POST, DELETE, PATCH, OPTIONS", "headers",
                         take(r, "cors-allow-headers")
                             ?: "DNT,Keep-Alive,User-Agent,X-Requested-With,If-Modified-Since,Cache-Control,"
                                "Content-Type,Range,Authorization",
                         "expose", take(r, "cors-expose-headers"), "maxAge",
                         max_age ? json_integer(max_age) : NULL));
}

static int add_request_header(const struct reading *r, const char *name, const char *value)
{
    return add(r, FILTER_REQUEST_HEADER,
               json_pack("{ss so}", "name", name, "value", ingress_template_nginx(value, r->err)));
}

static int read_upstream_host(const struct reading *r, const char *value)
{
    return add_request_header(r, "Host", value);
}

static int read_forwarded_prefix(const struct reading *r, const char *value)
{
    return add_request_header(r, "X-Forwarded-Prefix", value);
}

static int read_snippet(const struct reading *r, const char *value)
{
    return ingress_snippet_read(r->filters, value) ? 0 : put_back(r, "configuration-snippet");
}

/* ---- by path ---- */

static const char *const cookie_attributes[][2] = {{"session-cookie-samesite", "SameSite"},
                                                   {"session-cookie-max-age", "Max-Age"},
                                                   {"session-cookie-expires", "Max-Age"},
                                                   {"session-cookie-domain", "Domain"}};

/* The cookie is for the rule's path, so that the sessions of two Services on one host do not mix. */
static int add_sticky(const struct reading *r, const char *path)
{
    const char *own_path = take(r, "session-cookie-path"), *name = take(r, "session-cookie-name");
    const bool plain =
        !ingress_nginx_has_patterns(r->ingress) &&
        !path[strspn(path, "/-._~abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789")];
    json_t *attributes = json_pack("[so]", "HttpOnly",
                                   json_sprintf("Path=%s", own_path
                                                               ?: plain ? path
                                                                        : "/"));
    take(r, "affinity-mode"); /* a session always stays with its pod */
    for (size_t i = 0; i < sizeof(cookie_attributes) / sizeof(*cookie_attributes); i++) {
        const char *value = take(r, cookie_attributes[i][0]);
        if (value)
            json_array_append_new(attributes, json_sprintf("%s=%s", cookie_attributes[i][1], value));
    }
    if (is_true(take(r, "session-cookie-secure")))
        json_array_append_new(attributes, json_string("Secure"));
    return add(r, FILTER_STICKY,
               json_pack("{ss so}", "cookie", name ?: "INGRESSCOOKIE", "attributes", attributes));
}

static int add_rewrite(const struct reading *r, const char *path, const char *target)
{
    const bool redirects =
        !strncmp(target, "http://", strlen("http://")) || !strncmp(target, "https://", strlen("https://"));
    buf_auto struct buf unused = BUF_INIT;
    /* Such a pattern is not routed either. Refusing it would also block the paths that begin like it. */
    if (path[ingress_path_literal(path)] && ingress_regex_translate(&unused, path))
        return add(r, FILTER_REWRITE,
                   json_pack("{ss s[] sb}", "pattern", "^(*FAIL)", "replacement", "required", true));
    json_t *members = ingress_substitution("(?i)^", path, ".*", target, redirects ? "" : "#", r->err);
    json_object_update_new(members, redirects ? json_pack("{si sb}", "code", 302, "ofPath", true)
                                              : json_pack("{sb}", "required", true));
    return add(r, redirects ? FILTER_REDIRECT_PATTERN : FILTER_REWRITE, members);
}

int ingress_nginx_read_path(json_t *filters, const json_t *ingress, const char *path, struct err *err)
{
    const struct reading r = {filters, NULL, ingress, err};
    const char *target = peek(&r, "rewrite-target"), *affinity = peek(&r, "affinity");
    if (is_for_traefik(ingress))
        return 0;
    path = *path ? path : "/";
    if (affinity && !strcmp(affinity, "cookie") && add_sticky(&r, path))
        return err_wrap(err, NGINX_ANNOTATION "affinity");
    if (target && strcmp(target, path) != 0 && add_rewrite(&r, path, target))
        return err_wrap(err, NGINX_ANNOTATION "rewrite-target");
    return 0;
}

int ingress_nginx_client_ca(const json_t *ingress, const char **name, struct err *err)
{
    const char *secret = kube_annotation(ingress, NGINX_CLIENT_CA) ?: "", *slash = strchr(secret, '/'),
               *mode = kube_annotation(ingress, NGINX_VERIFY_CLIENT) ?: "";
    *name = NULL;
    if (!strcasecmp(mode, "off") || (!*secret && !*mode))
        return 0;
    if (*mode && strcasecmp(mode, "on") != 0)
        return err_set(err, ERR_INVALID, NGINX_VERIFY_CLIENT " supports only on and off");
    mem_auto char *key = mem_printf("%s/%s", kube_namespace(ingress), slash ? slash + 1 : secret);
    if (!*secret || (slash && strcmp(key, secret) != 0))
        return err_set(err, ERR_INVALID,
                       NGINX_CLIENT_CA " must name a Secret in the namespace of the Ingress");
    *name = slash ? slash + 1 : secret;
    return 0;
}

/* Only checks the annotations, and takes them. */
static int read_affinity(const struct reading *r, const char *value)
{
    json_auto_t *trial = json_array();
    if (!strcmp(value, "cookie"))
        return add_sticky(&(struct reading){trial, r->rest, r->ingress, r->err}, "/");
    return put_back(r, "affinity");
}

bool ingress_nginx_has_patterns(const json_t *ingress)
{
    const struct reading r = {.ingress = ingress};
    return (is_true(peek(&r, "use-regex")) || peek(&r, "rewrite-target")) && !is_for_traefik(ingress);
}

void ingress_nginx_read(json_t *filters, json_t *unmet, json_t *annotations, const json_t *ingress)
{
    static const struct {
        const char *name;
        int (*read)(const struct reading *r, const char *value); /* NULL: it is read for each path */
        bool may_restrict;
    } features[] = {{"app-root", read_app_root, false},
                    {"temporal-redirect", read_temporal_redirect, false},
                    {"permanent-redirect", read_permanent_redirect, false},
                    {"enable-cors", read_cors, false},
                    {"limit-rps", read_rate_per_second, true},
                    {"limit-rpm", read_rate_per_minute, true},
                    {"limit-connections", read_connections, true},
                    {"proxy-body-size", read_body_size, false},
                    {"proxy-read-timeout", read_timeouts, false},
                    {"proxy-send-timeout", read_timeouts, false},
                    {"hsts", read_hsts, false},
                    {"ssl-prefer-server-ciphers", read_cipher_order, false},
                    {"ssl-passthrough", NULL, false},
                    {"auth-url", read_forward_auth, true},
                    {"auth-type", read_basic_auth, true},
                    {"upstream-vhost", read_upstream_host, false},
                    {"x-forwarded-prefix", read_forwarded_prefix, false},
                    {"configuration-snippet", read_snippet, true},
                    {"affinity", read_affinity, false},
                    {"rewrite-target", NULL, false},
                    {"use-regex", NULL, false}};
    struct err err;
    const struct reading r = {filters, annotations, ingress, &err};
    for (size_t i = 0; i < sizeof(features) / sizeof(*features); i++) {
        const char *value =
            features[i].may_restrict || !is_for_traefik(ingress) ? take(&r, features[i].name) : NULL;
        if (!value || !features[i].read || !features[i].read(&r, value))
            continue;
        mem_auto char *name = mem_printf(NGINX_ANNOTATION "%s", features[i].name);
        json_object_set_new(unmet, name, json_sprintf("cannot be used: %s", err.message));
    }
}
