/*
 * See middleware.h. Each type lists the options that it knows. Any other option is an error in a type that
 * restricts access, and is reported as ignored in the others.
 */
#include "ingress/filter/middleware.h"

#include "base/buf.h"
#include "base/fingerprint.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "client/kube.h"
#include "codec/json.h"
#include "ingress/filter/template.h"

#include <ctype.h>
#include <strings.h>

#define ANYWHERE "^.*?\\K" /* one start position, so that the limit of steps holds for the whole search */

struct reading {
    json_t *filters;
    const json_t *middleware, *options;
    struct err *err;
};

static int add(const struct reading *r, enum ingress_filter_type type, json_t *members)
{
    return ingress_filter_add(r->filters, type, members, r->err);
}

/* For an optional member: NULL where an option is absent, empty or zero. */
static json_t *given(const json_t *value)
{
    return kube_equal(value, NULL) ? NULL : (json_t *)value;
}

/* A number, also as a string; NULL stays. Anything else gives a value that no filter accepts. */
static json_t *number_of(const json_t *value)
{
    const char *text = json_string_value(value);
    if (!text || text[strspn(text, "0123456789")])
        return json_incref((json_t *)value);
    return json_integer(strtoll(text, NULL, 10));
}

/* A new string of the strings in a list; NULL for none. */
static json_t *joined(const json_t *list, const char *separator)
{
    buf_auto struct buf text = BUF_INIT;
    for (size_t i = 0; i < json_array_size(list); i++)
        buf_printf(&text, "%s%s", i ? separator : "", json_or_empty_(json_array_get(list, i)));
    return text.len ? json_string(text.data) : NULL;
}

/* ---- redirects and paths ---- */

/* members may be NULL. */
static json_t *with_codes(json_t *members, bool permanent)
{
    json_object_set_new(members, "code", json_integer(permanent ? 301 : 302));
    json_object_set_new(members, "codeUnlessGet", json_integer(permanent ? 308 : 307));
    return members;
}

static int read_redirect_scheme(const struct reading *r)
{
    json_t *members = json_pack("{ss so*}", "scheme", json_str_or_empty(r->options, "scheme"), "port",
                                number_of(given(json_at(r->options, "port"))));
    return add(r, FILTER_SCHEME, with_codes(members, json_bool_at(r->options, "permanent")));
}

static json_t *substitution_of(const struct reading *r, const char *encode)
{
    return ingress_substitution(ANYWHERE, json_str_or_empty(r->options, "regex"), "",
                                json_str_or_empty(r->options, "replacement"), encode, r->err);
}

static int read_redirect_regex(const struct reading *r)
{
    return add(r, FILTER_REDIRECT_PATTERN,
               with_codes(substitution_of(r, ""), json_bool_at(r->options, "permanent")));
}

static int add_replacement(const struct reading *r, json_t *members)
{
    json_object_set_new(members, "oldPathHeader", json_string("X-Replaced-Path"));
    return add(r, FILTER_REWRITE, members);
}

static int read_replace_path_regex(const struct reading *r)
{
    return add_replacement(r, substitution_of(r, "?#"));
}

/* Replaces what the expression matches at the beginning of a path by a text, and `suffix`. */
static json_t *literal_substitution(const struct reading *r, const char *expression, const char *text,
                                    const char *suffix)
{
    buf_auto struct buf replacement = BUF_INIT;
    for (; *text; text++)
        buf_printf(&replacement, *text == '$' ? "$%c" : "%c", *text);
    buf_puts(&replacement, suffix);
    return ingress_substitution("^", expression, "", replacement.data, "?#", r->err);
}

static int read_replace_path(const struct reading *r)
{
    return add_replacement(r, literal_substitution(r, ".*", json_str_or_empty(r->options, "path"), ""));
}

static int read_add_prefix(const struct reading *r)
{
    return add(r, FILTER_REWRITE, literal_substitution(r, "/", json_str_or_empty(r->options, "prefix"), "/"));
}

static int strip(const struct reading *r, const json_t *expressions)
{
    json_auto_t *all = joined(expressions, "|");
    if (!all)
        return err_set(r->err, ERR_INVALID, "it names no prefix");
    return add(r, FILTER_STRIP_PREFIX,
               json_pack("{so so}", "pattern", ingress_pattern("^", json_string_value(all), "", r->err),
                         "prefixPattern", ingress_pattern("^", json_string_value(all), "\\K.*", r->err)));
}

static int read_strip_prefix_regex(const struct reading *r)
{
    return strip(r, json_at(r->options, "regex"));
}

/* A request may have any but the plainest characters percent-encoded. */
static int read_strip_prefix(const struct reading *r)
{
    json_auto_t *expressions = json_array();
    const json_t *prefix;
    size_t i;
    json_array_foreach(json_at(r->options, "prefixes"), i, prefix)
    {
        buf_auto struct buf text = BUF_INIT;
        for (const unsigned char *at = (const unsigned char *)json_or_empty_(prefix); *at; at++) {
            if (*at <= '~' && (isalnum(*at) || strchr("/-_", *at)))
                buf_putc(&text, (char)*at);
            else
                buf_printf(&text, "(?:\\x%02x|(?i:%%%02x))", *at, *at);
        }
        json_array_append_new(expressions, json_string(buf_str(&text)));
    }
    return strip(r, expressions);
}

/* ---- headers ---- */

/* An empty value removes the header. */
static int add_header(const struct reading *r, enum ingress_filter_type type, const char *name,
                      const char *value)
{
    return add(r, type,
               json_pack("{ss so*}", "name", name, "value", *value ? ingress_template_literal(value) : NULL));
}

static int add_headers(const struct reading *r, enum ingress_filter_type type, json_t *headers)
{
    size_t count;
    mem_auto const char **names = json_sorted_keys(headers, &count);
    int rc = 0;
    for (size_t i = 0; !rc && i < count; i++)
        rc = add_header(r, type, names[i], json_str_or_empty(headers, names[i]));
    return rc;
}

static int add_security_headers(const struct reading *r)
{
    static const struct {
        const char *option, *header, *value; /* without a value, that of the option */
    } all[] = {{"frameDeny", "X-Frame-Options", "DENY"},
               {"customFrameOptionsValue", "X-Frame-Options", NULL},
               {"contentTypeNosniff", "X-Content-Type-Options", "nosniff"},
               {"browserXssFilter", "X-XSS-Protection", "1; mode=block"},
               {"customBrowserXSSValue", "X-XSS-Protection", NULL},
               {"contentSecurityPolicy", "Content-Security-Policy", NULL},
               {"contentSecurityPolicyReportOnly", "Content-Security-Policy-Report-Only", NULL},
               {"referrerPolicy", "Referrer-Policy", NULL},
               {"permissionsPolicy", "Permissions-Policy", NULL},
               {"featurePolicy", "Feature-Policy", NULL}};
    int rc = 0;
    for (size_t i = 0; !rc && i < sizeof(all) / sizeof(*all); i++) {
        const json_t *option = given(json_object_get(r->options, all[i].option));
        mem_auto char *value = mem_strdup(all[i].value ?: json_or_empty_(option));
        for (char *at = value; (at = strpbrk(at, "\r\n"));) /* policies are often written as block scalars */
            *at = ' ';
        if (option)
            rc = add_header(r, FILTER_RESPONSE_HEADER, all[i].header, value);
    }
    return rc;
}

static int add_hsts(const struct reading *r)
{
    const long long seconds = json_int_or(0, r->options, "stsSeconds");
    if (!seconds)
        return 0;
    mem_auto char *value =
        mem_printf("max-age=%lld%s%s", seconds,
                   json_bool_at(r->options, "stsIncludeSubdomains") ? "; includeSubDomains" : "",
                   json_bool_at(r->options, "stsPreload") ? "; preload" : "");
    return add(r, FILTER_RESPONSE_HEADER,
               json_pack("{ss s[s] sb}", "name", "Strict-Transport-Security", "value", value, "httpsOnly",
                         !json_bool_at(r->options, "forceSTSHeader")));
}

static int add_cors(const struct reading *r)
{
    const json_t *o = r->options;
    if (!given(json_at(o, "accessControlAllowOriginList")))
        return 0;
    return add(r, FILTER_CORS,
               json_pack("{sO si sb so* so* so* sO*}", "origins", json_at(o, "accessControlAllowOriginList"),
                         "status", 200, "credentials", json_bool_at(o, "accessControlAllowCredentials"),
                         "methods", joined(json_at(o, "accessControlAllowMethods"), ","), "headers",
                         joined(json_at(o, "accessControlAllowHeaders"), ","), "expose",
                         joined(json_at(o, "accessControlExposeHeaders"), ","), "maxAge",
                         given(json_at(o, "accessControlMaxAge"))));
}

static int read_headers(const struct reading *r)
{
    const bool temporary = json_bool_at(r->options, "sslTemporaryRedirect");
    if (given(json_at(r->options, "allowedHosts")))
        return err_set(r->err, ERR_INVALID, "allowedHosts is not supported: list the hosts in the Ingress");
    if ((temporary || json_bool_at(r->options, "sslRedirect")) &&
        add(r, FILTER_SCHEME, with_codes(json_pack("{ss}", "scheme", "https"), !temporary)))
        return ERR_INVALID;
    return add_cors(r) ?: add_headers(r, FILTER_REQUEST_HEADER, json_at(r->options, "customRequestHeaders"))
                       ?: add_headers(r, FILTER_RESPONSE_HEADER, json_at(r->options, "customResponseHeaders"))
                       ?: add_security_headers(r)
                       ?: add_hsts(r);
}

/* ---- access ---- */

/* Sets the members that say whose request it is. */
static int set_source(const struct reading *r, json_t *members, const json_t *strategy,
                      const json_t *criterion)
{
    if (given(json_at(strategy, "excludedIPs")) || given(json_at(strategy, "ipv6Subnet")))
        return err_set(r->err, ERR_INVALID,
                       "ipStrategy supports only depth: list proxies in the setting trusted-proxies");
    json_object_set(members, "depth", given(json_at(strategy, "depth")));
    json_object_set(members, "keyHeader", given(json_at(criterion, "requestHeaderName")));
    json_object_set(members, "byHost", given(json_at(criterion, "requestHost")));
    return 0;
}

static int read_allow_list(const struct reading *r)
{
    json_auto_t *members =
        json_pack("{so}", "networks", ingress_networks(json_at(r->options, "sourceRange")));
    if (!members)
        return err_set(r->err, ERR_INVALID, "sourceRange is not a list of at most %d addresses and networks",
                       INGRESS_NETWORKS_MAX);
    return set_source(r, members, json_at(r->options, "ipStrategy"), NULL)
               ?: add(r, FILTER_ALLOW, json_incref(members));
}

static int read_basic_auth(const struct reading *r)
{
    const char *realm = json_str_or_empty(r->options, "realm");
    if (!*json_str_or_empty(r->options, "secret"))
        return err_set(r->err, ERR_INVALID, "it names no secret");
    return add(r, FILTER_BASIC_AUTH,
               json_pack("{so ss sb sO*}", "secret",
                         json_sprintf("%s/%s", kube_namespace(r->middleware), json_str(r->options, "secret")),
                         "realm", *realm ? realm : "traefik", "removeHeader",
                         json_bool_at(r->options, "removeHeader"), "userHeader",
                         given(json_at(r->options, "headerField"))));
}

static int read_forward_auth(const struct reading *r)
{
    const json_t *o = r->options, *tls = json_at(o, "tls");
    if (given(json_at(tls, "caSecret")) || given(json_at(tls, "certSecret")))
        return err_set(r->err, ERR_INVALID, "tls supports neither caSecret nor certSecret");
    json_t *members = ingress_template_url(json_str_or_empty(o, "address"), false, r->err);
    json_object_set_new(members, "namespace", json_string(kube_namespace(r->middleware)));
    json_object_set_new(members, "relay", json_string("*"));
    json_object_set_new(members, "method",
                        json_bool_at(o, "preserveRequestMethod") ? NULL : json_string("GET"));
    json_object_set(members, "sendHeaders", given(json_at(o, "authRequestHeaders")));
    json_object_set(members, "copyHeaders", given(json_at(o, "authResponseHeaders")));
    json_object_set(members, "cookies", given(json_at(o, "addAuthCookiesToResponse")));
    return add(r, FILTER_FORWARD_AUTH, members);
}

/* ---- limits ---- */

static int add_limit(const struct reading *r, enum ingress_filter_type type, json_t *limits)
{
    json_auto_t *members = limits;
    const json_t *criterion = json_at(r->options, "sourceCriterion");
    json_set_int(members, "status", 429);
    if (type == FILTER_IN_FLIGHT && !json_object_size(criterion))
        json_object_set(members, "byHost", json_true());
    return set_source(r, members, json_at(criterion, "ipStrategy"), criterion)
               ?: add(r, type, json_incref(members));
}

static int read_rate_limit(const struct reading *r)
{
    const json_t *period = given(json_at(r->options, "period"));
    const int64_t average = json_int_or(0, r->options, "average"),
                  burst = json_int_or(1, r->options, "burst");
    mem_auto char *text = json_is_integer(period) ? mem_printf("%lld", (long long)json_integer_value(period))
                                                  : mem_strdup(period ? json_or_empty_(period) : "1s");
    int64_t period_us;
    if (!given(json_at(r->options, "average")))
        return 0;
    if (average < 1 || !timefmt_duration(text, &period_us) || period_us < 1)
        return err_set(r->err, ERR_INVALID, "average is not a positive number, or period not a duration");
    return add_limit(r, FILTER_RATE_LIMIT,
                     json_pack("{sI sI}", "intervalMicros", (json_int_t)(period_us / average ?: 1), "burst",
                               (json_int_t)(burst ?: 1)));
}

static int read_in_flight(const struct reading *r)
{
    return add_limit(r, FILTER_IN_FLIGHT,
                     json_pack("{sI}", "limit", (json_int_t)json_int_or(0, r->options, "amount")));
}

static int read_buffering(const struct reading *r)
{
    json_t *bytes = given(json_at(r->options, "maxRequestBodyBytes"));
    return bytes ? add(r, FILTER_BODY_LIMIT, json_pack("{sO}", "bytes", bytes)) : 0;
}

static int read_compress(const struct reading *r)
{
    return add(r, FILTER_COMPRESS, json_object());
}

static int read_chain(const struct reading *r)
{
    return json_is_array(json_at(r->options, "middlewares"))
               ? 0
               : err_set(r->err, ERR_INVALID, "middlewares must be a list");
}

/* ---- types ---- */

static const struct type {
    const char *name;
    int (*read)(const struct reading *r); /* NULL: it adds no filter */
    bool restricts;
    const char *options; /* each between spaces; NULL: the whole type has no effect */
} types[] = {
    {"addPrefix", read_add_prefix, false, " prefix "},
    {"basicAuth", read_basic_auth, true, " secret realm removeHeader headerField "},
    {"buffering", read_buffering, false, " maxRequestBodyBytes memRequestBodyBytes memResponseBodyBytes "},
    {"chain", read_chain, true, " middlewares "},
    {"circuitBreaker", NULL, false, NULL},
    {"compress", read_compress, false, ""},
    {"contentType", NULL, false, NULL},
    {"errors", NULL, false, NULL},
    {"forwardAuth", read_forward_auth, true,
     " address trustForwardHeader authResponseHeaders authRequestHeaders addAuthCookiesToResponse tls "
     "headerField maxBodySize maxResponseBodySize preserveLocationHeader preserveRequestMethod "},
    {"grpcWeb", NULL, false, NULL},
    {"headers", read_headers, false,
     " customRequestHeaders customResponseHeaders accessControlAllowCredentials accessControlAllowHeaders "
     "accessControlAllowMethods accessControlAllowOriginList accessControlExposeHeaders accessControlMaxAge "
     "addVaryHeader allowedHosts stsSeconds stsIncludeSubdomains stsPreload forceSTSHeader frameDeny "
     "customFrameOptionsValue contentTypeNosniff browserXssFilter customBrowserXSSValue "
     "contentSecurityPolicy "
     "contentSecurityPolicyReportOnly referrerPolicy permissionsPolicy featurePolicy sslRedirect "
     "sslTemporaryRedirect "},
    {"inFlightReq", read_in_flight, true, " amount sourceCriterion "},
    {"ipAllowList", read_allow_list, true, " sourceRange ipStrategy rejectStatusCode "},
    {"ipWhiteList", read_allow_list, true, " sourceRange ipStrategy "},
    {"rateLimit", read_rate_limit, true, " average period burst sourceCriterion "},
    {"redirectRegex", read_redirect_regex, false, " regex replacement permanent "},
    {"redirectScheme", read_redirect_scheme, false, " scheme port permanent "},
    {"replacePath", read_replace_path, false, " path "},
    {"replacePathRegex", read_replace_path_regex, false, " regex replacement "},
    {"retry", NULL, false, NULL},
    {"stripPrefix", read_strip_prefix, false, " prefixes forceSlash "},
    {"stripPrefixRegex", read_strip_prefix_regex, false, " regex "},
};

static int check_options(const struct reading *r, const struct type *type, json_t *ignored)
{
    const char *name;
    const json_t *value;
    if (!type->options) {
        json_array_append_new(ignored, json_string(type->name));
        return 0;
    }
    json_object_foreach((json_t *)r->options, name, value)
    {
        mem_auto char *word = mem_printf(" %s ", name);
        if (strstr(type->options, word) || !given(value))
            continue;
        if (type->restricts)
            return err_set(r->err, ERR_INVALID, "the option %s is not supported", name);
        json_array_append_new(ignored, json_sprintf("%s.%s", type->name, name));
    }
    return 0;
}

int ingress_middleware_read(json_t *filters, json_t *ignored, const json_t *middleware, struct err *err)
{
    json_t *spec = json_at(middleware, "spec");
    if (json_object_size(spec) != 1)
        return err_set(err, ERR_INVALID, "its spec must have exactly one type of middleware");
    const char *name = json_object_iter_key(json_object_iter(spec));
    const struct reading r = {filters, middleware, json_object_get(spec, name), err};
    for (const struct type *type = types; type < types + sizeof(types) / sizeof(*types); type++) {
        if (strcmp(type->name, name) != 0)
            continue;
        if (!json_is_object(r.options))
            return err_set(err, ERR_INVALID, "%s must be an object", name);
        int rc = check_options(&r, type, ignored) ?: type->read ? type->read(&r) : 0;
        return rc ? err_wrap(err, "%s", name) : 0;
    }
    return err_set(err, ERR_INVALID, "%s may restrict access, and needs Traefik: install that", name);
}

/* Each run of other characters than letters and digits counts as one hyphen. */
char *ingress_middleware_id(const char *namespace, const char *name)
{
    mem_auto char *whole = mem_printf("%s-%s", namespace, name);
    buf_auto struct buf id = BUF_INIT;
    for (const char *at = whole; *at; at++) {
        if (isalnum((unsigned char)*at))
            buf_putc(&id, *at);
        else if (id.len && id.data[id.len - 1] != '-')
            buf_putc(&id, '-');
    }
    return mem_strdup(buf_str(&id));
}

/* ---- sticky sessions ---- */

static const char *sticky_option(const json_t *service, const char *suffix)
{
    mem_auto char *name = mem_printf(TRAEFIK_ANNOTATION "service.sticky.cookie%s", suffix);
    return kube_annotation(service, name) ?: "";
}

int ingress_sticky_read(json_t *filters, const json_t *service, struct err *err)
{
    static const char *const valued[][2] = {
        {".samesite", "SameSite"}, {".maxage", "Max-Age"}, {".path", "Path"}, {".domain", "Domain"}};
    static const char *const flags[][2] = {{".secure", "Secure"}, {".httponly", "HttpOnly"}};
    const char *name = sticky_option(service, ".name");
    char digest[FINGERPRINT_MAX], key[KUBE_KEY_MAX];
    if (strcasecmp(sticky_option(service, ""), "true") != 0)
        return 0;
    json_t *attributes = json_array();
    for (size_t i = 0; i < sizeof(valued) / sizeof(*valued); i++) {
        const char *value = sticky_option(service, valued[i][0]);
        if (*value && strcmp(value, "0") != 0)
            json_array_append_new(attributes, json_sprintf("%s=%s", valued[i][1], value));
    }
    for (size_t i = 0; i < sizeof(flags) / sizeof(*flags); i++)
        if (!strcasecmp(sticky_option(service, flags[i][0]), "true"))
            json_array_append_new(attributes, json_string(flags[i][1]));
    kube_key(key, service);
    fingerprint(digest, key, strlen(key));
    return ingress_filter_add(filters, FILTER_STICKY,
                              json_pack("{so so}", "cookie",
                                        *name ? json_string(name) : json_sprintf("_%.5s", digest),
                                        "attributes", attributes),
                              err);
}

/* Its fields are the annotations, with capital letters. */
int ingress_sticky_read_cookie(json_t *filters, const json_t *cookie, const json_t *service, struct err *err)
{
    static const char *const fields[][2] = {
        {"name", "name"},     {"secure", "secure"}, {"httpOnly", "httponly"}, {"sameSite", "samesite"},
        {"maxAge", "maxage"}, {"path", "path"},     {"domain", "domain"}};
    if (!json_is_object(cookie))
        return 0;
    json_t *annotations = json_pack("{ss}", TRAEFIK_ANNOTATION "service.sticky.cookie", "true");
    json_auto_t *annotated = json_pack("{s{ss ss so}}", "metadata", "namespace", kube_namespace(service),
                                       "name", kube_name(service), "annotations", annotations);
    for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++) {
        const json_t *value = given(json_object_get(cookie, fields[i][0]));
        mem_auto char *name = mem_printf(TRAEFIK_ANNOTATION "service.sticky.cookie.%s", fields[i][1]);
        mem_auto char *text = value ? json_dumps(value, JSON_ENCODE_ANY) : NULL;
        json_set_str(annotations, name, json_string_value(value) ?: text ?: "");
    }
    if (ingress_sticky_read(filters, annotated, err))
        return err_wrap(err, "sticky.cookie");
    json_set_str(json_array_get(filters, json_array_size(filters) - 1), "key", kube_uid(service));
    return 0;
}
