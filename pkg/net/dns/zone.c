/* See zone.h. */
#include "dns/zone.h"

#include "base/mem.h"
#include "codec/json.h"
#include "dns/records.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

/* ---- records by name and by object ---- */

static void drop_from_name(struct zone *z, const char *name, const char *object)
{
    json_t *by_object = json_object_get(z->names, name);
    json_object_del(by_object, object);
    if (json_object_size(by_object) == 0)
        json_object_del(z->names, name);
}

void zone_replace(struct zone *z, const char *object, json_t *records)
{
    json_auto_t *old = json_incref(json_object_get(z->objects, object));
    const char *name;
    json_t *list;
    if (records && json_equal(old, records)) {
        json_decref(records);
        return;
    }
    json_object_foreach(old, name, list) drop_from_name(z, name, object);
    json_object_foreach(records, name, list)
        json_object_set(json_object_ensure(z->names, name), object, list);
    if (records)
        json_object_set_new(z->objects, object, records);
    else
        json_object_del(z->objects, object);
}

/* ---- the zone ---- */

void zone_init(struct zone *z)
{
    *z = (struct zone){.names = json_object(), .objects = json_object()};
    zone_replace(z, "", records_of_zone());
}

void zone_free(struct zone *z)
{
    json_decref(z->names);
    json_decref(z->objects);
}

void zone_add_network(struct zone *z, const char *cidr)
{
    struct pod_ranges ranges;
    pod_ranges_parse(&ranges, cidr);
    for (const struct ip_pair *pair = ranges.items; pair < ranges.items + ranges.count; pair++)
        for (size_t i = 0; i < pair->count && z->network_count < ZONE_NETWORKS_MAX; i++)
            z->networks[z->network_count++] = pair->items[i];
}

void zone_key(char out[ZONE_KEY_MAX], enum zone_kind kind, const json_t *object)
{
    out[0] = "sepn"[kind];
    kube_key(out + 1, object);
}

json_t *zone_records(enum zone_kind kind, const json_t *object)
{
    static json_t *(*const records_of[])(const json_t *object) = {records_of_service, records_of_slice,
                                                                  records_of_pod, records_of_node};
    return records_of[kind](object);
}

bool zone_owns(const struct zone *z, const char *name)
{
    struct ip address;
    /* A resolver tries a Service's full name with each search domain of the host first. Sent out, that
     * question would fail while the uplink is down, and musl ends its search at a failure. */
    const char *domain = resolver_cluster_domain();
    char inner[NAME_MAX_SIZE];
    snprintf(inner, sizeof(inner), "%s.%s.", strcmp(domain, CLUSTER_DOMAIN) != 0 ? ".svc" : "", domain);
    if (name_within(name, domain) || strstr(name, inner))
        return true;
    if (!name_within(name, "arpa") || !name_parse_reverse(&address, name))
        return false;
    for (size_t i = 0; i < z->network_count; i++)
        if (ip_within(&address, &z->networks[i]))
            return true;
    return json_object_get(z->names, name) != NULL; /* an endpoint outside of the cluster */
}

/* Adds what is known of a name; returns whether anything is, beside that its endpoints count. */
static bool collect(json_t *out, const struct zone *z, const char *name, bool *endpoints)
{
    const char *object;
    json_t *list, *record;
    size_t i;
    bool there = false;
    json_object_foreach(json_object_get(z->names, name), object, list)
    {
        there |= json_array_size(list) == 0;
        json_array_foreach(list, i, record)
        {
            bool marks = !strcmp(json_string_value(record), RECORDS_ENDPOINTS);
            there |= !marks;
            *endpoints |= marks;
            if (!marks)
                json_object_set_new(out, json_string_value(record), json_true());
        }
    }
    return there;
}

/* The number of the port "_http._tcp" in a list of RECORDS_PORTS; "": "_tcp" is the protocol of one; NULL:
 * neither. */
static const char *find_port(const json_t *ports, const char *label)
{
    size_t len = strlen(label), i;
    bool whole = strchr(label, '.') != NULL;
    json_t *port;
    json_array_foreach(ports, i, port)
    {
        const char *text = whole ? json_string_value(port) : strchr(json_string_value(port), '.') + 1;
        if (!strncmp(text, label, len) && text[len] == ' ')
            return whole ? text + len + 1 : "";
    }
    return NULL;
}

/* Adds the SRV records of a name that begins with an underscore; returns whether the name is there. */
static bool collect_ports(json_t *out, const struct zone *z, const char *name)
{
    const char *dot = strchr(name, '.'), *object;
    dot = dot && dot[1] == '_' ? strchr(dot + 1, '.') : dot;
    if (!dot)
        return false;
    json_auto_t *ignored = json_object();
    bool headless = false, there = false;
    collect(ignored, z, dot + 1, &headless);
    mem_auto char *label = mem_strndup(name, (size_t)(dot - name));
    mem_auto char *of_ports = mem_printf(RECORDS_PORTS "%s%s", headless ? RECORDS_ENDPOINTS : "", dot + 1);
    mem_auto char *of_targets = mem_printf(RECORDS_TARGETS "%s", of_ports + strlen(RECORDS_PORTS));
    json_t *ports, *target;
    size_t i;
    json_object_foreach(json_object_get(z->names, of_ports), object, ports)
    {
        const char *number = find_port(ports, label);
        there |= number != NULL;
        json_array_foreach(number && *number ? json_at(z->names, of_targets, object) : NULL, i, target)
        {
            mem_auto char *record = mem_printf("SRV 0 100 %s %s.", number, json_string_value(target));
            json_object_set_new(out, record, json_true());
        }
    }
    return there;
}

json_t *zone_find(const struct zone *z, const char *name)
{
    json_t *out = json_object();
    bool endpoints = false,
         there = *name == '_' ? collect_ports(out, z, name) : collect(out, z, name, &endpoints);
    if (endpoints) {
        mem_auto char *theirs = mem_printf(RECORDS_ENDPOINTS "%s", name);
        there |= collect(out, z, theirs, &endpoints);
    }
    const size_t len = strlen(RECORDS_INGRESS_SERVICE);
    if (!there && !strncmp(name, RECORDS_INGRESS_SERVICE, len) &&
        !strcmp(name + len, resolver_cluster_domain()))
        there = collect(out, z, RECORDS_INGRESS, &endpoints);
    if (there)
        return out;
    json_decref(out);
    return NULL;
}

json_t *zone_find_node(const struct zone *z, const char *name)
{
    char key[NAME_MAX_SIZE + 1];
    snprintf(key, sizeof(key), RECORDS_NODE "%s", name);
    return json_object_get(z->names, key) ? zone_find(z, key) : NULL;
}
