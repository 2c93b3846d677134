/* See metered.h. */
#include "codec/metered.h"

#include "base/mem.h"
#include "codec/json.h"

#include <stdlib.h>
#include <string.h>

#define ZONE_LABEL "topology.kubernetes.io/zone"
#define ZONE_PREFIX "zone:"
#define DIGITS "0123456789"
#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyz-." DIGITS
#define ZONE_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZ_" NAME_CHARACTERS
#define LIMIT_DIGITS_MAX 9
#define LIMIT_MIN_BITS 16000 /* slower transfers would run into their timeouts */

static const char *label(const json_t *node, const char *name)
{
    return json_str_or_empty(node, "metadata", "labels", name);
}

static const char *annotation(const json_t *node, const char *name)
{
    return json_str_or_empty(node, "metadata", "annotations", name);
}

/* NULL: the item names a node. */
static const char *zone_of_item(const char *item)
{
    return strncmp(item, ZONE_PREFIX, strlen(ZONE_PREFIX)) ? NULL : item + strlen(ZONE_PREFIX);
}

static bool lists(const json_t *node, const json_t *peer)
{
    mem_auto char *list = mem_strdup(annotation(node, METERED_PEERS));
    for (char *rest = list, *item; (item = strsep(&rest, ", "));) {
        const char *zone = zone_of_item(item);
        const char *actual = zone ? label(peer, ZONE_LABEL) : json_str_or_empty(peer, "metadata", "name");
        if (*actual && !strcmp(zone ?: item, actual))
            return true;
    }
    return false;
}

static bool marks(const json_t *node, const json_t *peer)
{
    const char *value = label(node, METERED_LABEL), *zone = label(node, ZONE_LABEL);
    bool same_zone = *zone && !strcmp(zone, label(peer, ZONE_LABEL));
    return !strcmp(value, "true") || (!strcmp(value, "zone") && !same_zone) || lists(node, peer);
}

bool metered_node(const json_t *node)
{
    return marks(node, NULL);
}

bool metered_link(const json_t *a, const json_t *b)
{
    return marks(a, b) || marks(b, a);
}

static int64_t parse_limit(const char *text)
{
    static const struct {
        const char *suffix;
        int64_t factor;
    } units[] = {{"", 1},         {"k", 1000},     {"M", 1000000}, {"G", 1000000000},
                 {"Ki", 1 << 10}, {"Mi", 1 << 20}, {"Gi", 1 << 30}};
    size_t digits = strspn(text, DIGITS);
    int64_t bits = 0;
    for (size_t i = 0; digits <= LIMIT_DIGITS_MAX && i < sizeof(units) / sizeof(*units); i++)
        if (!strcmp(text + digits, units[i].suffix))
            bits = strtoll(text, NULL, 10) * units[i].factor;
    return bits < LIMIT_MIN_BITS ? 0 : bits / 8;
}

int64_t metered_limit(const json_t *node)
{
    return parse_limit(annotation(node, METERED_LIMIT));
}

int64_t metered_rate(const json_t *a, const json_t *b)
{
    if (!metered_link(a, b))
        return 0;
    int64_t first = metered_limit(a), second = metered_limit(b);
    return first && (!second || first < second) ? first : second;
}

bool metered_label_is_valid(const char *value)
{
    return !strcmp(value, "true") || !strcmp(value, "zone") || !strcmp(value, "false");
}

bool metered_peers_are_valid(const char *value)
{
    mem_auto char *list = mem_strdup(value);
    for (char *rest = list, *item; (item = strsep(&rest, ", "));) {
        const char *zone = zone_of_item(item);
        if (zone ? !*zone || zone[strspn(zone, ZONE_CHARACTERS)] : item[strspn(item, NAME_CHARACTERS)])
            return false;
    }
    return true;
}

bool metered_limit_is_valid(const char *value)
{
    return parse_limit(value) > 0;
}
