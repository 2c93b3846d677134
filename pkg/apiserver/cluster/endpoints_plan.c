/* Decides which addresses belong in which list of endpoints. See endpoints.h. Pure. */
#include "cluster/endpoints.h"

#include "codec/json.h"

#include <string.h>

#define SERVICE "kubernetes"

static int port_of(const json_t *list)
{
    return (int)json_int_or(0, list, "port");
}

static bool has_ip(const json_t *list, const char *ip)
{
    size_t i;
    const json_t *value;
    json_array_foreach(json_at(list, "ips"), i, value)
    {
        if (!strcmp(json_or_empty_(value), ip))
            return true;
    }
    return false;
}

/* Whether one of these lists has the address with this port. */
static bool is_listed(const json_t *lists, const char *ip, int port)
{
    size_t i;
    const json_t *list;
    json_array_foreach(lists, i, list)
    {
        if (port_of(list) == port && has_ip(list, ip))
            return true;
    }
    return false;
}

static json_t *new_list(const char *name, int port)
{
    return json_pack("{s:s, s:i, s:[]}", "name", name, "port", port, "ips");
}

/* Appends what stays of a list. */
static void append_rest(json_t *plan, const json_t *list, const struct endpoints_view *view)
{
    size_t i;
    const json_t *value;
    int port = port_of(list);
    json_t *rest = new_list(json_str_or_empty(list, "name"), port);
    json_array_append_new(plan, rest);
    json_array_foreach(json_at(list, "ips"), i, value)
    {
        const char *ip = json_or_empty_(value);
        bool own = port == view->port && !strcmp(ip, view->ip);
        if ((own || view->stays(view->arg, ip, port)) && !is_listed(plan, ip, port))
            json_array_append(json_object_get(rest, "ips"), (json_t *)value);
    }
}

/* The list for the own address: one of its port, else the Service's own when nobody is in that, else a new
 * one. */
static json_t *home(json_t *plan, int port)
{
    size_t i;
    json_t *list;
    bool taken = false;
    json_array_foreach(plan, i, list)
    {
        if (port_of(list) == port)
            return list;
        taken |= !strcmp(json_str_or_empty(list, "name"), SERVICE) && json_array_size(json_at(list, "ips"));
    }
    json_auto_t *name = taken ? json_sprintf(ENDPOINTS_SLICE, port) : json_string(SERVICE);
    list = new_list(json_string_value(name), port);
    json_array_append_new(plan, list);
    return list;
}

json_t *endpoints_plan(const json_t *lists, const struct endpoints_view *view)
{
    json_t *plan = json_array();
    size_t i;
    const json_t *list;
    json_array_foreach(lists, i, list) append_rest(plan, list, view);
    if (*view->ip && !is_listed(plan, view->ip, view->port))
        json_array_append_new(json_object_get(home(plan, view->port), "ips"), json_string(view->ip));
    for (i = json_array_size(plan); i-- > 0;)
        if (!json_array_size(json_at(json_array_get(plan, i), "ips")))
            json_array_remove(plan, i);
    return plan;
}
