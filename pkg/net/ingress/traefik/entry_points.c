/* See entry_points.h. */
#include "ingress/traefik/entry_points.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "ingress/plan.h"

#include <strings.h>

#define FOR_UDP "is for UDP: use a Service of type LoadBalancer"
#define FOR_ONE_ADDRESS "is for a single address, which is not supported"

json_t *traefik_entry_point_find(const json_t *entry_points, const char *name)
{
    const char *declared;
    json_t *entry;
    json_object_foreach((json_t *)entry_points, declared, entry)
    {
        if (!strcasecmp(declared, name))
            return entry;
    }
    return NULL;
}

/* NULL: it is one of the two that always exist, or there are too many. */
static json_t *declare(json_t *entry_points, const char *name)
{
    json_t *entry = traefik_entry_point_find(entry_points, name);
    if (entry || !strcasecmp(name, "web") || !strcasecmp(name, "websecure") ||
        json_object_size(entry_points) == INGRESS_ENTRY_POINTS_MAX)
        return entry;
    return json_object_ensure(entry_points, name);
}

static bool is_any_address(const char *host)
{
    return !*host || !strcmp(host, "0.0.0.0") || !strcmp(host, "::") || !strcmp(host, "[::]");
}

/* 0: it is not a number, or is followed by something else. */
static int64_t parse_number(const char *text)
{
    return text[strspn(text, "0123456789")] ? 0 : strtoll(text, NULL, 10);
}

/* refusal: NULL for none. */
static void set_port(json_t *entry, int64_t port, const char *refusal)
{
    if (!refusal && (port < 1 || port > UINT16_MAX))
        refusal = "has no valid port";
    if (refusal)
        json_set_str(entry, "refused", refusal);
    else
        json_set_int(entry, "port", port);
}

/* ---- the values of the chart ---- */

static int64_t number_at(const json_t *port, const char *member)
{
    return json_int_or(0, port, member) ?: parse_number(json_str_or_empty(port, member));
}

static bool is_in_service(const json_t *port, bool by_default)
{
    const json_t *expose = json_at(port, "expose", "default") ?: json_at(port, "expose");
    return json_is_boolean(expose) ? json_is_true(expose) : by_default;
}

bool traefik_port_is_exposed(const json_t *port, bool on_host)
{
    return !json_is_null(port) &&
           (is_in_service(port, true) || on_host || !kube_equal(json_at(port, "hostPort"), NULL));
}

/* Unlike the chart's own two, such a port is in the Service only if it asks for that. */
static void read_port(json_t *entry, const json_t *port, bool on_host)
{
    const int64_t own = number_at(port, "port"), of_host = number_at(port, "hostPort");
    if (strcasecmp(json_str(port, "protocol") ?: "TCP", "TCP") != 0)
        set_port(entry, 0, FOR_UDP);
    else if (is_in_service(port, false))
        set_port(entry, number_at(port, "exposedPort") ?: own, NULL);
    else if (!on_host && !of_host)
        set_port(entry, 0, "is not exposed: set its expose.default to true");
    else
        set_port(entry, of_host ?: own,
                 is_any_address(json_str_or_empty(port, "hostIP")) ? NULL : FOR_ONE_ADDRESS);
    json_object_set(entry, "asDefault", json_at(port, "asDefault"));
    if (json_array_size(json_at(port, "proxyProtocol", "trustedIPs")) ||
        json_bool_at(port, "proxyProtocol", "insecure"))
        json_object_set_new(entry, "proxyProtocol", json_true());
}

json_t *traefik_entry_points_read(const json_t *values)
{
    json_t *entry_points = json_object(), *port;
    const char *name;
    json_object_foreach(json_at(values, "ports"), name, port)
    {
        json_t *entry = json_is_object(port) ? declare(entry_points, name) : NULL;
        if (entry && !json_object_size(entry))
            read_port(entry, port, json_bool_at(values, "hostNetwork"));
    }
    return entry_points;
}

/* ---- Traefik's own options ---- */

/* The form is [HOST]:PORT[/PROTOCOL]. What the chart's values say of the port comes first, because clients
 * use the chart's Service. */
static void read_address(json_t *entry, const char *address)
{
    mem_auto char *copy = mem_strdup(address);
    char *protocol = copy, *host = strsep(&protocol, "/"), *colon = strrchr(host, ':');
    if (json_at(entry, "port") || json_at(entry, "refused"))
        return;
    if (colon)
        *colon = '\0';
    const char *refusal = strcasecmp(protocol ?: "tcp", "tcp") != 0 ? FOR_UDP
                          : colon && !is_any_address(host) ? FOR_ONE_ADDRESS
                                                           : NULL;
    set_port(entry, colon ? parse_number(colon + 1) : 0, refusal);
}

/* The separator is a dot in an argument, and an underscore in a variable. */
void traefik_entry_points_set(json_t *entry_points, const char *option, const char *value, bool is_on)
{
    const size_t len = strcspn(option, strchr(option, '.') ? "." : "_");
    mem_auto char *name = mem_strndup(option, len);
    const char *member = option + len + !!option[len];
    json_t *entry = declare(entry_points, name);
    if (!entry)
        return;
    if (!strcasecmp(member, "address"))
        read_address(entry, value);
    else if (!strcasecmp(member, "asDefault"))
        json_object_set_new(entry, "asDefault", json_boolean(is_on));
    else if (!strncasecmp(member, "proxyProtocol", strlen("proxyProtocol")) &&
             strcasecmp(value, "false") != 0)
        json_object_set_new(entry, "proxyProtocol", json_true());
}
