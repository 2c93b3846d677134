/* URLs, as Go's net/url takes them: absolute ones, and absolute paths. A value's len is that of its text. */
#include "cel/function_internal.h"

#include "base/hex.h"
#include "codec/utf8.h"

#include <arpa/inet.h>
#include <ctype.h>

#define MARKS "-._~!$&'()*+,;=" /* RFC 3986's unreserved and sub-delims, beside letters and digits */

enum part { SCHEME, USER, HOST, HOSTNAME, PORT, PATH, OPAQUE, QUERY, FRAGMENT, PARTS };

struct url {
    const char *parts[PARTS]; /* as they were written */
};

/* Behind the letters, digits and others that a text begins with. */
static const char *skip(const char *text, const char *others)
{
    while (*text && (isalnum((unsigned char)*text) || strchr(others, *text)))
        text++;
    return text;
}

/* Ends a text at the first separator, and returns what was behind that. */
static char *cut(char *text, char separator)
{
    char *at = strchrnul(text, separator);
    if (*at)
        *at++ = '\0';
    return at;
}

static bool escaped_byte(uint8_t *out, const char *percent)
{
    return percent[1] && hex_decode(out, 1, (char[]){percent[1], percent[2], '\0'});
}

static const char *escape_fault(struct cel_run *run, const char *text, bool in_host)
{
    for (uint8_t byte; (text = strchr(text, '%')); text++)
        if (!escaped_byte(&byte, text) || (in_host && byte < 0x80 && byte != '%'))
            return cel__printf(run, "invalid URL escape %s",
                               cel__quoted(run, cel__string(text, strnlen(text, 3))));
    return NULL;
}

/* Bytes; `plus` is what a + stands for. */
static struct cel_value unescape(struct cel_run *run, const char *text, char plus)
{
    uint8_t *out = cel__alloc(run, strlen(text));
    size_t len = 0;
    for (; *text; text++, len++) {
        if (*text == '%' && escaped_byte(&out[len], text))
            text += 2;
        else
            out[len] = *text == '+' ? plus : *text;
    }
    return CEL__VALUE(CEL_BYTES, .len = len, .text = (char *)out);
}

static struct cel_value unescape_string(struct cel_run *run, const char *text, char plus)
{
    struct cel_value bytes = unescape(run, text, plus);
    utf8_append_mended(cel__text(run), bytes.text, bytes.len);
    return cel__text_value(run);
}

static const char *parse_host(struct cel_run *run, struct url *url, const char *host)
{
    bool bracketed = *host == '[';
    const char *end = strrchr(host, bracketed ? ']' : ':');
    if (strchr(host + bracketed, '['))
        return "invalid IP-literal";
    if (bracketed && !end)
        return "missing ']' in host";
    end = end ? end : host + strlen(host);
    const char *port = end + bracketed;
    if (*port && (*port != ':' || port[1 + strspn(port + 1, "0123456789")]))
        return cel__printf(run, "invalid port %s after host", cel__quoted(run, cel__str(port)));
    for (const char *p = host; *(p = skip(p, MARKS ":[]<>\"%")); p++)
        if (isascii(*p))
            return cel__printf(run, "invalid character %s in host name", cel__quoted(run, cel__string(p, 1)));
    struct in6_addr address;
    if (bracketed && inet_pton(AF_INET6, cel__dup(run, host + 1, strcspn(host + 1, "%]")), &address) != 1)
        return "invalid IP-literal";
    url->parts[HOST] = host;
    url->parts[HOSTNAME] = cel__dup(run, host + bracketed, end - host - bracketed);
    url->parts[PORT] = *port ? port + 1 : port;
    return escape_fault(run, host, true);
}

static const char *parse_authority(struct cel_run *run, struct url *url, char *authority)
{
    char *at = strrchr(authority, '@');
    const char *fault = parse_host(run, url, at ? at + 1 : authority);
    if (fault || !at)
        return fault;
    *at = '\0';
    url->parts[USER] = authority;
    return *skip(authority, MARKS ":%@") ? "net/url: invalid userinfo" : escape_fault(run, authority, false);
}

static char *cut_scheme(struct url *url, char *text)
{
    if (!isalpha((unsigned char)*text) || *skip(text, "+-.") != ':')
        return text;
    char *rest = cut(text, ':');
    url->parts[SCHEME] = text;
    for (; *text; text++)
        *text = (char)tolower(*text);
    return rest;
}

/* As the target of a request, a text has no fragment, and no host without a scheme. Returns a fault or NULL.
 */
static const char *parse_parts(struct cel_run *run, struct url *url, char *text, bool as_target)
{
    for (size_t i = 0; i < PARTS; i++)
        url->parts[i] = "";
    for (const char *p = text; *p; p++)
        if (iscntrl((unsigned char)*p))
            return "net/url: invalid control character in URL";
    if (!*text || *text == ':')
        return *text ? "missing protocol scheme" : "empty url";
    if (!strcmp(text, "*")) {
        url->parts[PATH] = text;
        return NULL;
    }
    if (!as_target)
        url->parts[FRAGMENT] = cut(text, '#');
    char *rest = cut_scheme(url, text);
    bool has_scheme = rest != text;
    url->parts[QUERY] = cut(rest, '?');
    if (*rest != '/') {
        url->parts[OPAQUE] = rest;
        return has_scheme ? NULL : "invalid URI for request";
    }
    const char *fault = NULL;
    if (rest[1] == '/' && (has_scheme || (!as_target && rest[2] != '/'))) {
        size_t len = strcspn(rest + 2, "/");
        fault = parse_authority(run, url, cel__dup(run, rest + 2, len));
        rest += 2 + len;
    }
    url->parts[PATH] = rest;
    fault = fault ? fault : escape_fault(run, rest, false);
    return fault ? fault : escape_fault(run, url->parts[FRAGMENT], false);
}

static const char *parse(struct cel_run *run, struct url *url, struct cel_value string, bool as_target)
{
    const char *fault = parse_parts(run, url, cel__c_string(run, string), as_target);
    return fault ? cel__printf(run, "parse %s: %s", cel__quoted(run, string), fault) : NULL;
}

const char *cel__url_fault(struct cel_run *run, struct cel_value string)
{
    return parse(run, &(struct url){0}, string, true);
}

bool cel__url_equal(struct cel_value a, struct cel_value b)
{
    const struct url *x = a.opaque, *y = b.opaque;
    for (size_t i = 0; i < PARTS; i++)
        if (strcmp(x->parts[i], y->parts[i]) != 0)
            return false;
    return true;
}

static struct cel_value is_url(const struct cel__call *call)
{
    return cel__bool(!cel__url_fault(call->run, call->args[0]));
}

static struct cel_value to_url(const struct cel__call *call)
{
    struct url *url = cel__alloc(call->run, sizeof(*url));
    const char *fault = cel__url_fault(call->run, call->args[0]);
    if (fault || (fault = parse(call->run, url, call->args[0], false)))
        return cel_error(call->run, "URL parse error during conversion from string: %s", fault);
    return CEL__VALUE(CEL_URL, .len = call->args[0].len, .opaque = url);
}

static const char *part_of(const struct cel__call *call)
{
    cel__spend(call->run, call->args[0].len / 4);
    return ((const struct url *)call->args[0].opaque)->parts[call->variant];
}

static struct cel_value get(const struct cel__call *call)
{
    return unescape_string(call->run, part_of(call), '+');
}

/* A path that is properly escaped stays as it was written. */
static struct cel_value get_path(const struct cel__call *call)
{
    const char *path = part_of(call);
    if (!*skip(path, MARKS ":@[]/%"))
        return cel__str(path);
    struct cel_value bytes = unescape(call->run, path, '+');
    struct buf *out = cel__text(call->run);
    for (size_t i = 0; i < bytes.len; i++) {
        uint8_t byte = bytes.text[i];
        if (isalnum(byte) || (byte && strchr("-._~$&+,/:;=@", byte)))
            buf_putc(out, (char)byte);
        else
            buf_printf(out, "%%%02X", byte);
    }
    return cel__text_value(call->run);
}

/* Pairs that are malformed are left out. */
static struct cel_value get_query(const struct cel__call *call)
{
    struct cel_run *run = call->run;
    struct cel_value map = cel__container(run, CEL_MAP, 2);
    for (char *pair = cel__c_string(run, cel__str(part_of(call))), *next; *pair; pair = next) {
        next = cut(pair, '&');
        if (!*pair || strchr(pair, ';') || escape_fault(run, pair, false))
            continue;
        struct cel_value value = unescape_string(run, cut(pair, '='), ' ');
        struct cel_value key = unescape_string(run, pair, ' ');
        if (!cel__entry(run, map, key))
            cel__insert(run, &map, key, cel__container(run, CEL_LIST, 1));
        cel__append(run, cel__entry(run, map, key), value);
    }
    return map;
}

const struct cel__overload cel__urls[] = {
    {"url", {T_STRING}, CEL_T(URL), to_url, .price = PRICE_REWRITE},
    {"isURL", {T_STRING}, T_BOOL, .function = is_url},
    {".getScheme", {CEL_T(URL)}, T_STRING, get, .variant = SCHEME},
    {".getHost", {CEL_T(URL)}, T_STRING, get, .variant = HOST},
    {".getHostname", {CEL_T(URL)}, T_STRING, get, .variant = HOSTNAME},
    {".getPort", {CEL_T(URL)}, T_STRING, get, .variant = PORT},
    {".getEscapedPath", {CEL_T(URL)}, T_STRING, get_path, .variant = PATH},
    {".getQuery", {CEL_T(URL)}, T_MAP(T_STRING, T_LIST(T_STRING)), get_query, .variant = QUERY},
    {0},
};
