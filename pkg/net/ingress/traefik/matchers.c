/* See matchers.h. */
#include "ingress/traefik/matchers.h"

#include "base/mem.h"
#include "codec/json.h"
#include "ingress/filter/filter.h"
#include "ingress/filter/template.h"
#include "ingress/gateway/hostname.h"
#include "ingress/path.h"
#include "ingress/plan.h"

#include <ctype.h>
#include <strings.h>

#define PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/-_"
#define PARAMETER_VALUE_MAX 256 /* each byte becomes a group of a pattern */

/* The arguments for one test. */
struct reading {
    struct traefik_call *call;
    const char *first, *second;
    struct err *err;
};

static int add(const struct reading *r, enum routing_test_type type, const char *name, const char *value)
{
    json_array_append_new(r->call->tests, routing_test(type, name, value));
    return 0;
}

/* The caller frees it. */
static char *converted(const char *text, int (*convert)(int))
{
    char *copy = mem_strdup(text);
    for (char *at = copy; *at; at++)
        *at = (char)convert((unsigned char)*at);
    return copy;
}

/* ---- patterns ---- */

/* It may match anywhere. With one start position, the limit of steps holds for the whole search. */
static int add_pattern(const struct reading *r, enum routing_test_type type, const char *name,
                       const char *expression)
{
    struct err why;
    if (*r->call->patterns == TRAEFIK_PATTERNS_MAX)
        return err_set(r->err, ERR_NOT_ACCEPTABLE, "a rule may have %d regular expressions",
                       TRAEFIK_PATTERNS_MAX);
    ++*r->call->patterns;
    json_t *test = routing_pattern_test(type, name, ingress_pattern("^(?s:.*?)", expression, "", &why));
    if (!test)
        return err_set(r->err, ERR_NOT_ACCEPTABLE, "%s", why.message);
    if (type == TEST_PATH && !strncmp(expression, "^/", strlen("^/")) && !strchr(expression, '|')) {
        const char *path = expression + 1;
        const size_t len = strspn(path, PLAIN);
        json_object_set_new(test, "path", json_stringn(path, len - (path[len] && strchr("*?{", path[len]))));
    }
    json_array_append_new(r->call->tests, test);
    return 0;
}

/* Traefik 2 has {name} and {name:expression} in hosts and paths. */
static bool has_placeholder(const char *text)
{
    for (const char *at = text; (at = strchr(at, '{')); at++)
        if (isalpha((unsigned char)at[1]) && (at - text < 2 || at[-2] != '\\'))
            return true;
    return false;
}

/* Returns its closing brace; NULL: it has none. */
static const char *put_placeholder(struct buf *out, const char *open, char separator)
{
    const char *at = open, *colon = open + strcspn(open, ":}");
    for (int depth = 0; *at && (depth += (*at == '{') - (*at == '}'));)
        at++;
    if (*at && *colon == ':')
        buf_printf(out, "(?:%.*s)", (int)(at - colon - 1), colon + 1);
    else
        buf_printf(out, "[^%c]+", separator);
    return *at ? at : NULL;
}

static int add_template(const struct reading *r, enum routing_test_type type, const char *end)
{
    const char *name = type == TEST_ANY_PARAMETER ? r->first : NULL;
    buf_auto struct buf expression = BUF_INIT;
    if (!r->call->syntax.v2)
        return err_set(r->err, ERR_INVALID, "Traefik 3 has no placeholders in braces");
    buf_puts(&expression, type == TEST_HOST ? "(?i)^" : "^");
    for (const char *at = type == TEST_ANY_PARAMETER ? r->second : r->first; *at; at++) {
        if (*at == '{')
            at = put_placeholder(&expression, at, type == TEST_HOST ? '.' : '/');
        else
            buf_printf(&expression, ispunct((unsigned char)*at) && !strchr(PLAIN, *at) ? "\\%c" : "%c", *at);
        if (!at)
            return err_set(r->err, ERR_INVALID, "a brace is not closed");
    }
    buf_puts(&expression, end);
    return add_pattern(r, type, name, expression.data);
}

/* ---- hosts and paths ---- */

/* No request has a host with other characters, such as a variable that was not replaced. */
static int read_host(const struct reading *r)
{
    mem_auto char *host = converted(r->first, tolower);
    const size_t len = strlen(host);
    if (len > 1 && host[len - 1] == '.')
        host[len - 1] = '\0';
    mem_auto char *as_dns_name = mem_strdup(host);
    for (char *at = as_dns_name; (at = strchr(at, '_'));)
        *at = '-';
    if (r->call->syntax.tcp && !strcmp(host, "*")) {
        r->call->needs_all = true; /* of no tests, which holds for any connection */
        return 0;
    }
    if (*host == '*' && (r->call->syntax.tcp || !host[1]))
        return err_set(r->err, ERR_NOT_ACCEPTABLE, "this wildcard is not supported: name the hosts");
    if (!hostname_is_valid(as_dns_name) || (*host == '*' && r->call->syntax.v2))
        return 0;
    return *host == '*' ? add(r, TEST_DOMAIN, NULL, host + strlen("*.")) : add(r, TEST_HOST, NULL, host);
}

static int read_host_pattern(const struct reading *r)
{
    return r->call->syntax.v2 || has_placeholder(r->first) ? add_template(r, TEST_HOST, "$")
                                                           : add_pattern(r, TEST_HOST, NULL, r->first);
}

/* A prefix is normalized with a letter behind it, since it may end within a segment, as "/." does. */
static int add_path(const struct reading *r, bool exact)
{
    buf_auto struct buf normal = BUF_INIT;
    mem_auto char *path = mem_printf("%s%s", r->first, exact ? "" : "x");
    mem_auto char *with_slash = mem_printf("%s/", path);
    if (*path != '/')
        return err_set(r->err, ERR_INVALID, "a path has to begin with /");
    if (has_placeholder(r->first))
        return add_template(r, TEST_PATH, exact ? "$" : "");
    if (strstr(path, "//") || strstr(with_slash, "/./"))
        return 0; /* no normalized request has such a path */
    ingress_path_put_normal(&normal, path, strlen(path));
    if (normal.len > INGRESS_ROUTE_MAX - HOSTNAME_MAX)
        return err_set(r->err, ERR_NOT_ACCEPTABLE, "a path may have %d bytes",
                       INGRESS_ROUTE_MAX - HOSTNAME_MAX);
    mem_auto char *value = mem_printf("%.*s%s", (int)normal.len - !exact, normal.data, exact ? "/?" : "");
    return add(r, exact ? TEST_ROUTE : TEST_PREFIX, NULL, value);
}

static int read_path(const struct reading *r)
{
    return add_path(r, true);
}

static int read_prefix(const struct reading *r)
{
    return add_path(r, false);
}

static int read_path_pattern(const struct reading *r)
{
    return add_pattern(r, TEST_PATH, NULL, r->first);
}

/* ---- other parts of a request ---- */

static int check_token(const struct reading *r)
{
    json_auto_t *name = json_string(r->first);
    return ingress_is_token(name)
               ? 0
               : err_set(r->err, ERR_NOT_ACCEPTABLE, "a name may have 128 letters, digits and -_.");
}

/* haproxy has other values for these than Traefik has when it routes. */
static int check_header(const struct reading *r)
{
    if (!strcasecmp(r->first, "Host") || !strcasecmp(r->first, "X-Forwarded-For"))
        return err_set(r->err, ERR_NOT_ACCEPTABLE, "the header %s is not supported: use Host or ClientIP",
                       r->first);
    return check_token(r);
}

static int check_value(const struct reading *r, size_t max)
{
    return strlen(r->second) > max ? err_set(r->err, ERR_NOT_ACCEPTABLE, "a value may have %zu bytes", max)
                                   : 0;
}

static int read_method(const struct reading *r)
{
    mem_auto char *method = converted(r->first, toupper);
    return check_token(r) ?: add(r, TEST_METHOD, NULL, method);
}

static int read_header(const struct reading *r)
{
    return check_header(r) ?: check_value(r, ROUTING_VALUE_MAX) ?: add(r, TEST_ANY_HEADER, r->first, r->second);
}

static int read_header_pattern(const struct reading *r)
{
    return check_header(r) ?: add_pattern(r, TEST_ANY_HEADER, r->first, r->second);
}

static int read_query(const struct reading *r)
{
    if (strchr(r->first, '='))
        return err_set(r->err, ERR_INVALID, "name and value are two arguments in Traefik 3");
    return check_token(r) ?: check_value(r, PARAMETER_VALUE_MAX) ?: add(r, TEST_ANY_PARAMETER, r->first, r->second);
}

static int read_query_pattern(const struct reading *r)
{
    return *r->second ? check_token(r) ?: add_pattern(r, TEST_ANY_PARAMETER, r->first, r->second)
                      : read_query(r);
}

static int read_v2_query(const struct reading *r)
{
    const char *sign = strchrnul(r->first, '=');
    mem_auto char *name = mem_strndup(r->first, (size_t)(sign - r->first));
    const struct reading pair = {r->call, name, sign + !!*sign, r->err};
    if (!*pair.second || has_placeholder(r->first))
        return err_set(r->err, ERR_NOT_ACCEPTABLE, "only NAME=VALUE is supported");
    return check_token(&pair) ?: add_template(&pair, TEST_ANY_PARAMETER, "$");
}

static int read_client(const struct reading *r)
{
    json_auto_t *words = json_pack("[s]", r->first), *networks = ingress_networks(words);
    if (!networks)
        return err_set(r->err, ERR_NOT_ACCEPTABLE, "it needs an address or a network");
    return add(r, TEST_PEER, NULL, json_or_empty_(json_array_get(networks, 0)));
}

static int refuse_for_tcp(const struct reading *r)
{
    return err_set(r->err, ERR_NOT_ACCEPTABLE, "only HostSNI is supported");
}

/* ---- all matchers ---- */

enum { V2 = 1, V3 = 2, TCP = 4 };

/* Traefik 2 takes the arguments for any number of tests in one call. */
static const struct matcher {
    const char *name;
    int (*read)(const struct reading *r);
    size_t least, most; /* arguments of one test */
    unsigned syntaxes;
    bool needs_all;
} matchers[] = {
    {"ALPN", refuse_for_tcp, 1, 1, TCP, false},
    {"ClientIP", read_client, 1, 1, V2 | V3, false},
    {"ClientIP", refuse_for_tcp, 1, 1, TCP, false},
    {"Header", read_header, 2, 2, V3, true},
    {"HeaderRegexp", read_header_pattern, 2, 2, V3, true},
    {"Headers", read_header, 2, 2, V2, true},
    {"HeadersRegexp", read_header_pattern, 2, 2, V2, true},
    {"Host", read_host, 1, 1, V2 | V3, false},
    {"HostHeader", read_host, 1, 1, V2, false},
    {"HostRegexp", read_host_pattern, 1, 1, V2 | V3, false},
    {"HostSNI", read_host, 1, 1, TCP, false},
    {"HostSNIRegexp", refuse_for_tcp, 1, 1, TCP, false},
    {"Method", read_method, 1, 1, V2 | V3, false},
    {"Path", read_path, 1, 1, V2 | V3, false},
    {"PathPrefix", read_prefix, 1, 1, V2 | V3, false},
    {"PathRegexp", read_path_pattern, 1, 1, V3, false},
    {"Query", read_query, 1, 2, V3, true},
    {"Query", read_v2_query, 1, 1, V2, true},
    {"QueryRegexp", read_query_pattern, 1, 2, V3, true},
};

/* Traefik takes PathPrefix, pathprefix, PATHPREFIX and Pathprefix. */
static bool is_spelling_of(const char *text, const char *name)
{
    if (strcasecmp(text, name) != 0)
        return false;
    mem_auto char *lower = converted(name, tolower), *upper = converted(name, toupper);
    return !strcmp(text, name) || !strcmp(text, upper) || !strcmp(text + 1, lower + 1);
}

static int read_arguments(struct traefik_call *call, const struct matcher *m, struct err *err)
{
    const size_t count = json_array_size(call->arguments);
    if (!count || count % m->least || (!call->syntax.v2 && count > m->most))
        return err_set(err, ERR_INVALID, "it cannot have %zu arguments", count);
    for (size_t i = 0; i < count; i++)
        if (!json_string_length(json_array_get(call->arguments, i)))
            return err_set(err, ERR_INVALID, "an argument is empty");
    call->needs_all = m->needs_all;
    for (size_t i = 0; i < count; i += m->most)
        if (m->read(&(struct reading){call, json_or_empty_(json_array_get(call->arguments, i)),
                                      json_or_empty_(json_array_get(call->arguments, i + 1)), err}))
            return err->code;
    if (call->needs_all && !m->needs_all) /* the other arguments add nothing to an asterisk */
        json_array_clear(call->tests);
    return 0;
}

int traefik_matcher_read(struct traefik_call *call, struct err *err)
{
    const unsigned syntax = call->syntax.tcp ? TCP : call->syntax.v2 ? V2 : V3;
    for (const struct matcher *m = matchers; m < matchers + sizeof(matchers) / sizeof(*matchers); m++)
        if ((m->syntaxes & syntax) && is_spelling_of(call->name, m->name))
            return read_arguments(call, m, err) ? err_wrap(err, "%s", m->name) : 0;
    return err_set(err, ERR_INVALID, "%.60s is not a matcher", call->name);
}
