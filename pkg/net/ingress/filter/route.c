/* See route.h. */
#include "ingress/filter/route.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "codec/json_texts.h"
#include "ingress/filter/filter.h"
#include "ingress/filter/template.h"

#define TIMEOUT_MAX_MS (INT64_C(24) * 24 * 3600 * 1000) /* haproxy's limit is a little longer */
#define CORS_MAX_AGE_S 5

static int default_port(bool secure)
{
    return secure ? 443 : 80;
}

/* ---- headers ---- */

static int add_headers(json_t *filters, enum ingress_filter_type type, const json_t *headers, bool append,
                       struct err *err)
{
    const json_t *header;
    size_t i;
    json_array_foreach(headers, i, header)
    {
        if (ingress_filter_add(filters, type,
                               json_pack("{ss s[s] sb}", "name", json_str_or_empty(header, "name"), "value",
                                         json_str_or_empty(header, "value"), "append", append),
                               err))
            return ERR_INVALID;
    }
    return 0;
}

static int read_headers(json_t *filters, enum ingress_filter_type type, const json_t *spec, struct err *err)
{
    json_t *name;
    size_t i;
    json_array_foreach(json_at(spec, "remove"), i, name)
    {
        if (ingress_filter_add(filters, type, json_pack("{sO}", "name", name), err))
            return ERR_INVALID;
    }
    return add_headers(filters, type, json_at(spec, "set"), false, err)
               ?: add_headers(filters, type, json_at(spec, "add"), true, err);
}

/* ---- paths ---- */

/* A prefix is removed by the number of its segments, since a request may spell them in many ways. */
static char *prefix_pattern(const char *path)
{
    int segments = -1;
    for (const char *at = path; *at; at++)
        segments += *at == '/';
    return mem_printf("^(?:(?:/++(?:\\.|%%2[eE])(?=/))*+/++[^/]++){%d}", segments > 0 ? segments : 0);
}

static int read_path(json_t *filters, const json_t *spec, const struct route_context *context,
                     struct err *err)
{
    const char *type = json_str_or_empty(spec, "type");
    const bool whole = !strcmp(type, "ReplaceFullPath");
    const char *path =
        whole ? json_str_or_empty(spec, "replaceFullPath") : json_str_or_empty(spec, "replacePrefixMatch");
    buf_auto struct buf replacement = BUF_INIT;
    size_t len = strlen(path);
    if (!spec)
        return 0;
    if (!whole && strcmp(type, "ReplacePrefixMatch") != 0)
        return err_set(err, ERR_INVALID, "the path type %.60s is not supported", type);
    while (!whole && len && path[len - 1] == '/')
        len--;
    for (size_t i = 0; i < len; i++)
        buf_append(&replacement, path[i] == '$' ? "$$" : path + i, path[i] == '$' ? 2 : 1);
    mem_auto char *pattern = whole ? mem_strdup("^.*") : prefix_pattern(context->path);
    return ingress_filter_add(filters, FILTER_REWRITE,
                              ingress_substitution(pattern, "", "", buf_str(&replacement), "?#", err), err);
}

static int read_rewrite(json_t *filters, const json_t *spec, const struct route_context *context,
                        struct err *err)
{
    json_t *hostname = json_at(spec, "hostname");
    if (hostname && ingress_filter_add(filters, FILTER_REQUEST_HEADER,
                                       json_pack("{ss s[O]}", "name", "Host", "value", hostname), err))
        return ERR_INVALID;
    return read_path(filters, json_at(spec, "path"), context, err);
}

static json_t *part_or(json_t *text, enum ingress_variable variable)
{
    return text ? json_incref(text) : json_integer(variable);
}

/* Without a port, the location has that of its scheme, and without a scheme that of the listener. */
static int read_redirect(json_t *filters, const json_t *spec, const struct route_context *context,
                         struct err *err)
{
    json_t *scheme = json_at(spec, "scheme");
    const bool secure = scheme ? !strcmp(json_or_empty_(scheme), "https") : context->secure;
    const int port = (int)json_int_or(scheme ? default_port(secure) : context->port, spec, "port");
    json_auto_t *location = json_pack("[o s o]", part_or(scheme, VARIABLE_SCHEME), "://",
                                      part_or(json_at(spec, "hostname"), VARIABLE_HOSTNAME));
    if (port != default_port(secure))
        json_array_append_new(location, json_sprintf(":%d", port));
    json_array_append_new(location, json_integer(VARIABLE_URI));
    return read_path(filters, json_at(spec, "path"), context, err)
               ?: ingress_filter_add(filters, FILTER_REDIRECT,
                                     json_pack("{sO sI}", "location", location, "code",
                                               (json_int_t)json_int_or(302, spec, "statusCode")),
                                     err);
}

/* ---- CORS ---- */

/* NULL for an empty list. */
static json_t *joined(const json_t *list)
{
    buf_auto struct buf text = BUF_INIT;
    if (json_has_text(list, "*"))
        return json_string("*");
    for (size_t i = 0; i < json_array_size(list); i++)
        buf_printf(&text, "%s%s", i ? ", " : "", json_or_empty_(json_array_get(list, i)));
    return text.len ? json_string(text.data) : NULL;
}

/* Browsers leave the default port out. */
static json_t *origins_of(const json_t *list)
{
    json_t *origins = json_array();
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *origin = json_or_empty_(json_array_get(list, i)), *colon = strrchr(origin, ':');
        const bool drops =
            colon && !strcmp(colon, strncmp(origin, "https:", strlen("https:")) ? ":80" : ":443");
        json_array_append_new(origins,
                              json_stringn(origin, drops ? (size_t)(colon - origin) : strlen(origin)));
    }
    return origins;
}

static int read_cors(json_t *filters, const json_t *spec, struct err *err)
{
    return ingress_filter_add(
        filters, FILTER_CORS,
        json_pack("{so si sb sb so* so* so* sI}", "origins", origins_of(json_at(spec, "allowOrigins")),
                  "status", 204, "reflect", true, "credentials", json_bool_at(spec, "allowCredentials"),
                  "methods", joined(json_at(spec, "allowMethods")), "headers",
                  joined(json_at(spec, "allowHeaders")), "expose", joined(json_at(spec, "exposeHeaders")),
                  "maxAge", (json_int_t)json_int_or(CORS_MAX_AGE_S, spec, "maxAge")),
        err);
}

/* ---- all filters ---- */

static int read_extension(json_t *filters, const json_t *ref, const struct route_context *context,
                          struct err *err)
{
    if (strcmp(json_str_or_empty(ref, "group"), "traefik.io") != 0 ||
        strcmp(json_str_or_empty(ref, "kind"), "Middleware") != 0)
        return err_set(err, ERR_INVALID, "an ExtensionRef has to be a Middleware of the group traefik.io");
    return context->add_middleware(context->arg, filters, json_str_or_empty(ref, "name"), err);
}

static int read_filter(json_t *filters, const json_t *filter, const struct route_context *context,
                       struct err *err)
{
    const char *type = json_str_or_empty(filter, "type");
    if (!strcmp(type, "RequestHeaderModifier"))
        return read_headers(filters, FILTER_REQUEST_HEADER, json_at(filter, "requestHeaderModifier"), err);
    if (!strcmp(type, "ResponseHeaderModifier"))
        return read_headers(filters, FILTER_RESPONSE_HEADER, json_at(filter, "responseHeaderModifier"), err);
    if (!strcmp(type, "RequestRedirect"))
        return read_redirect(filters, json_at(filter, "requestRedirect"), context, err);
    if (!strcmp(type, "URLRewrite"))
        return read_rewrite(filters, json_at(filter, "urlRewrite"), context, err);
    if (!strcmp(type, "CORS"))
        return read_cors(filters, json_at(filter, "cors"), err);
    if (!strcmp(type, "ExtensionRef"))
        return read_extension(filters, json_at(filter, "extensionRef"), context, err);
    return err_set(err, ERR_INVALID, "the filter %.60s is not supported", type);
}

int ingress_route_read_filters(json_t *filters, const json_t *list, const struct route_context *context,
                               struct err *err)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (read_filter(filters, json_array_get(list, i), context, err))
            return ERR_INVALID;
    return 0;
}

/* The shorter one counts, because a request that has timed out is not repeated. Zero is no timeout. */
static int read_timeouts(json_t *filters, const json_t *timeouts, struct err *err)
{
    const char *const texts[] = {json_str(timeouts, "request"), json_str(timeouts, "backendRequest")};
    int64_t shortest_ms = TIMEOUT_MAX_MS, us;
    if (!texts[0] && !texts[1])
        return 0;
    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
        if (!timefmt_duration(texts[i] ?: "0", &us))
            return err_set(err, ERR_INVALID, "a timeout is not a duration");
        shortest_ms = us >= 1000 && us / 1000 < shortest_ms ? us / 1000 : shortest_ms;
    }
    return ingress_filter_add(filters, FILTER_TIMEOUT, json_pack("{sI}", "millis", (json_int_t)shortest_ms),
                              err);
}

int ingress_route_read_rule(json_t *filters, const json_t *rule, const struct route_context *context,
                            struct err *err)
{
    if (json_at(rule, "retry") || json_at(rule, "sessionPersistence"))
        return err_set(err, ERR_INVALID, "%s is not supported",
                       json_at(rule, "retry") ? "retry" : "sessionPersistence");
    return read_timeouts(filters, json_at(rule, "timeouts"), err)
               ?: ingress_route_read_filters(filters, json_at(rule, "filters"), context, err);
}
