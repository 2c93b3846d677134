/* See filter.h. A member has the same syntax in all filters, so members are checked by their names. */
#include "ingress/filter/filter.h"

#include "base/ip.h"
#include "base/mem.h"
#include "codec/json.h"

#include <strings.h>

#define ALNUM "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define TOKEN_MAX 128
#define TEXT_MAX 8192
#define LIST_MAX 100

static bool consists_of(const json_t *value, const char *characters, size_t max)
{
    size_t len = json_string_length(value);
    return len && len <= max && strspn(json_string_value(value), characters) == len;
}

bool ingress_is_token(const json_t *value)
{
    return consists_of(value, ALNUM "-_.", TOKEN_MAX);
}

/* A header that delimits messages would let one request or response pass for two. */
static bool is_header(const json_t *value)
{
    static const char *const reserved[] = {"connection", "content-length", "keep-alive", "proxy-connection",
                                           "te",         "trailer",        "upgrade",    "transfer-encoding"};
    for (size_t i = 0; i < sizeof(reserved) / sizeof(*reserved); i++)
        if (!strcasecmp(json_or_empty_(value), reserved[i]))
            return false;
    return ingress_is_token(value);
}

static bool is_text(const json_t *value)
{
    const size_t len = json_string_length(value);
    for (size_t i = 0; i < len; i++) {
        unsigned char c = (unsigned char)json_string_value(value)[i];
        if ((c < ' ' && c != '\t') || c == 0x7f)
            return false;
    }
    return len && len <= TEXT_MAX;
}

static bool is_quotable(const json_t *value)
{
    return is_text(value) && json_string_length(value) <= TOKEN_MAX &&
           !strpbrk(json_string_value(value), "\"\\");
}

static bool is_template_part(const json_t *value)
{
    return json_is_integer(value) || is_text(value);
}

static bool is_scheme(const json_t *value)
{
    return !strcmp(json_or_empty_(value), "http") || !strcmp(json_or_empty_(value), "https");
}

static bool is_origin(const json_t *value)
{
    return consists_of(value, ALNUM "-_.:/*[]+", 300) &&
           strchr(json_string_value(value), '*') == strrchr(json_string_value(value), '*');
}

static bool is_cookie_name(const json_t *value)
{
    return ingress_is_token(value) || !strcmp(json_or_empty_(value), "*");
}

static bool is_cookie_attribute(const json_t *value)
{
    return consists_of(value, ALNUM "-_.~/=%", 300);
}

static bool is_redirect_code(const json_t *value)
{
    int64_t code = json_int_or_(0, value);
    return (code >= 301 && code <= 303) || code == 307 || code == 308;
}

static bool is_port(const json_t *value)
{
    return json_int_or_(0, value) >= 1 && json_int_or_(0, value) <= UINT16_MAX;
}

static bool is_depth(const json_t *value)
{
    return json_int_or_(0, value) >= 1 && json_int_or_(0, value) <= 9;
}

static bool is_count(const json_t *value)
{
    return json_int_or_(0, value) >= 1 && json_int_or_(0, value) <= INT32_MAX;
}

static bool is_amount(const json_t *value)
{
    return json_int_or_(0, value) >= 1 && json_int_or_(0, value) <= INT64_C(1) << 52;
}

static const struct syntax {
    const char *members; /* each between spaces */
    bool (*accepts)(const json_t *value);
    bool is_list;
    const char *expected;
} syntaxes[] = {
    {" name userHeader keyHeader ", is_header, false, "the name of a header that may be changed"},
    {" copyHeaders ", is_header, true, "the name of a header that may be changed"},
    {" sendHeaders ", ingress_is_token, true, "the name of a header"},
    {" value location replacement host target signIn ", is_template_part, true,
     "a text of at most 8 KiB without control characters"},
    {" methods headers expose ", is_text, false, "a text of at most 8 KiB without control characters"},
    {" realm ", is_quotable, false, "a short text without quotes and backslashes"},
    {" method ", ingress_is_token, false, "an HTTP method"},
    {" scheme ", is_scheme, false, "http or https"},
    {" origins ", is_origin, true, "an origin, such as https://shop.example"},
    {" cookie ", ingress_is_token, false, "the name of a cookie"},
    {" cookies ", is_cookie_name, true, "the name of a cookie"},
    {" attributes ", is_cookie_attribute, true, "an attribute of a cookie"},
    {" code ", is_redirect_code, false, "301, 302, 303, 307 or 308"},
    {" port ", is_port, false, "a port"},
    {" depth ", is_depth, false, "a depth from 1 to 9"},
    {" burst limit maxAge millis ", is_count, false, "a positive number"},
    {" bytes intervalMicros ", is_amount, false, "a positive number"},
};

static int refuse(const json_t *value, const struct syntax *syntax, struct err *err)
{
    mem_auto char *text = json_dumps(value, JSON_ENCODE_ANY | JSON_ENSURE_ASCII);
    return err_set(err, ERR_INVALID, "%.60s is not %s", text ?: "a value", syntax->expected);
}

static int check_member(const char *name, const json_t *value, struct err *err)
{
    mem_auto char *word = mem_printf(" %s ", name);
    const struct syntax *syntax = syntaxes, *end = syntaxes + sizeof(syntaxes) / sizeof(*syntaxes);
    while (syntax < end && !strstr(syntax->members, word))
        syntax++;
    if (syntax == end)
        return 0;
    if (!syntax->is_list)
        return syntax->accepts(value) ? 0 : refuse(value, syntax, err);
    if (!json_is_array(value) || json_array_size(value) > LIST_MAX)
        return err_set(err, ERR_INVALID, "a list of at most %d entries is expected", LIST_MAX);
    for (size_t i = 0; i < json_array_size(value); i++)
        if (!syntax->accepts(json_array_get(value, i)))
            return refuse(json_array_get(value, i), syntax, err);
    return 0;
}

enum ingress_filter_type ingress_filter_type(const json_t *filter)
{
    return (enum ingress_filter_type)json_int_or(FILTER_TYPES, filter, "type");
}

size_t ingress_filters_count(const json_t *filters, enum ingress_filter_type type)
{
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(filters); i++)
        count += ingress_filter_type(json_array_get(filters, i)) == type;
    return count;
}

int ingress_filter_add(json_t *filters, enum ingress_filter_type type, json_t *members, struct err *err)
{
    json_auto_t *filter = members;
    const char *name;
    const json_t *value;
    if (!filter)
        return ERR_INVALID;
    if (json_array_size(filters) >= INGRESS_FILTERS_MAX)
        return err_set(err, ERR_INVALID, "at most %d headers, redirects and other steps are possible",
                       INGRESS_FILTERS_MAX);
    if (type == FILTER_IN_FLIGHT && ingress_filters_count(filters, type) == INGRESS_IN_FLIGHT_MAX)
        return err_set(err, ERR_INVALID, "an Ingress may have %d limits of concurrent requests",
                       INGRESS_IN_FLIGHT_MAX);
    json_object_foreach(filter, name, value)
    {
        if (check_member(name, value, err))
            return ERR_INVALID;
    }
    json_set_int(filter, "type", type);
    json_array_append(filters, filter);
    return 0;
}

bool ingress_filters_restrict(const json_t *filters)
{
    static const enum ingress_filter_type types[] = {FILTER_ALLOW,      FILTER_DENY,
                                                     FILTER_BASIC_AUTH, FILTER_FORWARD_AUTH,
                                                     FILTER_RATE_LIMIT, FILTER_IN_FLIGHT};
    for (size_t i = 0; i < sizeof(types) / sizeof(*types); i++)
        if (ingress_filters_count(filters, types[i]))
            return true;
    return false;
}

json_t *ingress_words(const char *text)
{
    static const char separators[] = ", \t\r\n";
    json_t *words = json_array();
    for (const char *at = text ?: ""; *(at += strspn(at, separators)); at += strcspn(at, separators))
        json_array_append_new(words, json_stringn(at, strcspn(at, separators)));
    return words;
}

json_t *ingress_networks(const json_t *words)
{
    json_auto_t *networks = json_array();
    char text[IP_TEXT_MAX];
    struct ip network;
    if (!json_array_size(words) || json_array_size(words) > INGRESS_NETWORKS_MAX)
        return NULL;
    for (size_t i = 0; i < json_array_size(words); i++) {
        const char *word = json_string_value(json_array_get(words, i));
        if (!ip_parse_network(&network, word) && !ip_parse(&network, word))
            return NULL;
        json_array_append_new(networks, json_string(ip_print_network(text, &network)));
    }
    return json_incref(networks);
}
