/* The shapes and the syntax of the values of katena server's options. See server_options.h. */
#include "server_options.h"
#include "settings.h"

#include "base/ip.h"
#include "base/mem.h"
#include "base/trim.h"
#include "codec/json.h"
#include "pki/pki.h"

#include <ctype.h>
#include <netdb.h>
#include <string.h>

#define DIGITS "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define SEPARATORS ", \t\r\n"
#define NAME_MAX_LEN 253

/* ---- single values ---- */

static bool is_address(const char *text)
{
    struct ip address;
    return ip_parse(&address, text);
}

/* With a zone, too. */
static bool is_socket_address(const char *text)
{
    struct addrinfo *info = NULL;
    if (getaddrinfo(text, NULL, &(struct addrinfo){.ai_flags = AI_NUMERICHOST}, &info) == 0) {
        freeaddrinfo(info);
        return true;
    }
    return false;
}

static bool is_address_pair(const char *text)
{
    struct ip_pair pair;
    return ip_pair_parse(&pair, text);
}

static bool is_network_pair(const char *text)
{
    struct ip_pair pair;
    return ip_pair_parse_networks(&pair, text);
}

/* As resolvers take them, which is more than RFC 1123 does. */
static bool is_name(const char *text)
{
    for (const char *p = text; *p; p++)
        if (isascii(*p) && !strchr(LETTERS DIGITS "-_.", *p))
            return false;
    return text[strspn(text, DIGITS ".")] && *text != '.' && !strstr(text, "..") &&
           strlen(text) <= NAME_MAX_LEN;
}

/* Cuts HOST, HOST:PORT, [ADDRESS] or [ADDRESS]:PORT down to the host. NULL: it is none of them. */
static char *cut_host(char *text)
{
    char *close = *text == '[' ? strchr(text, ']') : NULL;
    char *port = close                                     ? close + 1
                 : strchr(text, ':') == strrchr(text, ':') ? strchrnul(text, ':')
                                                           : strchr(text, '\0');
    char *end = port;
    long number = *port == ':' && isdigit((unsigned char)port[1]) ? strtol(port + 1, &end, 10) : 1;
    if (*end || number < 1 || number > UINT16_MAX)
        return NULL;
    *(close ?: port) = '\0';
    return close ? text + 1 : text;
}

static bool is_host_and_port(const char *text)
{
    mem_auto char *copy = mem_strdup(text);
    const char *host = cut_host(copy);
    return host && (is_name(host) || is_socket_address(host));
}

/* The same for https://HOST:PORT/, of which all but the host may be left out. */
static char *cut_server(char *text)
{
    if (!strncmp(text, "https://", strlen("https://")))
        text += strlen("https://");
    char *slash = strchrnul(text, '/');
    if (*slash && slash[1])
        return NULL;
    *slash = '\0';
    return cut_host(text);
}

static bool is_server(const char *text)
{
    mem_auto char *copy = mem_strdup(text);
    const char *host = cut_server(copy);
    return host && (is_name(host) || is_socket_address(host));
}

static bool is_certificate_name(const char *text)
{
    return is_address(text) || is_name(strncmp(text, "*.", 2) != 0 ? text : text + 2);
}

static bool is_sysctl_pattern(const char *text)
{
    const char *rest = text + strspn(text, LETTERS DIGITS "-_./");
    return !*rest || !strcmp(rest, "*");
}

static bool is_not_empty(const char *text)
{
    return *text;
}

static bool is_kubeconfig_name(const char *text)
{
    return *text && !text[strspn(text, PKI_KUBECONFIG_NAME)];
}

static bool is_socket_path(const char *text)
{
    const char *path = strncmp(text, "unix://", strlen("unix://")) != 0 ? text : text + strlen("unix://");
    return *path && !strstr(path, "://");
}

const struct option_syntax syntax_address = {is_address, "an IP address"};
const struct option_syntax syntax_socket_address = {is_socket_address, "an IP address"};
const struct option_syntax syntax_address_pair = {
    is_address_pair, "an IP address, or one for each IP family separated by a comma"};
const struct option_syntax syntax_pod_networks = {
    is_network_pair, "a CIDR, or one for each IP family, such as 10.42.0.0/16,fd00:42::/56"};
const struct option_syntax syntax_service_networks = {
    is_network_pair, "a CIDR, or one for each IP family, such as 10.43.0.0/16,fd00:43::/112"};
const struct option_syntax syntax_host_and_port = {is_host_and_port, "HOST or HOST:PORT"};
const struct option_syntax syntax_servers = {is_server, "https://HOST:PORT, or several separated by commas"};
const struct option_syntax syntax_certificate_name = {
    is_certificate_name, "names such as barn.example or *.barn.example, and IP addresses"};
const struct option_syntax syntax_sysctl = {is_sysctl_pattern,
                                            "names such as net.core.somaxconn or kernel.msg*"};
const struct option_syntax syntax_path = {is_not_empty, "a path"};
const struct option_syntax syntax_name = {is_not_empty, "a name"};
const struct option_syntax syntax_kubeconfig_name = {is_kubeconfig_name,
                                                     "letters, digits, spaces and -_.:@/+"};
const struct option_syntax syntax_socket_path = {is_socket_path, "the path of a socket, or unix://PATH"};

/* ---- bringing values into their form ---- */

/* Where the values of one option are collected. */
struct collector {
    json_t *settings;
    const char *name, *where;
};

static void add(const struct collector *c, const char *value)
{
    settings_add(c->settings, c->name, value, c->where);
}

/* People paste the server's URL into tls-san. */
static void add_items(const struct collector *c, char *text)
{
    char *rest = NULL;
    for (char *item = strtok_r(text, SEPARATORS, &rest); item; item = strtok_r(NULL, SEPARATORS, &rest)) {
        mem_auto char *copy = mem_strdup(item);
        const char *host = !strcmp(c->name, "tls-san") ? cut_server(copy) : NULL;
        add(c, host && is_certificate_name(host) ? host : item);
    }
}

static void add_joined(const struct collector *c, const struct server_option *option, char *text)
{
    buf_auto struct buf own = BUF_INIT;
    char *rest = NULL;
    for (char *item = strtok_r(text, SEPARATORS, &rest); item; item = strtok_r(NULL, SEPARATORS, &rest))
        buf_printf(&own, "%s%s", own.len ? "," : "", item);
    const char *before = settings_last(c->settings, c->name);
    mem_auto char *both = before && own.len ? mem_printf("%s,%s", before, own.data) : NULL;
    bool adds = both && (c->where || option->shape == SHAPE_ADDING ||
                         (option->shape == SHAPE_PAIR && option->syntax->fits(both)));
    if (own.len || !c->where)
        json_object_del(c->settings, c->name);
    if (own.len)
        add(c, adds ? both : own.data);
}

/* A comma within a URL separates only before another URL, and never in a query. */
static void add_receivers(const struct collector *c, char *text)
{
    for (char *comma = strchr(text, ','); comma; comma = strchr(comma + 1, ',')) {
        const char *next = comma + 1 + strspn(comma + 1, " ");
        size_t len = (size_t)(comma - text);
        bool url_follows =
            !strncmp(next, "http://", strlen("http://")) || !strncmp(next, "https://", strlen("https://"));
        if (memchr(text, '/', len) && comma[1] != ' ' && (!url_follows || memchr(text, '?', len)))
            continue;
        *comma = '\0';
        add(c, trim(text));
        text = comma + 1;
    }
    add(c, trim(text));
}

static void add_argument(const struct collector *c, const char *text)
{
    const char *equals = strchrnul(text, '=');
    size_t len = (size_t)(equals - text);
    if (!*equals || (!memmem(text, len + 1, "-file=", 6) && !memmem(text, len + 1, "-path=", 6))) {
        add(c, text);
        return;
    }
    mem_auto char *path = settings_path(equals + 1), *argument = mem_printf("%.*s=%s", (int)len, text, path);
    add(c, argument);
}

static void add_value(const struct collector *c, const struct server_option *option, const char *value)
{
    mem_auto char *text = option->shape == SHAPE_PATH ? settings_path(value) : mem_strdup(value);
    if (option->shape == SHAPE_PATH)
        add(c, text);
    else if (option->shape == SHAPE_WORD || option->shape == SHAPE_FLAG)
        add(c, trim(text));
    else if (option->shape == SHAPE_REPEATED)
        add_items(c, text);
    else if (option->shape == SHAPE_RECEIVERS)
        add_receivers(c, text);
    else if (option->shape == SHAPE_ARGUMENTS)
        add_argument(c, trim(text));
    else
        add_joined(c, option, text);
}

json_t *server_forms_apply(json_t *written)
{
    static const struct server_option unknown = {.shape = SHAPE_WORD};
    json_t *settings = json_object(), *values, *setting;
    const char *name;
    size_t i;
    json_object_foreach(written, name, values)
    {
        json_array_foreach(values, i, setting)
            add_value(&(struct collector){settings, name, json_str(setting, "where")},
                      server_option_find(name) ?: &unknown, json_str_or_empty(setting, "value"));
    }
    return settings;
}

/* ---- checking ---- */

int server_form_check(const struct server_option *option, const char *text, struct err *err)
{
    const struct option_syntax *syntax = option->syntax;
    mem_auto char *copy = mem_strdup(text);
    for (char *rest = copy, *item; syntax && (item = strsep(&rest, option->shape == SHAPE_LIST ? "," : ""));)
        if (!syntax->fits(item))
            return err_set(err, ERR_INVALID, "takes %s, not \"%s\"", syntax->takes, item);
    return 0;
}
