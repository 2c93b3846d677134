/* See cluster_addresses.h. */
#include "helpers/cluster_addresses.h"

#include "base/ip_lenient.h"
#include "base/mem.h"
#include "base/trim.h"
#include "codec/json.h"

#include <string.h>

#define VALUE_MAX 253 /* of a DNS name */

/* Takes value over. */
static void add_once(json_t *values, json_t *value, size_t max)
{
    bool wanted = json_array_size(values) < max;
    for (size_t i = 0; wanted && i < json_array_size(values); i++)
        wanted = !json_equal(json_array_get(values, i), value);
    if (wanted)
        json_array_append(values, value);
    json_decref(value);
}

json_t *cluster_addresses_values(const json_t *configmap, const char *option, size_t max)
{
    const json_t *data = json_at(configmap, "data");
    json_t *values = json_array();
    size_t count;
    mem_auto const char **nodes = json_sorted_keys(data, &count);
    for (size_t i = 0; i < count; i++) {
        mem_auto char *text = mem_strdup(json_str_or_empty(data, nodes[i]));
        for (char *rest = text, *line; (line = strsep(&rest, "\n"));) {
            const char *name = strsep(&line, ":"), *value = line ? trim(line) : "";
            if (!strcmp(name, option) && *value && strlen(value) <= VALUE_MAX)
                add_once(values, json_string(value), max);
        }
    }
    return values;
}

bool cluster_address_can_float(const struct ip *address)
{
    bool unicast = address->bytes[0] && address->bytes[0] < (address->family == IP_V4 ? 224 : 255);
    return unicast && !ip_is_special(address);
}

json_t *cluster_addresses_vips(const json_t *configmap)
{
    json_auto_t *values = cluster_addresses_values(configmap, CLUSTER_ADDRESSES_VIP, CLUSTER_VIPS_MAX);
    json_t *vips = json_array();
    char text[IP_TEXT_MAX];
    struct ip ip;
    for (size_t i = 0; i < json_array_size(values); i++)
        if (ip_parse(&ip, json_string_value(json_array_get(values, i))) && cluster_address_can_float(&ip))
            add_once(vips, json_string(ip_print(text, &ip)), CLUSTER_VIPS_MAX);
    return vips;
}
