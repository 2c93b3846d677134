/* Reads names from a zone's server, and applies their plans. Blocks; one thread at a time. */
#ifndef KATENA_EXTDNS_PUBLISHER_H
#define KATENA_EXTDNS_PUBLISHER_H

#include "client/client.h"
#include "extdns/name_plan.h"
#include "extdns/name_server.h"

struct publisher {
    struct name_server server;
    struct zone_view view;
    struct client *client;
    /* The caller frees these: */
    json_t *index;
    json_t *strangers; /* collects those of the applied plans */
};

/* All fail with ERR_UNAVAILABLE and server.reason if the server or the zone cannot be used. */

/* The zone's SOA record, whose serial changes with the zone. */
int publisher_read_soa(struct publisher *p, struct rrset *out, struct err *err);
int publisher_read_index(struct publisher *p, struct err *err);

/* Reconciles a name, after the index was read. *result is a DNSZoneRecord, the caller's; it also reports a
 * refusal by the server. It has to be tried again soon after ERR_CONFLICT (its records keep changing) and
 * ERR_TIMEOUT (a merge has not ended). */
int publisher_sync(struct publisher *p, json_t **result, const char *name, struct err *err);

/* Adds the addresses that this cluster has published under a name to a set. */
int publisher_lookup(struct publisher *p, json_t *addresses, const char *name, struct err *err);

#endif
