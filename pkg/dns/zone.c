/* See zone.h. */
#include "dns/zone.h"

#include "base/mem.h"
#include "client/kube.h"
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

/* Replaces the records of an object by those in `records` (taken), {name: [record]}; NULL: none. */
static void replace(struct zone *z, const char *object, json_t *records)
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
    replace(z, "", records_of_zone());
}

void zone_free(struct zone *z)
{
    json_decref(z->names);
    json_decref(z->objects);
}

void zone_add_network(struct zone *z, const char *cidr)
{
    struct ip_pair pair;
    ip_pair_parse_networks(&pair, cidr);
    for (size_t i = 0; i < pair.count && z->network_count < ZONE_NETWORKS_MAX; i++)
        z->networks[z->network_count++] = pair.items[i];
}

static void object_key(char out[KUBE_KEY_MAX + 2], enum zone_kind kind, const json_t *object)
{
    out[0] = "sep"[kind];
    kube_key(out + 1, object);
}

void zone_set(struct zone *z, enum zone_kind kind, const json_t *object)
{
    static json_t *(*const records_of[])(const json_t *object) = {records_of_service, records_of_slice,
                                                                  records_of_pod};
    char key[KUBE_KEY_MAX + 2];
    object_key(key, kind, object);
    replace(z, key, records_of[kind](object));
}

void zone_remove(struct zone *z, enum zone_kind kind, const json_t *object)
{
    char key[KUBE_KEY_MAX + 2];
    object_key(key, kind, object);
    replace(z, key, NULL);
}

bool zone_owns(const struct zone *z, const char *name)
{
    struct ip address;
    if (name_within(name, CLUSTER_DOMAIN))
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

json_t *zone_find(const struct zone *z, const char *name)
{
    json_t *out = json_object();
    bool endpoints = false, there = collect(out, z, name, &endpoints);
    if (endpoints) {
        mem_auto char *theirs = mem_printf(RECORDS_ENDPOINTS "%s", name);
        there |= collect(out, z, theirs, &endpoints);
    }
    if (there)
        return out;
    json_decref(out);
    return NULL;
}
