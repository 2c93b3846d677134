/* Objects go into a zone as the node sends them. */
#ifndef KATENA_TEST_DNS_ZONE_H
#define KATENA_TEST_DNS_ZONE_H

#include "dns/zone.h"

static inline void zone_set(struct zone *zone, enum zone_kind kind, const json_t *object)
{
    char key[ZONE_KEY_MAX];
    zone_key(key, kind, object);
    zone_replace(zone, key, zone_records(kind, object));
}

static inline void zone_remove(struct zone *zone, enum zone_kind kind, const json_t *object)
{
    char key[ZONE_KEY_MAX];
    zone_key(key, kind, object);
    zone_replace(zone, key, NULL);
}

#endif
