/* Decides at which ports of the nodes an IngressRouteTCP is served. See plan_internal.h. */
#include "ingress/traefik/plan_internal.h"

#include "ingress/settings.h"
#include "ingress/traefik/entry_points.h"
#include "ingress/traefik/values.h"

#include <strings.h>

#define NAMES_MAX (INGRESS_ENTRY_POINTS_MAX + 2) /* of one route */

/* A new string; NULL: it can be used. earlier: the names of the entry points before it, by their ports. */
static json_t *find_obstacle(const struct planning *p, const json_t *entry, const json_t *earlier)
{
    const int port = (int)json_int_or(0, entry, "port");
    json_auto_t *number = json_sprintf("%d", port);
    const char *other = json_str(earlier, json_string_value(number));
    if (!port)
        return json_string(json_str(entry, "refused") ?: "has no address");
    if (ingress_port_is_reserved(p->world, port))
        return json_sprintf("has port %d, which katena itself needs", port);
    if (other)
        return planning_text("has the same port as %.60s", other);
    if (json_at(entry, "proxyProtocol") && !json_bool_at(p->plan->settings, SETTING_PROXY_PROTOCOL))
        return json_string("has proxyProtocol, which needs the setting " SETTING_PROXY_PROTOCOL);
    return NULL;
}

void traefik_check_entry_points(struct planning *p)
{
    json_auto_t *earlier = json_object();
    const char *name;
    json_t *entry;
    json_object_foreach(json_at(p->traefik, "entryPoints"), name, entry)
    {
        json_auto_t *number = json_sprintf("%d", (int)json_int_or(0, entry, "port"));
        if (json_object_set_new(entry, "refused", find_obstacle(p, entry, earlier)))
            json_set_str(earlier, json_string_value(number), name);
    }
}

/* Why the route at hand cannot use an entry point; NULL: it can, at *port. */
static const char *find_port(const struct planning *p, const char *name, int *port)
{
    const json_t *entry = traefik_entry_point_find(json_at(p->traefik, "entryPoints"), name);
    *port = entry ? (int)json_int_or(0, entry, "port") : INGRESS_HTTPS_PORT;
    if (entry)
        return json_str(entry, "refused");
    if (!strcmp(name, "web"))
        return "serves only HTTP";
    if (strcmp(name, "websecure") != 0)
        return "is not declared in the HelmChartConfig " TRAEFIK_CONFIG_KEY ", or that has too many";
    if (json_bool_at(p->traefik, "websecure", "hidden"))
        return "is not exposed";
    return json_is_object(json_at(p->ingress, "spec", "tls")) ? NULL : "needs tls";
}

/* A new array, for a route that names none: those with asDefault, or else all but the two that the chart has
 * for Traefik's dashboard and metrics. */
static json_t *default_names(const struct planning *p)
{
    json_auto_t *all = json_pack("[s]", "websecure"), *chosen = json_array();
    const char *name;
    const json_t *entry;
    if (json_bool_at(p->traefik, "websecure", "asDefault"))
        json_array_extend(chosen, all);
    json_object_foreach(json_at(p->traefik, "entryPoints"), name, entry)
    {
        if (json_bool_at(entry, "asDefault"))
            json_array_append_new(chosen, json_string(name));
        if (strcasecmp(name, "traefik") != 0 && strcasecmp(name, "metrics") != 0)
            json_array_append_new(all, json_string(name));
    }
    return json_incref(json_array_size(chosen) || json_bool_at(p->traefik, "web", "asDefault") ? chosen
                                                                                               : all);
}

json_t *traefik_choose_ports(struct planning *p)
{
    json_t *named = json_at(p->ingress, "spec", "entryPoints"), *ports = json_array();
    const bool by_default = kube_equal(named, NULL);
    json_auto_t *names = by_default ? default_names(p) : json_incref(named);
    for (size_t i = 0; i < json_array_size(names) && i < NAMES_MAX; i++) {
        int port;
        const char *name = json_or_empty_(json_array_get(names, i)), *obstacle = find_port(p, name, &port);
        if (obstacle && !by_default)
            planning_fault(p, "Refused", "it is not served there: the entry point %.60s %s", name, obstacle);
        if (!obstacle && !ingress_ports_have(ports, port))
            json_array_append_new(ports, json_integer(port));
    }
    if (json_array_size(names) > NAMES_MAX)
        planning_fault(p, "Refused", "it is served only at its first %d entry points", NAMES_MAX);
    if (!json_array_size(ports) && (by_default || !json_is_array(named)))
        planning_fault(p, "Refused",
                       "it is not served: it needs tls and the entry point websecure, or an entry point that "
                       "the HelmChartConfig " TRAEFIK_CONFIG_KEY " exposes");
    return ports;
}
