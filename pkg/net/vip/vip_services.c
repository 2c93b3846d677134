/* See vip_services.h. */
#include "vip/vip_services.h"

#include "client/kube.h"
#include "codec/json.h"
#include "helpers/network.h"

#include <string.h>

void vip_services_free(struct vip_services *s)
{
    json_decref(s->reserved);
    json_decref(s->services);
    json_decref(s->slices);
}

/* Takes fact over; NULL removes. */
static bool store(json_t **map, const json_t *object, json_t *fact)
{
    char key[KUBE_KEY_MAX];
    kube_key(key, object);
    *map = *map ?: json_object();
    if (!fact)
        return json_object_del(*map, key) == 0;
    bool changed = !json_equal(json_object_get(*map, key), fact);
    json_object_set_new(*map, key, fact);
    return changed;
}

bool vip_services_service(struct vip_services *s, const json_t *service, bool gone)
{
    if (gone || !kube_condition(service, ADDRESS_POOL_CONDITION))
        return store(&s->services, service, NULL);
    const char *policy = json_str_or_empty(service, "spec", "externalTrafficPolicy");
    json_t *addresses = json_array(), *entry;
    size_t i;
    json_array_foreach(json_at(service, "status", "loadBalancer", "ingress"), i, entry)
        json_array_append_new(addresses, json_string(json_str_or_empty(entry, "ip")));
    return store(&s->services, service,
                 json_pack("{so sb}", "addresses", addresses, "localOnly", !strcmp(policy, "Local")));
}

bool vip_services_slice(struct vip_services *s, const json_t *slice, bool gone)
{
    const char *service = gone ? NULL : kube_label(slice, "kubernetes.io/service-name");
    bool local = false;
    json_t *endpoint;
    size_t i;
    json_array_foreach(service ? json_at(slice, "endpoints") : NULL, i, endpoint)
    {
        local |= !strcmp(json_str_or_empty(endpoint, "nodeName"), s->node_name) &&
                 network_endpoint_serves(endpoint);
    }
    return store(&s->slices, slice, local ? json_sprintf("%s/%s", kube_namespace(slice), service) : NULL);
}

bool vip_services_own_node(struct vip_services *s, const json_t *node, bool gone)
{
    bool before = s->excluded;
    s->excluded = gone || kube_label(node, NETWORK_EXCLUDE_BALANCERS);
    return s->excluded != before;
}

json_t *vip_services_addresses(const struct vip_services *s)
{
    json_auto_t *local = json_object();
    json_t *all = json_object(), *fact, *address;
    char text[IP_TEXT_MAX];
    const char *key;
    struct ip ip;
    size_t i;
    json_object_foreach(s->slices, key, fact) json_object_set_new(local, json_or_empty_(fact), json_true());
    json_object_foreach(s->services, key, fact)
    {
        bool serves = !s->excluded && (!json_bool_at(fact, "localOnly") || json_object_get(local, key));
        json_array_foreach(json_at(fact, "addresses"), i, address)
        {
            if (!ip_parse(&ip, json_string_value(address)) || !address_pools_have(&s->pools, NULL, &ip) ||
                json_object_get(s->reserved, ip_print(text, &ip)))
                continue;
            const json_t *shared = json_object_get(all, text);
            if (shared || json_object_size(all) < ADDRESS_POOL_ASSIGNED_MAX)
                json_object_set_new(all, text, json_boolean(serves && !json_is_false(shared)));
        }
    }
    return all;
}
