/* What the API and external DNS have to agree on about DNSZones. */
#ifndef KATENA_OBJECT_DNS_ZONE_H
#define KATENA_OBJECT_DNS_ZONE_H

#define DNS_ZONES_MAX 16
#define DNS_ZONE_TTL_MAX_S 86400
#define DNS_ZONE_FINALIZER "katena.io/dns-records"

#endif
